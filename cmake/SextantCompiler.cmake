# The presets' toolchain file. It selects Clang 19, with which Sextant is tested. Where that is missing, CMake takes
# the compilers that CC and CXX name, or the system's.
if(NOT CMAKE_C_COMPILER AND NOT CMAKE_CXX_COMPILER)
  find_program(sextant_clang clang-19 NO_CACHE NO_CMAKE_SYSTEM_PATH)
  find_program(sextant_clangxx clang++-19 NO_CACHE NO_CMAKE_SYSTEM_PATH)
  if(sextant_clang AND sextant_clangxx)
    set(CMAKE_C_COMPILER ${sextant_clang} CACHE FILEPATH "The C compiler")
    set(CMAKE_CXX_COMPILER ${sextant_clangxx} CACHE FILEPATH "The C++ compiler")
  endif()
endif()
