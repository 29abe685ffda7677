add_subdirectory(commands)
add_subdirectory(deploy)
add_subdirectory(docs)
add_subdirectory(fault)
add_subdirectory(fuzz)
add_subdirectory(lint)
add_subdirectory(integration)
add_subdirectory(package)
add_subdirectory(sanitizers)
add_subdirectory(schedule)
add_subdirectory(simulation)
add_subdirectory(staging)
add_subdirectory(statements)

# Every table of mutants has been read by now.
get_property(tables GLOBAL PROPERTY SEXTANT_MUTANT_TABLES)
sextant_command_test(mutants_apply LABELS lint
                     COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/simulation/mutants/apply.py check ${tables})
sextant_command_test(tiers LABELS lint COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tiers_test.py)
