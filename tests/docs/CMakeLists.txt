# The manual agrees with the programs.
sextant_python_test(docs_reference LABELS docs SCRIPT reference.py --check)
sextant_python_test(docs_tutorial USES load LABELS docs SCRIPT tutorial_test.py)
sextant_python_test(docs_time_limits LABELS docs SCRIPT time_limits_test.py)
# Only Debian's own Python has PyMySQL.
sextant_command_test(docs_upgrade LONG USES load LABELS docs
                     COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py ${SEXTANT_TEST_PROGRAMS})
