# sextant_shard_commit: the machines of commits and reads across shards.
sextant_core_library(sextant_shard_commit
                     # ALONE: mutants replace them
                     ALONE coordinator.cc cut.cc lock_order.cc participant.cc step.cc
                     DEPS sextant_base absl::time)

# The machines under random schedules, which must catch each mutant of theirs: compiled once for all.
if(SEXTANT_BUILD_TESTS)
  add_library(shard_schedules OBJECT schedule_test.cc)
  target_link_libraries(shard_schedules PUBLIC sextant_options sextant_base absl::time GTest::gtest)
  sextant_reads_headers(shard_schedules optimised_test)
  sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants.json ${CMAKE_CURRENT_SOURCE_DIR})
  foreach(mutant IN LISTS mutants)
    add_library(shard_rules_${mutant} OBJECT EXCLUDE_FROM_ALL ${${mutant}_SOURCES}) # the simulator links them too
    target_link_libraries(shard_rules_${mutant} PUBLIC sextant_shard_commit)
    sextant_reads_headers(shard_rules_${mutant} core)
    add_executable(shard_mutant_${mutant})
    target_link_libraries(shard_mutant_${mutant} PRIVATE shard_rules_${mutant} shard_schedules GTest::gtest_main)
    set_target_properties(shard_mutant_${mutant} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
    sextant_mutant_test(shard_mutant_${mutant} shard_mutant_${mutant}
                        COMMAND sh -c "\"$<TARGET_FILE:shard_mutant_${mutant}>\" 2>&1 | grep 'violation with seed'")
  endforeach()
endif()
sextant_test(shard_commit_test WHOLE SOURCES machines_test.cc DEPS shard_schedules sextant_shard_commit)
