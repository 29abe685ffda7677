# The toolchain file of the sanitizers and of the fuzzers, which need libFuzzer. Clang takes the standard library of
# `g++`, as every other build does.
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_CXX_COMPILER clang++-22)
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE sextant_libgcc COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET sextant_libgcc PARENT_PATH sextant_gcc)
set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${sextant_gcc})
