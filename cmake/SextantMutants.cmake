# Mutants: code under test with a wrong rule that its tests must catch (docs/design/testing.md).
#
#   sextant_mutants(result table folder)   sets `result` to the ids that the table lists, and for each id
#                                          ID_SOURCES (changed copies, made while building) and
#                                          ID_IS_TESTED; the table's files are relative to `folder`
#
# A mutant links its changed sources before the libraries, whose own members are then left out.

# They are built when their tests run, because that takes long.
add_custom_target(sextant-mutants)
cmake_host_system_information(RESULT SEXTANT_CORES QUERY NUMBER_OF_LOGICAL_CORES)
sextant_command_test(mutants_build LONG USES machine LABELS mutant TIMEOUT 7200
                     COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} --target sextant-mutants --parallel ${SEXTANT_CORES})
set_tests_properties(mutants_build PROPERTIES FIXTURES_SETUP mutants)

function(sextant_mutants result table folder)
  set(tool ${PROJECT_SOURCE_DIR}/tests/simulation/mutants/apply.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${table} ${tool})
  execute_process(COMMAND ${Python3_EXECUTABLE} ${tool} list ${table}
                  OUTPUT_VARIABLE lines OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE ";" "," lines "${lines}")
  string(REPLACE "\n" ";" lines "${lines}")
  set_property(GLOBAL APPEND PROPERTY SEXTANT_MUTANT_TABLES ${table} ${folder})
  set(ids)
  foreach(line IN LISTS lines)
    string(REPLACE "," ";" files "${line}")
    list(POP_FRONT files id is_tested)
    set(changed_folder ${CMAKE_CURRENT_BINARY_DIR}/mutants/${id})
    list(TRANSFORM files PREPEND ${changed_folder}/ OUTPUT_VARIABLE changed)
    list(TRANSFORM files PREPEND ${folder}/ OUTPUT_VARIABLE originals)
    add_custom_command(OUTPUT ${changed}
                       COMMAND ${Python3_EXECUTABLE} ${tool} write ${table} ${id} ${folder} ${changed_folder}
                       DEPENDS ${originals} ${table} ${tool}
                       COMMENT "Mutant ${id}" VERBATIM)
    list(APPEND ids ${id})
    set(${id}_SOURCES ${changed} PARENT_SCOPE)
    set(${id}_IS_TESTED ${is_tested} PARENT_SCOPE)
  endforeach()
  set(${result} ${ids} PARENT_SCOPE)
endfunction()
