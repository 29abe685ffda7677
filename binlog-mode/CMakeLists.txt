add_subdirectory(log)

# sextant_binlog_replication: the machines.
sextant_core_library(sextant_binlog_replication
                     # ALONE: mutants replace them
                     ALONE replication/failover.cc replication/pledge.cc
                             replication/replica_machine.cc replication/source_machine.cc
                     DEPS sextant_binlog_log absl::time)

# The machines under random schedules, which must catch each mutant of theirs: compiled once for all.
if(SEXTANT_BUILD_TESTS)
  add_library(binlog_schedules OBJECT replication/promotion_schedule_test.cc replication/schedule_test.cc)
  target_link_libraries(binlog_schedules PUBLIC sextant_options sextant_binlog_log absl::time GTest::gtest)
  sextant_reads_headers(binlog_schedules optimised_test)
  sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/replication/mutants.json
                  ${CMAKE_CURRENT_SOURCE_DIR}/replication)
  foreach(mutant IN LISTS mutants)
    add_executable(binlog_mutant_${mutant} ${${mutant}_SOURCES})
    target_link_libraries(binlog_mutant_${mutant} PRIVATE binlog_schedules sextant_binlog_replication
                                                          GTest::gtest_main)
    sextant_reads_headers(binlog_mutant_${mutant} core)
    set_target_properties(binlog_mutant_${mutant} PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                                                             ${PROJECT_BINARY_DIR}/test-bin)
    sextant_mutant_test(binlog_mutant_${mutant} binlog_mutant_${mutant}
                        COMMAND sh -c "\"$<TARGET_FILE:binlog_mutant_${mutant}>\" 2>&1 | grep -E 'answered|applied before|not a commit prefix|invariant broken'")
  endforeach()
endif()
sextant_test(binlog_machines_test WHOLE SOURCES replication/machines_test.cc
             DEPS binlog_schedules sextant_binlog_replication sextant_testing)

# sextant_binlog_engine: SQLite on both ends: rows captured, rows replayed.
sextant_library(sextant_binlog_engine
                SOURCES engine/position_table.cc engine/row_apply.cc engine/row_capture.cc
                        engine/row_changes.cc engine/row_reader.cc engine/schema_changes.cc
                        engine/sqlite_statement.cc engine/statement_kind.cc engine/statistics_sql.cc
                        engine/table_shape.cc
                DEPS sextant_sql_text sextant_binlog_log SQLite3::SQLite3 absl::btree)
target_compile_definitions(sextant_binlog_engine PUBLIC SQLITE_ENABLE_PREUPDATE_HOOK)

# sextant_binlog_node: binlogs and relay logs on disk, and a source's and a replica's engine, under sessions.
sextant_library(sextant_binlog_node
                SOURCES engine/local_data.cc engine/local_file.cc engine/replica_engine.cc engine/source_engine.cc
                        engine/wal_tail.cc files/binlog_reader.cc files/binlog_store.cc
                DEPS sextant_binlog_engine sextant_binlog_replication sextant_file sextant_sql sextant_rpc)
sextant_test(binlog_engine_test WHOLE
             SOURCES engine/capture_random_test.cc engine/capture_test.cc engine/disk_full_test.cc
                     engine/engine_test.cc engine/power_loss_test.cc files/binlog_store_test.cc
             DEPS sextant_binlog_node sextant_binlog_testing sextant_testing)
