# The parts of the suite that compute, as a test.
sextant_command_test(bench_suite COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite_test.py)
sextant_command_test(bench_figures COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py)
