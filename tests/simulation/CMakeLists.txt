find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS context)

# The simulator: a library of its parts, and the binary. Mutants: the same with one source file of the
# code under test replaced (docs/design/testing.md).
sextant_library(sextant_simulation RPC
                SOURCES branches/branch_checker.cc branches/branch_run.cc
                        check/collect_checker.cc check/commit_checker.cc check/durable_index.cc
                        check/endpoint_checker.cc check/history.cc check/membership_checker.cc check/mirror_checker.cc
                        check/page_checker.cc check/placement_checker.cc check/reader_checker.cc check/recovery_checker.cc check/refusal_check.cc check/segment_checker.cc
                        clients/clients.cc clients/reader_clients.cc compute/compute_host.cc compute/compute_plan.cc compute/compute_regions.cc compute/node_link.cc
                        compute/observed_volume.cc copies/copies_run.cc
                        compute/reader_failover.cc compute/reader_host.cc compute/redo_link.cc disk/damage.cc disk/journal_damage.cc disk/sim_disk.cc disk/store.cc edge/edge_door.cc edge/edge_site.cc
                        engine/event_loop.cc engine/life.cc engine/report.cc faults/injector.cc faults/injuries.cc faults/operator.cc
                        faults/plan.cc
                        fencing/fencing_checker.cc fencing/fencing_edge.cc fencing/fencing_run.cc fencing/region_node.cc
                        network/network.cc network/streams.cc regions/mirror_host.cc regions/origin_link.cc regions/second_region.cc
                        regions/late_mirror.cc regions/mirror_members.cc
                        placement/controller_host.cc placement/fleet_events.cc placement/fleet_file_source.cc
                        placement/fleet_plan.cc placement/fleet_view.cc placement/sim_fleet.cc
                        run/day.cc run/edge.cc run/evening.cc run/last_look.cc run/promotion.cc run/stalls.cc
                        records/record_calls.cc records/record_clients.cc records/record_consumers.cc records/record_producers.cc
                        repair/export_check.cc repair/triple_loss.cc
                        sql/sql_clients.cc sql/sql_door.cc sql/sql_line.cc sql/sql_transport.cc
                        storage/storage_host.cc
                DEPS sextant_branch_copier sextant_client sextant_failover sextant_fault_load sextant_journal sextant_journal_disk sextant_placement sextant_reader_volume sextant_region_book sextant_region_mirror sextant_sql_service sextant_storage_node sextant_store_codec sextant_writer_volume Boost::context
                     absl::btree absl::flat_hash_map)

block()
  set(SEXTANT_FILES_A_UNIT 16) # one unit, which reads the headers once
  sextant_library(sextant_shard_simulation RPC
                  SOURCES shards/lock_watch.cc shards/router_host.cc shards/shard_checker.cc shards/shard_client.cc
                          shards/shard_faults.cc shards/shard_operator.cc shards/shard_plan.cc shards/shard_reach.cc
                          shards/shard_run.cc shards/shard_volume.cc shards/shard_world.cc shards/shard_writer.cc
                          shards/volume_line.cc
                  DEPS sextant_shard_router sextant_shard_split sextant_simulation)
endblock()

find_package(Git QUIET)
set(SEXTANT_COMMIT "unknown")
if(Git_FOUND)
  execute_process(COMMAND ${GIT_EXECUTABLE} rev-parse --short=12 HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET RESULT_VARIABLE failed)
  if(NOT failed)
    set(SEXTANT_COMMIT ${commit})
  endif()
endif()

# Compiled once for all of them: the command line costs more than all the rest.
sextant_library(sextant_simulator_main RPC SOURCES main.cc ALONE run/runner.cc DEPS sextant_shard_simulation)
target_include_directories(sextant_simulator_main PRIVATE ${CLI11_INCLUDE_DIR})

# A simulator over the code under test, some of whose sources may be replaced.
function(sextant_simulator target mutant)
  set(SEXTANT_FILES_A_UNIT 1) # a mutant's sources are made while building
  sextant_binary(${target} SOURCES run/build_info.cc ${ARGN} DEPS sextant_simulator_main sextant_allocator)
  target_compile_definitions(${target} PRIVATE SEXTANT_MUTANT="${mutant}")
endfunction()
# This file reads next to no headers. It alone names the commit, or each commit would compile all mutants again.
set_source_files_properties(run/build_info.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON
                            COMPILE_DEFINITIONS SEXTANT_COMMIT="${SEXTANT_COMMIT}")
sextant_simulator(sextant-simulator "")

set(timeout 3600) # CI runs these tests at a low priority

# Built when their tests run, or when asked for: they take a tenth of all that there is to compile.
sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutants.json ${PROJECT_SOURCE_DIR})
add_custom_target(sextant-simulator-mutants)
add_test(NAME mutants_build
         COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target sextant-simulator-mutants --parallel 2)
set_tests_properties(mutants_build PROPERTIES TIMEOUT 3000 LABELS simulation FIXTURES_SETUP mutants COST 60)
function(sextant_simulator_mutant table mutant)
  sextant_simulator(sextant-simulator-${mutant} ${mutant} ${ARGN})
  set_target_properties(sextant-simulator-${mutant} PROPERTIES
                        EXCLUDE_FROM_ALL ON RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin/mutants)
  add_dependencies(sextant-simulator-mutants sextant-simulator-${mutant})
  if(NOT ${mutant}_IS_TESTED)
    return()
  endif()
  add_test(NAME mutant_${mutant}
           COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutant_test.py
                   $<TARGET_FILE:sextant-simulator> ${table} ${mutant} 3000)
  set_tests_properties(mutant_${mutant} PROPERTIES TIMEOUT ${timeout} LABELS simulation FIXTURES_REQUIRED mutants)
endfunction()
foreach(mutant IN LISTS mutants)
  sextant_simulator_mutant(${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutants.json ${mutant} ${${mutant}_SOURCES})
endforeach()

# Those of commits across shards are compiled for their model already, and are only linked here.
set(commits ${PROJECT_SOURCE_DIR}/sql/shard/commit)
sextant_mutants(mutants ${commits}/mutants.json ${commits})
foreach(mutant IN LISTS mutants)
  if(${mutant}_IS_TESTED)
    sextant_simulator_mutant(${commits}/mutants.json ${mutant})
    target_link_libraries(sextant-simulator-${mutant} PRIVATE shard_rules_${mutant})
  endif()
endforeach()

# Fresh seeds each time, printed; and fixed ones twice, with equal traces.
add_test(NAME simulation_fresh COMMAND sextant-simulator --fresh 200)
add_test(NAME simulation_twice COMMAND sextant-simulator --regions --seeds 1-100 --twice)
add_test(NAME simulation_regions COMMAND sextant-simulator --regions --every-day --seeds 101-130)
add_test(NAME simulation_copied_regions COMMAND sextant-simulator --regions --every-day --copied-regions --seeds 551-580)
add_test(NAME simulation_changed_regions
         COMMAND sextant-simulator --regions --every-day --copied-regions --changed-regions --seeds 1-40)
set_tests_properties(simulation_changed_regions PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_many_groups COMMAND sextant-simulator --many-groups --regions --copied-regions --seeds 1-100)
set_tests_properties(simulation_many_groups PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_stalls COMMAND sextant-simulator --stalls --seeds 1-40)
set_tests_properties(simulation_stalls PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
# Streams fall silent while a recovery writes its tail back.
add_test(NAME simulation_stalled_recovery COMMAND sextant-simulator --seed 1798638523428324)
set_tests_properties(simulation_stalled_recovery PROPERTIES TIMEOUT ${timeout} LABELS simulation)
add_test(NAME simulation_damaged_ends COMMAND sextant-simulator --damaged-ends --seeds 1-40)
set_tests_properties(simulation_damaged_ends PROPERTIES TIMEOUT ${timeout} LABELS simulation)
add_test(NAME simulation_repair COMMAND sextant-simulator --repair --seeds 1-80)
set_tests_properties(simulation_repair PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
set_tests_properties(simulation_copied_regions simulation_fresh simulation_regions simulation_twice
                     PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30) # begun early, or the run would end with them alone
add_test(NAME simulation_forced_promotions COMMAND sextant-simulator --forced-promotions --seeds 1-15 --twice)
set_tests_properties(simulation_forced_promotions PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_placement COMMAND sextant-simulator --placement --seeds 1-30)
add_test(NAME simulation_placement_twice COMMAND sextant-simulator --placement --seeds 31-33 --twice)
set_tests_properties(simulation_placement simulation_placement_twice PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_copies COMMAND sextant-simulator --copies --seeds 1-40 --twice)
set_tests_properties(simulation_copies PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_branches COMMAND sextant-simulator --branches --seeds 1-40 --twice)
set_tests_properties(simulation_branches PROPERTIES TIMEOUT ${timeout} LABELS simulation)
add_test(NAME simulation_records COMMAND sextant-simulator --records --seeds 1-30)
add_test(NAME simulation_records_twice COMMAND sextant-simulator --records --seeds 31-33 --twice)
set_tests_properties(simulation_records simulation_records_twice PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)
add_test(NAME simulation_shards COMMAND sextant-simulator --shards --seeds 1-12)
add_test(NAME simulation_shards_twice COMMAND sextant-simulator --shards --seeds 13-14 --twice)
set_tests_properties(simulation_shards simulation_shards_twice PROPERTIES TIMEOUT ${timeout} LABELS simulation COST 30)

add_subdirectory(fleet)
