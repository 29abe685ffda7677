# Mutants: code under test with a wrong rule that its tests must catch (docs/design/testing.md).
#
#   sextant_mutants(result table folder)   sets `result` to the ids that the table lists, and for each id
#                                          ID_SOURCES and ID_IS_TESTED; the table's files are relative to `folder`
#
# ID_SOURCES are the changed copies, which are made while building, and objects with the other sources of their units.
# They precede the libraries, so the linker leaves those units out. The mutants of a table share the objects, because
# a whole unit for each mutant would take several times as long.

# They are built when their tests run, because that takes long.
add_custom_target(sextant-mutants)
sextant_command_test(mutants_build LONG USES machine LABELS mutant TIMEOUT 7200
                     COMMAND sh -c [["$0" --build "$1" --target sextant-mutants --parallel "$("$2")"]]
                             ${CMAKE_COMMAND} ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}/deploy/build-jobs.sh)
set_tests_properties(mutants_build PROPERTIES FIXTURES_SETUP mutants)

# Sets `result` to an object library that compiles these sources, relative to the checkout, as `owner` does.
function(sextant_unit_part result owner)
  string(MD5 id "${ARGN}")
  string(SUBSTRING ${id} 0 8 id)
  set(part ${owner}_${id})
  set(${result} ${part} PARENT_SCOPE)
  if(TARGET ${part})
    return()
  endif()
  set(unit ${PROJECT_BINARY_DIR}/mutants/${part}.cc)
  sextant_write_unit(${unit} ${ARGN})
  add_library(${part} OBJECT EXCLUDE_FROM_ALL ${unit})
  foreach(property COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES LINK_LIBRARIES)
    get_property(value TARGET ${owner} PROPERTY ${property})
    set_property(TARGET ${part} PROPERTY ${property} ${value})
  endforeach()
  get_property(headers TARGET ${owner} PROPERTY PRECOMPILE_HEADERS_REUSE_FROM)
  if(headers)
    target_precompile_headers(${part} REUSE_FROM ${headers})
  endif()
endfunction()

# Sets `result` to objects with the sources that share a unit with the `changed` ones. Those that any mutant of the
# table has `replaced` get an object each, and the others of a unit get one together.
function(sextant_rest_of_units result changed replaced)
  set(objects "")
  foreach(source IN LISTS changed)
    get_property(members GLOBAL PROPERTY SEXTANT_UNIT_OF_${source})
    list(POP_FRONT members owner)
    foreach(member IN LISTS members)
      if(member IN_LIST replaced AND NOT member IN_LIST changed)
        sextant_unit_part(part ${owner} ${member})
        list(APPEND objects $<TARGET_OBJECTS:${part}>)
      endif()
    endforeach()
    list(REMOVE_ITEM members ${replaced})
    if(members)
      sextant_unit_part(part ${owner} ${members})
      list(APPEND objects $<TARGET_OBJECTS:${part}>)
    endif()
  endforeach()
  list(REMOVE_DUPLICATES objects)
  set(${result} ${objects} PARENT_SCOPE)
endfunction()

function(sextant_mutants result table folder)
  set(tool ${PROJECT_SOURCE_DIR}/tests/simulation/mutants/apply.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${table} ${tool})
  execute_process(COMMAND ${Python3_EXECUTABLE} ${tool} list ${table}
                  OUTPUT_VARIABLE lines OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE ";" "," lines "${lines}")
  string(REPLACE "\n" ";" lines "${lines}")
  set_property(GLOBAL APPEND PROPERTY SEXTANT_MUTANT_TABLES ${table} ${folder})
  file(RELATIVE_PATH prefix ${PROJECT_SOURCE_DIR} ${folder})
  string(REGEX REPLACE ".+" "\\0/" prefix "${prefix}")
  string(REPLACE "," ";" replaced "${lines}")
  list(FILTER replaced INCLUDE REGEX "\\.cc$")
  list(TRANSFORM replaced PREPEND "${prefix}")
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
    list(TRANSFORM files PREPEND "${prefix}")
    sextant_rest_of_units(rest "${files}" "${replaced}")
    list(APPEND ids ${id})
    set(${id}_SOURCES ${changed} ${rest} PARENT_SCOPE)
    set(${id}_IS_TESTED ${is_tested} PARENT_SCOPE)
  endforeach()
  set(${result} ${ids} PARENT_SCOPE)
endfunction()
