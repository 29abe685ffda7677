# The repository's rules as tests: fast, and they name the file and the rule.
sextant_command_test(lint LABELS lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
sextant_command_test(lint_self_test LABELS lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_test.py)
sextant_command_test(lint_clean_sources LABELS lint
                     COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/clean_sources_test.py)
sextant_command_test(lint_new_code LABELS lint COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/new_code_test.py)
sextant_command_test(lint_skips LABELS lint COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/skips_test.py)
sextant_command_test(lint_units LABELS lint
                     COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/units.py ${PROJECT_BINARY_DIR})

# The format of every C++ file, so that `make test` sees what CI's lint step would refuse.
sextant_command_test(format LABELS lint COMMAND ${PROJECT_SOURCE_DIR}/deploy/format.sh --check)
