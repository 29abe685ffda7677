# How tests are declared (docs/design/testing.md).
#
#   sextant_command_test(name TRAITS... COMMAND ...)         a command
#   sextant_python_test(name TRAITS... SCRIPT file ...)      a script of this folder, which gets the programs' folder first
#   sextant_test(name [RPC] [WHOLE] [OPTIMISED] TRAITS... SOURCES ... DEPS ...)
#                                                            a GoogleTest binary; without WHOLE, each case is a test
#   sextant_cases(binary [LONG] [USES ...] MATCHING regex...) other traits for some cases of that binary
#   sextant_mutant_test(name target COMMAND ...)             a test of a mutant, which is built only for it
#
# The traits of a test:
#   LONG         It runs in `make test-all` and in every third run of CI, and not in `make test`.
#   USES what    core: one busy thread, which is the default; cluster: servers that mostly wait; load: servers under a
#                load, or agents; machine: no other test runs beside it; idle_machine: no other work either, so only
#                `make test-release` runs it.
#   LABELS ...   They name its layer, for `ctest -L`.
#   TIMEOUT s    It only ends a test that hangs, so the default is many times what any test takes.

# tests/tiers.py gives CTest six slots for each core. CTest starts the tests with the highest cost first.
set(SEXTANT_USES_core PROCESSORS 4 COST 1)
set(SEXTANT_USES_cluster PROCESSORS 2 COST 2)
set(SEXTANT_USES_load PROCESSORS 4 COST 3)
set(SEXTANT_USES_machine RUN_SERIAL ON COST 4)
set(SEXTANT_USES_idle_machine ${SEXTANT_USES_machine})

# Sets `result` to the properties of a test that USES `what`.
function(sextant_use_properties result what)
  if(NOT DEFINED SEXTANT_USES_${what})
    message(FATAL_ERROR "a test USES core, cluster, load, machine or idle_machine, and not '${what}'")
  endif()
  set(${result} ${SEXTANT_USES_${what}} PARENT_SCOPE)
endfunction()

# Sets `properties` and `labels` for the traits that follow.
function(sextant_read_traits)
  cmake_parse_arguments(ARG "LONG" "USES;TIMEOUT" "LABELS" USES core TIMEOUT 3600 ${ARGN})
  if(ARG_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "a test has no trait '${ARG_UNPARSED_ARGUMENTS}'")
  endif()
  if(ARG_LONG)
    list(APPEND ARG_LABELS long)
  endif()
  if(ARG_USES STREQUAL "idle_machine")
    list(APPEND ARG_LABELS idle)
  endif()
  sextant_use_properties(properties ${ARG_USES})
  set(properties ${properties} TIMEOUT ${ARG_TIMEOUT} PARENT_SCOPE)
  set(labels "${ARG_LABELS}" PARENT_SCOPE)
endfunction()

function(sextant_command_test name)
  if(NOT SEXTANT_BUILD_TESTS)
    return()
  endif()
  cmake_parse_arguments(ARG "" "" "COMMAND" ${ARGN})
  sextant_read_traits(${ARG_UNPARSED_ARGUMENTS})
  add_test(NAME ${name} COMMAND ${ARG_COMMAND})
  set_tests_properties(${name} PROPERTIES ${properties} LABELS "${labels}")
endfunction()

function(sextant_python_test name)
  cmake_parse_arguments(ARG "" "" "SCRIPT" ${ARGN})
  list(POP_FRONT ARG_SCRIPT file)
  sextant_command_test(${name} ${ARG_UNPARSED_ARGUMENTS}
                       COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${SEXTANT_TEST_PROGRAMS} ${ARG_SCRIPT})
endfunction()

function(sextant_mutant_test name target)
  set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  add_dependencies(sextant-mutants ${target})
  sextant_command_test(${name} LONG LABELS mutant ${ARGN})
  set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED mutants)
endfunction()

# The optimiser takes longer than it saves, so only a test that computes much is OPTIMISED.
function(sextant_test name)
  cmake_parse_arguments(ARG "RPC;WHOLE;OPTIMISED" "" "SOURCES;DEPS" ${ARGN})
  if(NOT SEXTANT_BUILD_TESTS)
    return()
  endif()
  if(SEXTANT_FILES_A_UNIT GREATER 15) # A test is changed often, and waited for.
    set(SEXTANT_FILES_A_UNIT 15)
  endif()
  sextant_units(units ${name} ${ARG_SOURCES})
  add_executable(${name} ${units})
  target_link_libraries(${name} PRIVATE sextant_options ${ARG_DEPS} sextant_test_folders
                                        GTest::gmock GTest::gtest GTest::gtest_main)
  if(ARG_OPTIMISED)
    sextant_reads_headers(${name} optimised_test)
  elseif(ARG_RPC)
    sextant_reads_headers(${name} rpc_test)
  else()
    sextant_reads_headers(${name} test)
  endif()
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
  if(ARG_WHOLE)
    sextant_command_test(${name} ${ARG_UNPARSED_ARGUMENTS} COMMAND ${name})
    return()
  endif()
  sextant_read_traits(${ARG_UNPARSED_ARGUMENTS})
  gtest_discover_tests(${name} TEST_PREFIX "${name}:" DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 300 NO_PRETTY_VALUES)
  list(TRANSFORM labels PREPEND "LABELS ")
  sextant_set_cases(${name} . ${properties} ${labels})
endfunction()

function(sextant_cases binary)
  cmake_parse_arguments(ARG "LONG" "USES" "MATCHING" ${ARGN})
  set(properties "")
  if(ARG_USES)
    sextant_use_properties(properties ${ARG_USES})
  endif()
  if(ARG_LONG)
    list(APPEND properties LABELS long) # CTest adds it to the others
  endif()
  if(ARG_USES STREQUAL "idle_machine")
    list(APPEND properties LABELS idle)
  endif()
  foreach(pattern IN LISTS ARG_MATCHING)
    sextant_set_cases(${binary} ${pattern} ${properties})
  endforeach()
endfunction()

# Only CTest knows the cases of a binary, so it reads a script that sets their properties.
function(sextant_set_cases binary pattern)
  list(JOIN ARGN " " properties)
  string(MD5 id "${pattern} ${properties}")
  set(script ${CMAKE_CURRENT_BINARY_DIR}/${binary}.${id}.cmake)
  file(CONFIGURE OUTPUT ${script} @ONLY CONTENT [=[
set(cases "${@binary@_TESTS}")
list(FILTER cases INCLUDE REGEX [[@pattern@]])
if(cases)
  set_tests_properties(${cases} PROPERTIES @properties@)
elseif(@binary@_TESTS)
  message(FATAL_ERROR [[no case of @binary@ matches @pattern@: correct sextant_cases in its CMakeLists.txt]])
endif()
]=])
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${script})
endfunction()
