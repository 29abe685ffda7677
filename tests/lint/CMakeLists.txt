# The repository's rules as tests: fast, and they name the file and the rule.
add_test(NAME lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
add_test(NAME lint_self_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/check_test.py)
add_test(NAME lint_clean_sources COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/clean_sources_test.py)
add_test(NAME lint_skips COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/skips_test.py)
add_test(NAME lint_units COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/units.py ${PROJECT_BINARY_DIR})
set_tests_properties(lint lint_self_test lint_clean_sources lint_skips lint_units PROPERTIES TIMEOUT 300 LABELS lint)

# The format of every C++ file, so that `make test` sees what CI's lint step would refuse.
add_test(NAME format COMMAND ${PROJECT_SOURCE_DIR}/deploy/format.sh --check ${CMAKE_CURRENT_BINARY_DIR}/formatted)
set_tests_properties(format PROPERTIES LABELS lint)
