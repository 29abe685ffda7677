# sextant_binlog: GTIDs, events and transactions of the binlog, and the machines that replicate them.
sextant_core_library(sextant_binlog
                     SOURCES log/describe.cc log/event.cc log/gtid.cc log/transaction.cc replication/failover.cc
                             replication/pledge.cc replication/replica_machine.cc replication/source_machine.cc
                     DEPS sextant_base absl::statusor absl::str_format absl::time)

# The machines under random schedules, which must catch each mutant of theirs: compiled once for all.
if(SEXTANT_BUILD_TESTS)
  add_library(binlog_schedules OBJECT replication/promotion_schedule_test.cc replication/schedule_test.cc)
  target_link_libraries(binlog_schedules PUBLIC sextant_options sextant_binlog absl::time GTest::gtest)
  sextant_reads_headers(binlog_schedules optimised_test)
  sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/replication/mutants.json
                  ${CMAKE_CURRENT_SOURCE_DIR}/replication)
  foreach(mutant IN LISTS mutants)
    add_executable(binlog_mutant_${mutant} ${${mutant}_SOURCES})
    target_link_libraries(binlog_mutant_${mutant} PRIVATE binlog_schedules sextant_binlog
                                                          GTest::gtest_main)
    sextant_reads_headers(binlog_mutant_${mutant} core)
    set_target_properties(binlog_mutant_${mutant} PROPERTIES RUNTIME_OUTPUT_DIRECTORY
                                                             ${PROJECT_BINARY_DIR}/test-bin)
    sextant_mutant_test(binlog_mutant_${mutant} binlog_mutant_${mutant}
                        COMMAND sh -c "\"$<TARGET_FILE:binlog_mutant_${mutant}>\" 2>&1 | grep -E 'answered|applied before|not a commit prefix|invariant broken'")
  endforeach()
endif()
sextant_test(binlog_machines_test WHOLE SOURCES replication/machines_test.cc
             DEPS binlog_schedules sextant_binlog sextant_testing)

# sextant_binlog_node: binlogs and relay logs on disk, and SQLite on both ends, which captures and replays rows.
sextant_library(sextant_binlog_node
                SOURCES engine/local_data.cc engine/local_file.cc engine/position_table.cc engine/replica_engine.cc
                        engine/row_apply.cc engine/row_capture.cc engine/row_changes.cc engine/row_reader.cc
                        engine/schema_changes.cc engine/source_engine.cc engine/sqlite_statement.cc
                        engine/statement_kind.cc engine/statistics_sql.cc engine/table_shape.cc engine/wal_tail.cc
                        files/binlog_reader.cc files/binlog_store.cc
                DEPS sextant_binlog sextant_io sextant_rpc sextant_sql sextant_sql_text SQLite3::SQLite3 absl::btree)
target_compile_definitions(sextant_binlog_node PUBLIC SQLITE_ENABLE_PREUPDATE_HOOK)
sextant_test(binlog_engine_test WHOLE
             SOURCES engine/capture_random_test.cc engine/capture_test.cc engine/disk_full_test.cc engine/engine_test.cc
                     engine/power_loss_test.cc files/binlog_store_test.cc log/gtid_test.cc log/transaction_test.cc
             DEPS sextant_binlog sextant_binlog_node sextant_sql_testing sextant_testing)
