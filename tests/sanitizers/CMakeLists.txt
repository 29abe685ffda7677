# run.sh builds this program.
add_executable(planted_bugs EXCLUDE_FROM_ALL planted_bugs.cc)
target_link_libraries(planted_bugs PRIVATE sextant_options Threads::Threads)
set_target_properties(planted_bugs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
