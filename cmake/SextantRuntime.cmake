# The compiler's libstdc++ is newer than Debian's, so the programs take a copy along to other machines.
#
#   sextant_carries_runtime(folder target...)   the targets look for it in `folder`, relative to their own
#
# SEXTANT_RUNTIME is the copy. It lies where the programs in the build folder look for it.
set(SEXTANT_RUNTIME ${PROJECT_BINARY_DIR}/lib/sextant/libstdc++.so.6)
block()
  # This is the name that the linker reads. The name with a version may lead to the system's library.
  separate_arguments(flags NATIVE_COMMAND "${CMAKE_CXX_FLAGS}")
  execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${flags} -print-file-name=libstdc++.so OUTPUT_VARIABLE library
                  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  configure_file(${library} ${SEXTANT_RUNTIME} COPYONLY)
endblock()

function(sextant_carries_runtime folder)
  # CMake would otherwise reserve room for the path with empty entries, which stand for the working directory.
  set_target_properties(${ARGN} PROPERTIES INSTALL_RPATH $ORIGIN/${folder} BUILD_WITH_INSTALL_RPATH ON)
endfunction()
