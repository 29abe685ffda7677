# What is installed serves other projects. Not with a sanitizer, whose flags they would need as well.
if(NOT SEXTANT_SANITIZER)
  add_test(NAME install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_test.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
  set_tests_properties(install PROPERTIES TIMEOUT 1500 LABELS package)
endif()

# It only has to compile and link. The test "install" also compiles it with the installed and the released headers.
add_executable(released_client released_client.cc)
target_link_libraries(released_client PRIVATE sextant_client)
set_target_properties(released_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
