# Faults on real processes, load beside them, and a judge of what clients saw.

# sextant_fault_core: which faults a scenario draws, and whether a history can be explained, pure.
sextant_core_library(sextant_fault_core
                     SOURCES history/copies.cc history/dependency_graph.cc history/history_cut.cc history/list_append.cc
                             history/liveness.cc history/outage_alerts.cc history/record_draws.cc history/record_history.cc
                             history/producer_history.cc history/registers.cc scenario/binlog_catalogue.cc scenario/catalogue.cc
                             scenario/disk_catalogue.cc scenario/draw.cc scenario/drawn_world.cc scenario/failover_catalogue.cc
                             scenario/operations.cc scenario/partial_catalogue.cc scenario/region_catalogue.cc
                             scenario/scenario.cc scenario/can_commit.cc history/client_pauses.cc
                     DEPS sextant_base absl::strings absl::time)

# sextant_fault_tools: for tests, too: small disks and damage to files.
sextant_library(sextant_fault_tools
                SOURCES cluster/cached_images.cc cluster/disks.cc cluster/file_damage.cc cluster/write_cache.cc
                DEPS sextant_cluster sextant_base sextant_io absl::status absl::statusor absl::strings absl::time)

# sextant_fault_preload: makes a server fail halfway. It is loaded into servers of any build, so it has no sanitizer.
add_library(sextant_fault_preload MODULE cluster/preload.cc)
target_include_directories(sextant_fault_preload PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(sextant_fault_preload PRIVATE -Wall -Wextra -Wno-ignored-attributes -U_FORTIFY_SOURCE)
target_link_options(sextant_fault_preload PRIVATE -s)
set(SEXTANT_PRELOAD_BYTES ${CMAKE_CURRENT_BINARY_DIR}/preload_library.cc)
add_custom_command(
  OUTPUT ${SEXTANT_PRELOAD_BYTES}
  COMMAND ${CMAKE_COMMAND} -D LIBRARY=$<TARGET_FILE:sextant_fault_preload> -D OUTPUT=${SEXTANT_PRELOAD_BYTES}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/cluster/embed_preload.cmake
  DEPENDS sextant_fault_preload cluster/embed_preload.cmake VERBATIM)
set_source_files_properties(${SEXTANT_PRELOAD_BYTES} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)

# sextant_fault_load: the clients of a fault run, in every protocol.
sextant_library(sextant_fault_load RPC
                SOURCES load/engine.cc load/http_stream.cc load/library_stream.cc load/load.cc load/load_client.cc
                        load/mysql_stream.cc load/record.cc load/sql_caller.cc load/statements.cc load/store_client.cc
                DEPS sextant_base sextant_client sextant_cluster_client sextant_example_store sextant_fault_core
                     sextant_http_client sextant_io sextant_mariadb sextant_program sextant_protocols absl::time)

# sextant_fault_run: scenarios, played and reported.
sextant_library(sextant_fault_run RPC
                SOURCES cluster/bit_flips.cc cluster/digests.cc cluster/fault_cluster.cc cluster/fault_edge.cc
                        cluster/fault_regions.cc cluster/harness.cc cluster/inflict.cc cluster/links.cc cluster/replica_digests.cc
                        cluster/operator_view.cc cluster/preloaded_faults.cc cluster/stage.cc cluster/wholeness.cc cluster/zones.cc
                        report/files.cc report/live_line.cc report/observed_outages.cc report/round.cc report/rules.cc report/verdict.cc
                        run/liveness_watch.cc run/load_run.cc run/own_tables.cc run/round_player.cc run/run.cc run/steady_clients.cc
                ALONE ${SEXTANT_PRELOAD_BYTES}
                DEPS sextant_client sextant_cluster sextant_cluster_client sextant_edge_routes sextant_fault_core
                     sextant_fault_load sextant_fault_tools sextant_http_client sextant_program sextant_status
                     absl::str_format)

# sextant_fault_operations: the scenarios `everything`, `shards`, `machines` and `records`, played through the `sextant` command.
sextant_library(sextant_fault_operations RPC
                SOURCES operations/backups.cc operations/command_line.cc operations/copy_log.cc operations/deployment.cc
                        operations/everything.cc operations/node_operations.cc operations/player.cc
                        operations/status_checks.cc operations/change_consumer.cc operations/agent_deployment.cc
                        operations/branch_trial.cc operations/machine_operations.cc operations/static_deployment.cc operations/staging_trial.cc
                        load/producer_load.cc load/record_load.cc operations/partial_failures.cc operations/record_operations.cc
                DEPS sextant_change_stream sextant_fault_run sextant_fleet_client SQLite3::SQLite3)

sextant_test(fault_test RPC WHOLE
             SOURCES cluster/write_cache_test.cc history/copies_test.cc history/history_test.cc history/liveness_test.cc
                     history/record_history_test.cc load/protocols_test.cc load/record_test.cc load/store_client_test.cc
                     report/round_test.cc report/verdict_test.cc scenario/operations_test.cc scenario/scenario_test.cc
             DEPS sextant_fault_load sextant_fault_run sextant_frontend sextant_services sextant_sql_testing
                  sextant_testing yaml-cpp)
