# What is installed serves other projects. Not with a sanitizer, whose flags they would need as well.
if(NOT SEXTANT_SANITIZER)
  sextant_command_test(install LONG USES load LABELS package
                       COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_test.sh ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
  set(shipped sextant sextant-storage-node sextant-compute-node sextant-edge-node sextant_fault_preload sextant_sqlite
              sextant_sqlite_client sextant_public_client)
  list(TRANSFORM shipped REPLACE ".+" "$<TARGET_FILE:\\0>")
  sextant_command_test(shipped_files LABELS package
                       COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/shipped_files_test.py
                               ${CMAKE_CXX_COMPILER} ${PROJECT_BINARY_DIR} ${shipped})
endif()

sextant_command_test(build_after_upgrade LABELS package
                     COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/build_test.py ${CMAKE_CXX_COMPILER})
sextant_python_test(released_interfaces LABELS package SCRIPT released_interfaces_test.py)

# It only has to compile and link. The test "install" also compiles it with the installed and the released headers.
add_executable(released_client released_client.cc)
target_link_libraries(released_client PRIVATE sextant_change_stream)
set_target_properties(released_client PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
