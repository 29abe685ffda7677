# examples: programs that talk to a cluster. The one in C++ is built here, and a test runs them all.
add_executable(example_cpp account.cc)
target_link_libraries(example_cpp PRIVATE sextant_client)
set_target_properties(example_cpp PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)

add_executable(example_engine engine/main.cc)
target_link_libraries(example_engine PRIVATE sextant_example_store)
set_target_properties(example_engine PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)

add_executable(example_replicated_store replicated_store/main.cc)
target_link_libraries(example_replicated_store PRIVATE sextant_client)
set_target_properties(example_replicated_store PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
sextant_command_test(example_replicated_store USES cluster LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/replicated_store/store_test.py
                             $<TARGET_FILE:example_replicated_store>)

sextant_test(examples_test WHOLE LONG USES cluster LABELS integration
             SOURCES examples_test.cc ${PROJECT_SOURCE_DIR}/tests/integration/command.cc
             DEPS sextant_base)
add_dependencies(examples_test example_cpp example_engine sextant_test_programs)
