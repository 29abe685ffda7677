# Whole clusters of processes under faults: each scenario once, as `sextant fault run` plays it.
add_library(sextant_fault_testing STATIC fault_testing.cc)
target_link_libraries(sextant_fault_testing PUBLIC sextant_options sextant_fault_run sextant_testing sextant_test_folders)
sextant_reads_headers(sextant_fault_testing shell)
add_dependencies(sextant_fault_testing sextant_test_programs)

sextant_test(fault_scenarios_test RPC USES load LABELS integration
             SOURCES everything_test.cc fault_command_test.cc file_damage_test.cc planted_bug_test.cc scenarios_test.cc
                     fault_load_test.cc ../integration/command.cc ../integration/sql_client.cc
             DEPS sextant_fault_testing nlohmann_json::nlohmann_json)
sextant_cases(fault_scenarios_test USES machine MATCHING AllFeaturesWork)
sextant_cases(fault_scenarios_test LONG MATCHING AllFeaturesWork ShardFaultsTest MachineChangesTest BranchFaultsTest
              RecordFaultsTest FileDamageTest OutageTest
              "PlantedBugTest.(AckBeforeSyncIsSeenInAPowerCut|AVolume|Answers)" "FaultLoadTest.(ItWorks|Deletes)"
              "IsExplained/(region|edge|binlog|partition|failover|disk|disks|small|slow|power)_"
              "IsExplained/(az_plus_one|all_six|kill_random|pause_random|storm|writer_kill|zombie_writer|reader_kill)"
              "IsExplained/(promotion|crash_points|flapping_node|rolling_restart|readers_cut_off|connection_resets)"
              "IsExplained/(bit_flips|damaged_tables|silent_connection|hung_disk|stopped_thread|clock_step)")
# Two regions have at least fourteen processes, so only their promotions run beside other tests.
sextant_cases(fault_scenarios_test USES idle_machine MATCHING ShippedLimitsTest IsExplained/failover_drawn
              "IsExplained/region_(link|zone|failover|lost)" "IsExplained/edge_(link|writer_link|distances|lost|routes|pair_failover)")
sextant_test(random_sessions_test RPC LONG USES load LABELS integration
             SOURCES random_session.cc random_sessions_test.cc
             DEPS sextant_fault_testing)

# Restores by time and by LSN around failovers, compared with what clients saw.
sextant_command_test(archive_moments LONG USES load LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} ${Python3_EXECUTABLE}
                             ${CMAKE_CURRENT_SOURCE_DIR}/archive_moments.py --faults kill-writer,promote,kill-all
                             --moments 24)
