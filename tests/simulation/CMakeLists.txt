find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS context)

# The simulator: a library of its parts, and the binary. Mutants: the same with one source file of the
# code under test replaced (docs/design/testing.md).
sextant_library(sextant_simulation RPC
                SOURCES branches/branch_checker.cc branches/branch_run.cc
                        check/collect_checker.cc check/commit_checker.cc check/durable_index.cc
                        check/endpoint_checker.cc check/history.cc check/membership_checker.cc check/mirror_checker.cc
                        check/page_checker.cc check/placement_checker.cc check/reader_checker.cc check/recovery_checker.cc check/refusal_check.cc check/segment_checker.cc
                        clients/clients.cc clients/reader_clients.cc compute/compute_host.cc compute/compute_plan.cc compute/compute_regions.cc compute/node_link.cc
                        compute/observed_volume.cc compute/step_down_watch.cc copies/copies_run.cc
                        compute/reader_failover.cc compute/reader_host.cc compute/redo_link.cc disk/damage.cc disk/journal_damage.cc disk/sim_disk.cc disk/store.cc edge/edge_door.cc edge/edge_site.cc
                        engine/event_loop.cc engine/life.cc engine/report.cc faults/injector.cc faults/injuries.cc faults/operator.cc
                        faults/plan.cc
                        fencing/fencing_checker.cc fencing/fencing_edge.cc fencing/fencing_run.cc fencing/region_node.cc
                        network/network.cc network/streams.cc regions/mirror_host.cc regions/origin_link.cc regions/second_region.cc
                        regions/late_mirror.cc regions/mirror_members.cc
                        placement/controller_host.cc placement/fleet_events.cc placement/fleet_file_source.cc
                        placement/fleet_plan.cc placement/fleet_view.cc placement/sim_fleet.cc
                        run/day.cc run/edge.cc run/evening.cc run/last_look.cc run/lasting_faults.cc run/promotion.cc run/stalls.cc
                        records/record_calls.cc records/record_clients.cc records/record_consumers.cc records/record_producers.cc
                        repair/export_check.cc repair/triple_loss.cc
                        sql/sql_clients.cc sql/sql_door.cc sql/sql_line.cc sql/sql_transport.cc
                        storage/storage_host.cc
                DEPS sextant_client sextant_compute_machines sextant_edge sextant_fault_load sextant_journal
                     sextant_links sextant_placement sextant_services sextant_storage_node sextant_store_core
                     sextant_testing sextant_volume Boost::context absl::btree absl::flat_hash_map)

sextant_library(sextant_world_simulation RPC
                SOURCES shards/lock_watch.cc shards/router_host.cc shards/shard_checker.cc shards/shard_client.cc
                        shards/shard_faults.cc shards/shard_operator.cc shards/shard_plan.cc shards/shard_reach.cc
                        shards/shard_run.cc shards/shard_volume.cc shards/shard_world.cc shards/shard_writer.cc
                        shards/volume_line.cc
                        worlds/full_links_drill.cc worlds/held_log_drill.cc worlds/shared_disk_drill.cc worlds/world.cc
                        worlds/world_cluster.cc worlds/world_run.cc
                DEPS sextant_shard_router sextant_shard_split sextant_simulation)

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
sextant_library(sextant_simulator_main RPC SOURCES main.cc ALONE run/runner.cc
                DEPS sextant_world_simulation)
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

sextant_mutants(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutants.json ${PROJECT_SOURCE_DIR})
add_custom_target(sextant-simulator-mutants)
add_dependencies(sextant-mutants sextant-simulator-mutants)
function(sextant_simulator_mutant table mutant)
  sextant_simulator(sextant-simulator-${mutant} ${mutant} ${ARGN})
  set_target_properties(sextant-simulator-${mutant} PROPERTIES
                        EXCLUDE_FROM_ALL ON RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin/mutants)
  add_dependencies(sextant-simulator-mutants sextant-simulator-${mutant})
  if(NOT ${mutant}_IS_TESTED)
    return()
  endif()
  sextant_mutant_test(mutant_${mutant} sextant-simulator-${mutant}
                      COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutant_test.py
                              $<TARGET_FILE:sextant-simulator> ${table} ${mutant} 3000)
endfunction()
foreach(mutant IN LISTS mutants)
  sextant_simulator_mutant(${CMAKE_CURRENT_SOURCE_DIR}/mutants/mutants.json ${mutant} ${${mutant}_SOURCES})
endforeach()

# Those of commits across shards have their table beside their model.
set(commits ${PROJECT_SOURCE_DIR}/sql/shard/commit)
sextant_mutants(mutants ${commits}/mutants.json ${commits})
foreach(mutant IN LISTS mutants)
  if(${mutant}_IS_TESTED)
    sextant_simulator_mutant(${commits}/mutants.json ${mutant} ${${mutant}_SOURCES})
  endif()
endforeach()

function(simulation name)
  cmake_parse_arguments(ARG "" "" "OPTIONS" ${ARGN})
  sextant_command_test(simulation_${name} ${ARG_UNPARSED_ARGUMENTS} LABELS simulation
                       COMMAND sextant-simulator ${ARG_OPTIONS})
endfunction()

# `make test` runs the first eighth of the seeds, and `make test-all` the others too.
function(sweep name first last)
  math(EXPR last_short "${first} + (${last} - ${first}) / 8")
  math(EXPR first_long "${last_short} + 1")
  simulation(${name} OPTIONS ${ARGN} --seeds ${first}-${last_short})
  simulation(${name}_long LONG OPTIONS ${ARGN} --seeds ${first_long}-${last})
endfunction()

# Fresh seeds each time, printed; and fixed ones twice, with equal traces.
simulation(fresh OPTIONS --fresh 25)
simulation(fresh_long LONG OPTIONS --fresh 175)
sweep(twice 1 100 --regions --twice)
sweep(regions 101 130 --regions --every-day)
sweep(copied_regions 551 580 --regions --every-day --copied-regions)
sweep(changed_regions 1 40 --regions --every-day --copied-regions --changed-regions)
sweep(many_groups 1 100 --many-groups --regions --copied-regions)
sweep(distant_zones 1 48 --distant-zones)
sweep(distant_zones_many_groups 49 64 --distant-zones --many-groups)
sweep(stalls 1 40 --stalls)
# Streams fall silent while a recovery writes its tail back.
simulation(stalled_recovery OPTIONS --seed 1798638523428324)
sweep(small_disks 1 4 --small-disks)
sweep(small_disks_records 6 7 --small-disks --records)
sweep(cut_off_writer 1 4 --cut-off-writer)
sweep(cut_off_writer_records 6 7 --cut-off-writer --records)
sweep(worlds 1 200 --worlds)
sweep(worlds_twice 201 210 --worlds --twice)
# Two candidates claim the same epochs across a slow link.
simulation(tied_candidates OPTIONS --worlds --seed 2323)
# The loser of a race for the role has to replace the winner, which cannot open the volume.
simulation(stuck_rival OPTIONS --worlds --seed 158)
# So does a former writer, after a node that cannot open the volume has replaced a dead writer.
simulation(stuck_successor OPTIONS --worlds --seed 600)
sweep(damaged_ends 1 40 --damaged-ends)
# The later files of a journal are reused, while a frame without readable marks is still there.
simulation(returning_doubt OPTIONS --seed 1798995918613027)
sweep(repair 1 80 --repair)
sweep(forced_promotions 1 15 --forced-promotions --twice)
# A region that has missed a promotion opens between the edge's measurement and its query.
simulation(unopened_region OPTIONS --forced-promotions --seed 83)
sweep(placement 1 30 --placement)
sweep(placement_twice 31 33 --placement --twice)
sweep(copies 1 40 --copies --twice)
sweep(branches 1 40 --branches --twice)
sweep(records 1 30 --records)
sweep(records_twice 31 33 --records --twice)
sweep(shards 1 12 --shards)
sweep(shards_twice 13 14 --shards --twice)

add_subdirectory(fleet)
