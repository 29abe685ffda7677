# compare.py needs an earlier release and takes minutes, so only its rules are tested here.
sextant_command_test(statements_verdict COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/verdict_test.py)
