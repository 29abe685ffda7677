# What the tests of whole clusters share: the two kinds of cluster, a SQL client, a workload with a judge.
add_library(sextant_integration STATIC
  command.cc embedded_sql_cluster.cc ledger.cc process_cluster.cc sql_client.cc)
target_link_libraries(sextant_integration PUBLIC sextant_options sextant_client sextant_embedded sextant_sql_service
                      sextant_cluster sextant_testing sextant_test_folders)
sextant_reads_headers(sextant_integration shell)
add_dependencies(sextant_integration sextant_test_programs)

sextant_test(cluster_test RPC
             SOURCES chinook_test.cc cluster_growth_test.cc damaged_files_test.cc paused_writer_test.cc
                     cluster_test.cc idle_cluster_test.cc promotion_test.cc replacement_test.cc sql_crash_test.cc unattended_failover_test.cc upgrade_test.cc
                     many_groups_test.cc quiet_client_test.cc stored_data_test.cc zone_latency_test.cc
             DEPS sextant_integration sextant_fault_load sextant_http_client nlohmann_json::nlohmann_json
             TIMEOUT 600 LABELS integration ALONE ManyGroupsTest.*)

# Start their clusters by the command, and come by HTTP, in a browser where there is one, with users and
# certificates, and through an edge with an etcd of the test's own.
sextant_test(connections_test RPC
             SOURCES console_test.cc edge_test.cc http_test.cc lost_commit_test.cc refused_commands_test.cc security_test.cc usage_test.cc command.cc
             DEPS sextant_access sextant_client sextant_cluster sextant_edge_routes sextant_http_client
                  sextant_mysql_client sextant_testing nlohmann_json::nlohmann_json
             TIMEOUT 600 LABELS integration)
add_dependencies(connections_test sextant_test_programs)

# Erasure and a large VACUUM in real processes.
sextant_test(disk_space_test SOURCES disk_space_test.cc command.cc DEPS sextant_testing nlohmann_json::nlohmann_json
             TIMEOUT 300 LABELS integration)
add_dependencies(disk_space_test sextant_test_programs)

# Trimmed records and freed pages, also on full disks.
sextant_test(raw_space_test SOURCES raw_space_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json TIMEOUT 400 LABELS integration)
add_dependencies(raw_space_test sextant_test_programs)

# Appends of the client library, by its channel and by gRPC.
sextant_test(append_processes_test SOURCES append_processes_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json
             TIMEOUT 300 LABELS integration)
add_dependencies(append_processes_test sextant_test_programs)

# Raw volumes with users, with regions, and beside an older release.
sextant_test(raw_database_test RPC SOURCES raw_database_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json
             TIMEOUT 300 LABELS integration)
add_dependencies(raw_database_test sextant_test_programs)

# One process for the whole table, whose cells share a cluster.
sextant_test(entrances_test RPC WHOLE
             SOURCES entrances/http_connections.cc entrances/mysql_connection.cc entrances/native_connections.cc
                     entrances/secure_cluster.cc command.cc
                     entrances/entrances_test.cc entrances/isolation_test.cc entrances/limits_test.cc
                     entrances/sessions_test.cc
             DEPS sextant_client sextant_cluster sextant_http_client sextant_mysql_client sextant_testing
                  nlohmann_json::nlohmann_json
             TIMEOUT 1200 LABELS integration)
add_dependencies(entrances_test sextant_test_programs)

# The traditional path has no storage nodes, and its tests need none of the clusters above.
add_library(sextant_binlog_processes INTERFACE)
target_link_libraries(sextant_binlog_processes INTERFACE sextant_client sextant_cluster sextant_binlog_testing
                      sextant_rpc sextant_testing)
sextant_test(binlog_test RPC
             SOURCES binlog_power_loss_test.cc binlog_release_test.cc binlog_reseed_test.cc binlog_test.cc
                     command.cc sql_client.cc
             DEPS sextant_binlog_processes sextant_fault_tools TIMEOUT 300 LABELS integration)
add_dependencies(binlog_test sextant_test_programs)

# The edge of a local cluster, health checks and certificates for clients, with the mariadb shell.
add_test(NAME one_address
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/one_address_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(one_address PROPERTIES TIMEOUT 600 LABELS integration)

# The command, a program with the client library and one with the SQLite extension exit while threads use TLS.
add_executable(exiting_client exiting_client.cc)
target_link_libraries(exiting_client PRIVATE sextant_options sextant_client OpenSSL::SSL)
set_target_properties(exiting_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
if(NOT SEXTANT_SANITIZER)
  set(LOADABLE_EXTENSION $<TARGET_FILE:sextant_sqlite>)
endif()
add_test(NAME exits
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/exit_test.py ${SEXTANT_TEST_PROGRAMS}
                 $<TARGET_FILE:exiting_client> ${LOADABLE_EXTENSION})
set_tests_properties(exits PROPERTIES TIMEOUT 600 LABELS integration)

# A table larger than the page cache, by page channels and by gRPC.
add_test(NAME page_channels
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/page_channels_test.py ${SEXTANT_TEST_PROGRAMS} -v)
set_tests_properties(page_channels PROPERTIES TIMEOUT 600 LABELS integration)

# Servers with a hung disk or a stopped thread.
add_test(NAME watchdog
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/watchdog_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(watchdog PROPERTIES TIMEOUT 600 LABELS integration)

# Several databases on the same storage nodes.
add_test(NAME databases
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/databases_test.py ${SEXTANT_TEST_PROGRAMS} -v)
set_tests_properties(databases PROPERTIES TIMEOUT 600 LABELS integration)

foreach(name IN ITEMS Local UnderAgents)
  add_test(NAME branches.${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/branches_test.py ${SEXTANT_TEST_PROGRAMS} ${name} -v)
  set_tests_properties(branches.${name} PROPERTIES TIMEOUT 600 LABELS integration)
endforeach()

# Splits, backups and restores of a sharded database.
add_test(NAME shard_operations
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/shard_operations_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(shard_operations PROPERTIES TIMEOUT 600 LABELS integration)

# The continuous archive of a sharded database.
add_test(NAME shard_archive
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/shard_archive_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(shard_archive PROPERTIES TIMEOUT 600 LABELS integration)

# Row changes of a sharded database.
add_test(NAME shard_changes
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/shard_changes_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(shard_changes PROPERTIES TIMEOUT 600 LABELS integration)

# `cluster up --machines`.
add_test(NAME local_machines
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/local_machines_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(local_machines PROPERTIES PROCESSORS 3 TIMEOUT 600 LABELS integration)

# Servers that are started one by one, and follow a fleet file or their configuration.
foreach(name copied_directories fleet_file static_lists)
  add_test(NAME ${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${SEXTANT_TEST_PROGRAMS})
  set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS integration)
endforeach()

# A writer whose wall clock steps.
add_library(sextant_shifted_clock MODULE shifted_clock.c)
add_test(NAME wrong_clock
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/wrong_clock_test.py ${SEXTANT_TEST_PROGRAMS}
                 $<TARGET_FILE:sextant_shifted_clock>)
set_tests_properties(wrong_clock PROPERTIES TIMEOUT 600 LABELS integration)

# Clusters of agents on loopback addresses. Each has about twenty processes, so fewer tests run beside it.
foreach(name Machines Databases LostState Certificates Regions)
  add_test(NAME agents.${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/agents_test.py ${SEXTANT_TEST_PROGRAMS} ${name})
  set_tests_properties(agents.${name} PROPERTIES PROCESSORS 3 TIMEOUT 900 LABELS integration)
endforeach()
foreach(name Revocation Release040)
  add_test(NAME agent_access.${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/agent_access_test.py ${SEXTANT_TEST_PROGRAMS}
                   ${PROJECT_SOURCE_DIR}/../shared/releases ${name} -v)
  set_tests_properties(agent_access.${name} PROPERTIES PROCESSORS 3 TIMEOUT 900 LABELS integration)
endforeach()
add_test(NAME adoption
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/adoption_test.py ${SEXTANT_TEST_PROGRAMS}
                 ${PROJECT_SOURCE_DIR}/../shared/releases -v)
set_tests_properties(adoption PROPERTIES PROCESSORS 3 TIMEOUT 900 LABELS integration)

# Edges, routers and shards of two releases, as during a rolling upgrade.
add_test(NAME mixed_releases
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mixed_releases_test.py ${SEXTANT_TEST_PROGRAMS}
                 ${PROJECT_SOURCE_DIR}/../shared/releases -v)
set_tests_properties(mixed_releases PROPERTIES TIMEOUT 600 LABELS integration)
