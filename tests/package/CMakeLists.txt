# What is installed serves other projects. Not with a sanitizer, whose flags they would need as well.
if(NOT SEXTANT_SANITIZER)
  sextant_command_test(install LONG USES load LABELS package
                       COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_test.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
endif()

sextant_command_test(build_after_upgrade LABELS package
                     COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/build_test.py ${CMAKE_CXX_COMPILER})
sextant_python_test(released_interfaces LABELS package SCRIPT released_interfaces_test.py)

# They only have to compile and link. The test "install" also compiles them with the installed and the released headers.
add_executable(released_client released_client.cc)
target_link_libraries(released_client PRIVATE sextant_client)
add_executable(released_client_a761f1c released_client_a761f1c.cc)
target_link_libraries(released_client_a761f1c PRIVATE sextant_change_stream)
target_include_directories(released_client_a761f1c PRIVATE ${PROJECT_BINARY_DIR}/former-headers)
add_executable(released_client_f540fe2 released_client_f540fe2.cc)
target_link_libraries(released_client_f540fe2 PRIVATE sextant_change_stream)
add_executable(released_client_9a2ea49 released_client_9a2ea49.cc)
target_link_libraries(released_client_9a2ea49 PRIVATE sextant_change_stream)
set_target_properties(released_client released_client_a761f1c released_client_f540fe2 released_client_9a2ea49
                      PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
