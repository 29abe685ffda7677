sextant_command_test(rotation LABELS lint
                     COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/rotation_test.py ${PROJECT_BINARY_DIR})
sextant_command_test(release_check LABELS lint
                     COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/release_check_test.py --buffer)
