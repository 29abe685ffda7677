# sextant_test_program(name): the program `name` once more, of the same objects, in SEXTANT_TEST_PROGRAMS.
#
# Tests start thousands of processes, and half of a start is the loading of gRPC's, Abseil's and RocksDB's shared
# libraries. These copies have the same libraries linked in. The programs in build/bin, which are installed and
# packaged, load them, so that Debian's security updates reach them.
set(SEXTANT_TEST_PROGRAMS ${PROJECT_BINARY_DIR}/test-bin/programs)
if(SEXTANT_BUILD_TESTS)
  add_custom_target(sextant_test_programs)
endif()

# Mold takes a symbol from the first file that has it, and leaves out the shared libraries that are needed no more.
# With another linker, or without the archives, the copies are like the programs.
function(sextant_archives_first out)
  set(${out} "" PARENT_SCOPE)
  if(NOT SEXTANT_MOLD OR SEXTANT_SANITIZER)
    return()
  endif()
  set(folder /usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
  file(GLOB archives ${folder}/libabsl_*.a)
  foreach(library IN ITEMS grpc++_reflection grpc++ grpc gpr upb address_sorting protobuf re2 cares
                           rocksdb snappy lz4 zstd bz2 gflags)
    if(NOT EXISTS ${folder}/lib${library}.a)
      return()
    endif()
    list(APPEND archives ${folder}/lib${library}.a)
  endforeach()
  set(${out} ${archives} PARENT_SCOPE)
endfunction()

function(sextant_test_program name)
  if(NOT SEXTANT_BUILD_TESTS)
    return()
  endif()
  sextant_archives_first(archives)
  get_target_property(libraries ${name} LINK_LIBRARIES)
  add_executable(${name}-for-tests $<TARGET_OBJECTS:${name}>)
  target_link_libraries(${name}-for-tests PRIVATE ${archives} ${libraries})
  set_target_properties(${name}-for-tests PROPERTIES
                        OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${SEXTANT_TEST_PROGRAMS} LINKER_LANGUAGE CXX)
  add_dependencies(sextant_test_programs ${name}-for-tests)
endfunction()
