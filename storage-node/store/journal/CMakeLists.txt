# sextant_journal: the journal in front of a store's log. ALONE: mutants replace them.
sextant_core_library(sextant_journal_core ALONE journal_frame.cc journal_index.cc journal_marks.cc journal_ring.cc
                     DEPS sextant_store_codec absl::btree absl::inlined_vector)
sextant_library(sextant_journal SOURCES journal_directory.cc journaled_store.cc ALONE journal.cc journal_damage.cc
                        journal_maintenance.cc
                DEPS sextant_damaged_files sextant_failpoint sextant_file sextant_journal_core sextant_run sextant_scheduler spdlog::spdlog)

# The journal's rules, which must catch each of its mutants: compiled once for all.
if(SEXTANT_BUILD_TESTS)
  sextant_units(rules journal_rules journal_crash_test.cc journal_damage_test.cc journal_test.cc)
  add_library(journal_rules OBJECT ${rules})
  target_compile_options(journal_rules PRIVATE -O1)
  target_link_libraries(journal_rules PUBLIC sextant_options sextant_journal sextant_journal_disk sextant_store_memory
                                             GTest::gmock)
  sextant_reads_headers(journal_rules optimised_test)
  sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants.json ${CMAKE_CURRENT_SOURCE_DIR})
  foreach(mutant IN LISTS mutants)
    add_executable(journal_mutant_${mutant} ${${mutant}_SOURCES})
    target_link_libraries(journal_mutant_${mutant} PRIVATE journal_rules GTest::gtest_main)
    sextant_reads_headers(journal_mutant_${mutant} shell)
    set_target_properties(journal_mutant_${mutant} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
    # A mutant may abort after its first failure. The cases that are left out then are not listed as skipped.
    sextant_mutant_test(journal_mutant_${mutant} journal_mutant_${mutant}
                        COMMAND journal_mutant_${mutant} --gtest_fail_fast --gtest_brief=1)
    set_tests_properties(journal_mutant_${mutant} PROPERTIES PASS_REGULAR_EXPRESSION "FAILED +. Journal")
  endforeach()
endif()
sextant_test(journal_test WHOLE SOURCES journal_frame_test.cc DEPS journal_rules)
