# The manual agrees with the programs.
add_test(NAME docs_reference
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/reference.py $<TARGET_FILE_DIR:sextant> --check)
add_test(NAME docs_tutorial
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tutorial_test.py $<TARGET_FILE_DIR:sextant>)
set_tests_properties(docs_tutorial PROPERTIES PROCESSORS 3) # the README's benchmark fills the machine
set_tests_properties(docs_reference docs_tutorial PROPERTIES TIMEOUT 600 LABELS docs)
