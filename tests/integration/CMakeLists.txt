# What the tests of whole clusters share: the two kinds of cluster, a SQL client, a workload with a judge.
add_library(sextant_integration STATIC
  command.cc embedded_sql_cluster.cc ledger.cc process_cluster.cc sql_client.cc)
target_link_libraries(sextant_integration PUBLIC sextant_options sextant_client sextant_embedded sextant_services
                      sextant_cluster sextant_testing sextant_test_folders)
sextant_reads_headers(sextant_integration shell)
add_dependencies(sextant_integration sextant_test_programs)

# `make test` opens the data of the newest release and upgrades from it. Older data is in long tests.
set(versions ${PROJECT_SOURCE_DIR}/tests/fixtures/versions.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${versions})
file(STRINGS ${versions} older)
list(POP_BACK older)
list(TRANSFORM older REPLACE " .*" "")
list(JOIN older "|" older)

sextant_test(cluster_test RPC USES cluster LABELS integration
             SOURCES chinook_test.cc cluster_growth_test.cc damaged_files_test.cc paused_writer_test.cc
                     cluster_test.cc idle_cluster_test.cc promotion_test.cc replacement_test.cc sql_crash_test.cc unattended_failover_test.cc upgrade_test.cc
                     many_groups_test.cc quiet_client_test.cc stored_data_test.cc zone_latency_test.cc
             DEPS sextant_integration sextant_fault_load sextant_http_client nlohmann_json::nlohmann_json)
sextant_cases(cluster_test USES machine MATCHING ManyGroupsTest)
sextant_cases(cluster_test USES load MATCHING UnderLoad InMidLoad ChinookTest ChinookReaderTest DamagedFilesTest
              GrowthTest HistoriesOfAllNodes)
sextant_cases(cluster_test LONG MATCHING ManyGroupsTest TwoStorageNodesDie ChinookReaderTest TwoCopiesAreDetected
              PausedWriterTest "PromotionTest.(AKilled|Histories|ANode)" SmallRingTest ReplacementTest QuietClientTest
              ThroughTwentyGroups InMidLoad Releases/Region "OpensWhole/(fixture|release)_(${older})")
sextant_cases(cluster_test USES idle_machine MATCHING UnderFullLoad)

# Start their clusters by the command, and come by HTTP, in a browser where there is one, with users and
# certificates, and through an edge with an etcd of the test's own.
sextant_test(connections_test RPC USES cluster LABELS integration
             SOURCES console_test.cc edge_test.cc http_test.cc lost_commit_test.cc refused_commands_test.cc security_test.cc usage_test.cc command.cc
             DEPS sextant_io sextant_client sextant_cluster sextant_edge_routes sextant_http_client
                  sextant_sql_testing sextant_testing nlohmann_json::nlohmann_json)
sextant_cases(connections_test USES load MATCHING RefusedCommandsTest.Every)
sextant_cases(connections_test LONG MATCHING MirroredRegionsTest "EdgeTest.(OneConnection|ARoute)"
              RefusedCommandsTest.Every RefusedByReleaseTest "SecurityTest.(NodesTake|AFailover)")
add_dependencies(connections_test sextant_test_programs)

# Erasure and a large VACUUM in real processes.
sextant_test(disk_space_test USES load LABELS integration
             SOURCES disk_space_test.cc command.cc DEPS sextant_testing nlohmann_json::nlohmann_json)
sextant_cases(disk_space_test LONG MATCHING ALargeVacuum)
add_dependencies(disk_space_test sextant_test_programs)

# Trimmed records and freed pages, also on full disks.
sextant_test(raw_space_test USES load LABELS integration
             SOURCES raw_space_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json)
sextant_cases(raw_space_test LONG MATCHING SoDoThose ALogWithRetention FullDisks)
add_dependencies(raw_space_test sextant_test_programs)

# Appends of the client library, by its channel and by gRPC.
sextant_test(append_processes_test USES cluster LABELS integration
             SOURCES append_processes_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json)
sextant_cases(append_processes_test LONG MATCHING NoAnswerIsWrong AppendReleaseTest)
add_dependencies(append_processes_test sextant_test_programs)

# Raw volumes with users and with regions.
sextant_test(raw_database_test RPC USES cluster LABELS integration
             SOURCES raw_database_test.cc command.cc
             DEPS sextant_client sextant_cluster sextant_testing nlohmann_json::nlohmann_json)
sextant_cases(raw_database_test LONG MATCHING UsersOfASecure ARegionHas)
add_dependencies(raw_database_test sextant_test_programs)

# One process for the whole table, whose cells share a cluster.
sextant_test(entrances_test RPC WHOLE LONG USES cluster LABELS integration
             SOURCES entrances/http_connections.cc entrances/mysql_connection.cc entrances/native_connections.cc
                     entrances/secure_cluster.cc command.cc
                     entrances/entrances_test.cc entrances/isolation_test.cc entrances/limits_test.cc
                     entrances/sessions_test.cc
             DEPS sextant_client sextant_cluster sextant_http_client sextant_sql_testing sextant_testing
                  nlohmann_json::nlohmann_json)
set_tests_properties(entrances_test PROPERTIES COST 3.5) # It starts before the loads, or the run would end with it alone.
add_dependencies(entrances_test sextant_test_programs)

# The traditional path has no storage nodes, and its tests need none of the clusters above.
add_library(sextant_binlog_processes INTERFACE)
target_link_libraries(sextant_binlog_processes INTERFACE sextant_client sextant_cluster sextant_sql_testing
                      sextant_rpc sextant_testing)
sextant_test(binlog_test RPC USES cluster LABELS integration
             SOURCES binlog_power_loss_test.cc binlog_release_test.cc binlog_reseed_test.cc binlog_test.cc
                     command.cc sql_client.cc
             DEPS sextant_binlog_processes sextant_fault_tools)
sextant_cases(binlog_test LONG MATCHING BinlogReleaseTest BinlogReseedTest AfterKillsOfEither LateCandidateTest)
add_dependencies(binlog_test sextant_test_programs)

# The edge of a local cluster, health checks and certificates for clients, with the mariadb shell.
sextant_python_test(one_address USES cluster LABELS integration SCRIPT one_address_test.py)

# Other hosts and other accounts, without TLS.
sextant_python_test(strangers USES cluster LABELS integration SCRIPT strangers_test.py)

# The command, a program with the client library and one with the SQLite extension exit while threads use TLS.
add_executable(exiting_client exiting_client.cc)
target_link_libraries(exiting_client PRIVATE sextant_options sextant_client OpenSSL::SSL)
set_target_properties(exiting_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
if(NOT SEXTANT_SANITIZER)
  set(LOADABLE_EXTENSION $<TARGET_FILE:sextant_sqlite>)
endif()
sextant_python_test(exits LONG USES load LABELS integration
                    SCRIPT exit_test.py $<TARGET_FILE:exiting_client> ${LOADABLE_EXTENSION})

# A table larger than the page cache, by page channels and by gRPC.
sextant_python_test(page_channels.Channels USES load LABELS integration SCRIPT page_channels_test.py Channels -v)
foreach(name IN ITEMS PageFiles Releases)
  sextant_python_test(page_channels.${name} LONG USES load LABELS integration SCRIPT page_channels_test.py ${name} -v)
endforeach()

# Interrupted commands, and the names of roles and repairs.
sextant_python_test(local_cluster USES load LABELS integration SCRIPT local_cluster_test.py)

# Servers with a hung disk or a stopped thread.
add_library(sextant_hung_sync MODULE hung_sync.c)
sextant_python_test(watchdog USES cluster LABELS integration
                    SCRIPT watchdog_test.py $<TARGET_FILE:sextant_hung_sync>)

# Several databases on the same storage nodes.
sextant_python_test(databases.Clients USES cluster LABELS integration SCRIPT databases_test.py Clients -v)
foreach(name IN ITEMS Faults Kinds Releases)
  sextant_python_test(databases.${name} LONG USES cluster LABELS integration SCRIPT databases_test.py ${name} -v)
endforeach()

sextant_python_test(branches.Local USES cluster LABELS integration SCRIPT branches_test.py Local -v)
sextant_python_test(branches.Staged LONG USES cluster LABELS integration SCRIPT branches_test.py Staged -v)
sextant_python_test(branches.UnderAgents LONG USES cluster LABELS integration SCRIPT branches_test.py UnderAgents -v)
sextant_python_test(withdrawn_access USES cluster LABELS integration SCRIPT withdrawn_access_test.py -v)

# Commands that make a copy are killed at each step.
foreach(name Local UnderAgents)
  sextant_python_test(interrupted_copies.${name} LONG USES cluster LABELS integration
                      SCRIPT interrupted_copies_test.py ${name} -v)
endforeach()

# Splits, backups and restores of a sharded database.
sextant_python_test(shard_operations USES cluster LABELS integration SCRIPT shard_operations_test.py)

# The continuous archive of a sharded database.
sextant_python_test(shard_archive LONG USES load LABELS integration SCRIPT shard_archive_test.py)

# Row changes of a sharded database.
sextant_python_test(shard_changes LONG USES load LABELS integration SCRIPT shard_changes_test.py)

# `cluster up --machines`.
sextant_python_test(local_machines LONG USES load LABELS integration SCRIPT local_machines_test.py)

# Servers that are started one by one, and follow a fleet file or their configuration.
sextant_python_test(fleet_file USES cluster LABELS integration SCRIPT fleet_file_test.py)
foreach(name IN ITEMS copied_directories static_lists)
  sextant_python_test(${name} LONG USES cluster LABELS integration SCRIPT ${name}_test.py)
endforeach()

# Every operation whose time grows with the data, slowed beyond its limits.
add_library(sextant_slow_link MODULE slow_link.c)
function(sextant_long_operations)
  cmake_parse_arguments(ARG "" "USES" "ROWS;CASES" ${ARGN})
  foreach(row IN LISTS ARG_ROWS)
    foreach(case IN LISTS ARG_CASES)
      sextant_python_test(long_operations.${row}.${case} LONG USES ${ARG_USES} LABELS integration
                          SCRIPT long_operations_test.py $<TARGET_FILE:sextant_slow_link> ${row} ${case})
    endforeach()
  endforeach()
endfunction()
sextant_long_operations(USES load CASES slow hung
                        ROWS Repair Drain Move ReturningMember Split ArchiveSnapshot Backup Export ExportFromStorage
                             Dump DumpAtAReader)
# The case Repair.hung covers the peers of these rows.
sextant_long_operations(USES load CASES slow ROWS RepairWithoutAZone LargeUpdate)
# The 34 processes of two regions with TLS keep more than one core busy.
sextant_long_operations(USES machine CASES slow hung ROWS NewRegion RejoiningRegion)

# A writer whose wall clock steps.
add_library(sextant_shifted_clock MODULE shifted_clock.c)
sextant_python_test(wrong_clock LONG USES cluster LABELS integration
                    SCRIPT wrong_clock_test.py $<TARGET_FILE:sextant_shifted_clock>)

# These tests limit open files, memory and disk space.
add_library(sextant_user_quota MODULE user_quota.c)
foreach(name IN ITEMS OpenFiles Machines Quota)
  sextant_python_test(containers.${name} LONG USES load LABELS integration
                      SCRIPT containers_test.py $<TARGET_FILE:sextant_user_quota> ${name})
endforeach()

# Clusters of agents on loopback addresses. Each has about twenty processes, so fewer tests run beside it.
sextant_python_test(agents.Databases USES load LABELS integration SCRIPT agents_test.py Databases)
foreach(name IN ITEMS Machines LostState Certificates Regions)
  sextant_python_test(agents.${name} LONG USES load LABELS integration SCRIPT agents_test.py ${name})
endforeach()
foreach(name Revocation KeyInCatalog)
  sextant_python_test(agent_access.${name} LONG USES load LABELS integration SCRIPT agent_access_test.py ${name} -v)
endforeach()
foreach(name IN ITEMS Tasks PreviousRelease LockedOut)
  sextant_python_test(unequal_machines.${name} LONG USES load LABELS integration
                      SCRIPT unequal_machines_test.py ${name} -v)
endforeach()
sextant_python_test(adoption LONG USES load LABELS integration SCRIPT adoption_test.py -v)

# Refused upgrades, those during a repair, and that of a cluster under agents.
sextant_python_test(upgrades.TooOld USES cluster LABELS integration SCRIPT upgrades_test.py TooOld)
foreach(name IN ITEMS Refusals UnderAgents LostDisk DeadMachine)
  sextant_python_test(upgrades.${name} LONG USES load LABELS integration SCRIPT upgrades_test.py ${name})
endforeach()
sextant_python_test(backup_defaults LONG USES cluster LABELS integration SCRIPT backup_defaults_test.py)
sextant_python_test(special_data LONG USES load LABELS integration SCRIPT special_data_test.py)
sextant_python_test(flags LONG USES cluster LABELS integration SCRIPT flags_test.py)
sextant_python_test(repair_units LONG USES load LABELS integration SCRIPT repair_units_test.py -v)

# Edges, routers and shards of two releases, as during a rolling upgrade.
sextant_python_test(mixed_releases LONG USES cluster LABELS integration SCRIPT mixed_releases_test.py -v)

# The consumers of the log, also those of the previous release, while the writer erases pages.
foreach(name IN ITEMS Consumers Releases)
  sextant_python_test(erasure.${name} LONG USES cluster LABELS integration SCRIPT erasure_test.py ${name} -v)
endforeach()
