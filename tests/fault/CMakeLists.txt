# Whole clusters of processes under faults: each scenario once, as `sextant fault run` plays it.
add_library(sextant_fault_testing STATIC fault_testing.cc)
target_link_libraries(sextant_fault_testing PUBLIC sextant_options sextant_fault_run sextant_testing sextant_test_folders)
sextant_reads_headers(sextant_fault_testing shell)
add_dependencies(sextant_fault_testing sextant_test_programs)

sextant_test(fault_scenarios_test RPC
             SOURCES everything_test.cc fault_command_test.cc file_damage_test.cc planted_bug_test.cc scenarios_test.cc
                     fault_load_test.cc ../integration/command.cc ../integration/sql_client.cc
             DEPS sextant_fault_testing nlohmann_json::nlohmann_json TIMEOUT 1500 LABELS integration
             ALONE EverythingTest.AllFeaturesWork*)
sextant_test(random_sessions_test RPC SOURCES random_session.cc random_sessions_test.cc
             DEPS sextant_fault_testing TIMEOUT 300 LABELS integration)

# Restores by time and by LSN around failovers, compared with what clients saw.
add_test(NAME archive_moments
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/archive_moments.py
                 --faults kill-writer,promote,kill-all --moments 24)
set_tests_properties(archive_moments PROPERTIES TIMEOUT 600 LABELS integration
                     ENVIRONMENT SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS})
