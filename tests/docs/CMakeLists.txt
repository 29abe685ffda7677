# The manual agrees with the programs.
sextant_python_test(docs_reference LABELS docs SCRIPT reference.py --check)
sextant_python_test(docs_tutorial USES load LABELS docs SCRIPT tutorial_test.py)
sextant_python_test(docs_time_limits LABELS docs SCRIPT time_limits_test.py)
sextant_python_test(docs_security LONG USES load LABELS docs SCRIPT security_test.py)
