# What is installed serves other projects. Not with a sanitizer, whose flags they would need as well.
if(NOT SEXTANT_SANITIZER)
  add_test(NAME install COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_test.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
  set_tests_properties(install PROPERTIES TIMEOUT 1500 LABELS package)
endif()

add_test(NAME build_after_upgrade
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/build_test.py ${CMAKE_CXX_COMPILER})
add_test(NAME released_interfaces
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/released_interfaces_test.py ${SEXTANT_TEST_PROGRAMS})
set_tests_properties(build_after_upgrade released_interfaces PROPERTIES TIMEOUT 600 LABELS package)

# They only have to compile and link. The test "install" also compiles them with the installed and the released headers.
add_executable(released_client released_client.cc)
target_link_libraries(released_client PRIVATE sextant_client)
add_executable(released_client_a761f1c released_client_a761f1c.cc)
target_link_libraries(released_client_a761f1c PRIVATE sextant_change_stream)
target_include_directories(released_client_a761f1c PRIVATE ${PROJECT_BINARY_DIR}/former-headers)
add_executable(released_client_f540fe2 released_client_f540fe2.cc)
target_link_libraries(released_client_f540fe2 PRIVATE sextant_change_stream)
set_target_properties(released_client released_client_a761f1c released_client_f540fe2
                      PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
