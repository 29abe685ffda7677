# The seeded check of staged commits (docs/design/testing.md). Its mutants link the same objects.
add_library(staging_seeds OBJECT late_transaction_test.cc staging_test.cc transaction_draw.cc)
target_link_libraries(staging_seeds PUBLIC sextant_options sextant_sql_testing GTest::gmock GTest::gtest_main)
sextant_reads_headers(staging_seeds optimised_test)

function(staging_program name)
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE staging_seeds)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
endfunction()

staging_program(staging_check $<TARGET_OBJECTS:staging_seeds>)
sextant_command_test(staging_check COMMAND staging_check)

set(engine ${PROJECT_SOURCE_DIR}/compute-node/sql)
sextant_mutants(mutants ${engine}/mutants.json ${engine})
foreach(mutant IN LISTS mutants)
  staging_program(staging_mutant_${mutant} ${${mutant}_SOURCES})
  sextant_mutant_test(staging_mutant_${mutant} staging_mutant_${mutant} COMMAND staging_mutant_${mutant})
  set_tests_properties(staging_mutant_${mutant} PROPERTIES PASS_REGULAR_EXPRESSION "a commit has a wrong state")
endforeach()
