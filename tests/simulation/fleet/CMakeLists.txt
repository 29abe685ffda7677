# Clusters of agents under random faults. The models are compiled once, also for the mutants.
if(NOT SEXTANT_BUILD_TESTS)
  return()
endif()
sextant_units(units fleet_models agent.cc checker.cc commands.cc controller.cc faults.cc final_phase.cc fleet_test.cc
              servers.cc world.cc ../engine/event_loop.cc)
add_library(fleet_models OBJECT ${units})
target_link_libraries(fleet_models PUBLIC sextant_options sextant_fleet_client GTest::gmock GTest::gtest)
sextant_reads_headers(fleet_models rpc)

function(fleet_simulator target)
  add_executable(${target} ${ARGN})
  target_link_libraries(${target} PRIVATE fleet_models sextant_fleet_client sextant_allocator GTest::gtest_main)
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
endfunction()
fleet_simulator(fleet_simulation)
sextant_command_test(fleet_simulation LABELS simulation COMMAND fleet_simulation)

sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants.json ${PROJECT_SOURCE_DIR}/agent/core)
foreach(mutant IN LISTS mutants)
  fleet_simulator(fleet_mutant_${mutant} ${${mutant}_SOURCES})
  sextant_reads_headers(fleet_mutant_${mutant} rpc)
  # The first two letters of its name are the rule that it must break.
  string(SUBSTRING ${mutant} 0 2 rule)
  sextant_mutant_test(fleet_mutant_${mutant} fleet_mutant_${mutant}
                      COMMAND sh -c "\"$<TARGET_FILE:fleet_mutant_${mutant}>\" --gtest_filter='*Invariants*' 2>&1 | grep 'violation with seed.* ${rule}:'")
endforeach()
