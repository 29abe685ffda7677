# How targets are declared, and the rule that keeps the core pure.
#
#   sextant_core_library(name [PROTOBUF] SOURCES ... [ALONE ...] DEPS ...)
#                                                                 pure: no I/O, threads, clocks, gRPC, RocksDB, SQLite
#   sextant_library(name [RPC] SOURCES ... [ALONE ...] DEPS ...)  a shell: may link anything
#   sextant_binary(name [RPC] SOURCES ... DEPS ...)               an executable in build/bin
#
# Sources are compiled in units (SextantUnits.cmake), but for those listed as ALONE. RPC says that they read the
# headers of gRPC or of our messages, which then come precompiled (SextantHeaders.cmake).
#
# A core library may link only other core libraries and the few Abseil targets listed here; anything
# else stops the configure step with a message that names the offending arrow. PROTOBUF also allows our messages,
# as values. tests/lint/check.py reads these calls and checks the includes, so a call must spell out its sources.

include(SextantSystem)
include(SextantTests)
include(SextantUnits)

add_library(sextant_options INTERFACE)
target_include_directories(sextant_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(sextant_options INTERFACE -Wall -Wextra -Wno-unused-parameter -Wno-missing-field-initializers)
# Only these stop a user's build, because a newer compiler may warn of more. CI fails for any warning (.ci/run).
target_compile_options(sextant_options INTERFACE -Werror=return-type -Werror=switch -Werror=unused-result)
# GCC takes the sources in a unit for headers, in which a type of an anonymous namespace would be suspect.
target_compile_options(sextant_options INTERFACE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-Wno-subobject-linkage>)
target_compile_options(sextant_options INTERFACE -Wno-cpp) # Debian's Abseil includes the withdrawn <ciso646>.
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 18)
  # Debian's libraries have the names of templates that GCC 12 makes.
  target_compile_options(sextant_options INTERFACE -fclang-abi-compat=17)
endif()
# The same objects serve the programs and the SQLite extension. Each keeps only the functions of a unit that it calls.
target_compile_options(sextant_options INTERFACE -fPIC -fno-semantic-interposition -ffunction-sections)
target_link_options(sextant_options INTERFACE LINKER:--gc-sections)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  target_compile_options(sextant_options INTERFACE -msse4.2)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64")
  target_compile_options(sextant_options INTERFACE -march=armv8-a+crc)
endif()
if(SEXTANT_SANITIZER STREQUAL "address")
  target_compile_options(sextant_options INTERFACE -fsanitize=address,undefined -fno-omit-frame-pointer)
  target_link_options(sextant_options INTERFACE -fsanitize=address,undefined)
  target_compile_definitions(sextant_options INTERFACE GRPC_ASAN_SUPPRESSED)
elseif(SEXTANT_SANITIZER STREQUAL "fuzz") # tests/fuzz: clang only; libFuzzer's main is linked there
  set(SEXTANT_FUZZ_FLAGS -fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all)
  target_compile_options(sextant_options INTERFACE ${SEXTANT_FUZZ_FLAGS} -fno-omit-frame-pointer)
  target_link_options(sextant_options INTERFACE ${SEXTANT_FUZZ_FLAGS})
  target_compile_definitions(sextant_options INTERFACE GRPC_ASAN_SUPPRESSED)
elseif(SEXTANT_SANITIZER STREQUAL "thread")
  target_compile_options(sextant_options INTERFACE -fsanitize=thread -fno-omit-frame-pointer)
  target_link_options(sextant_options INTERFACE -fsanitize=thread)
  target_compile_definitions(sextant_options INTERFACE GRPC_TSAN_SUPPRESSED)
endif()
if(SEXTANT_SANITIZER)
  # The system's libraries keep their own copies of inline functions, or their work would be seen only in part.
  target_compile_options(sextant_options INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-fvisibility-inlines-hidden>)
endif()

if(PROJECT_IS_TOP_LEVEL)
  add_link_options(LINKER:--as-needed) # as Debian's GCC does by itself: every library lengthens a program's start
endif()
find_program(SEXTANT_MOLD mold)
if(SEXTANT_MOLD AND NOT SEXTANT_SANITIZER STREQUAL "fuzz")
  add_link_options(-fuse-ld=mold)
endif()
find_program(SEXTANT_CCACHE ccache)
if(SEXTANT_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(launcher env CCACHE_DEPEND=1) # what is not cached yet is read once, not twice
  list(APPEND launcher CCACHE_SLOPPINESS=pch_defines,time_macros) # or nothing with precompiled headers is cached
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    list(APPEND launcher CCACHE_PCH_EXTSUM=1) # SextantHeaders.cmake
  elseif(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # ccache does not recognise GCC by the name c++, and would then precompile the headers again in each checkout.
    # They differ each time, so no cached object would fit them.
    list(APPEND launcher CCACHE_COMPILERTYPE=gcc)
  endif()
  if(PROJECT_IS_TOP_LEVEL) # objects serve every checkout; debuggers may name another one's folder
    list(APPEND launcher CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1)
  endif()
  set(CMAKE_C_COMPILER_LAUNCHER ${launcher} ${SEXTANT_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${launcher} ${SEXTANT_CCACHE})
endif()

set(SEXTANT_CORE_EXTERNALS
    absl::status absl::statusor absl::strings absl::str_format absl::span absl::time absl::btree
    absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::optional)

function(sextant_core_library name)
  cmake_parse_arguments(ARG "PROTOBUF" "" "SOURCES;ALONE;DEPS" ${ARGN})
  set(allowed ${SEXTANT_CORE_EXTERNALS})
  set(headers core)
  if(ARG_PROTOBUF)
    list(APPEND allowed sextant_proto sextant_fleet_proto)
    set(headers rpc)
  endif()
  foreach(dep IN LISTS ARG_DEPS)
    if(dep IN_LIST allowed)
      continue()
    endif()
    get_property(is_core TARGET ${dep} PROPERTY SEXTANT_CORE)
    if(NOT is_core)
      message(FATAL_ERROR "core library ${name} may not link ${dep}: only core libraries and Abseil's "
                          "value types are allowed (docs/design/architecture.md, 'State machines and drivers')")
    endif()
  endforeach()
  if(ARG_SOURCES OR ARG_ALONE)
    sextant_units(units ${name} ${ARG_SOURCES})
    add_library(${name} STATIC ${units} ${ARG_ALONE})
    target_link_libraries(${name} PUBLIC sextant_options ${ARG_DEPS})
    sextant_reads_headers(${name} ${headers})
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE sextant_options ${ARG_DEPS})
  endif()
  set_property(TARGET ${name} PROPERTY SEXTANT_CORE TRUE)
endfunction()

function(sextant_library name)
  cmake_parse_arguments(ARG "RPC" "" "SOURCES;ALONE;DEPS" ${ARGN})
  sextant_units(units ${name} ${ARG_SOURCES})
  add_library(${name} STATIC ${units} ${ARG_ALONE})
  target_link_libraries(${name} PUBLIC sextant_options ${ARG_DEPS})
  if(ARG_RPC)
    sextant_reads_headers(${name} rpc)
  else()
    sextant_reads_headers(${name} shell)
  endif()
endfunction()

function(sextant_binary name)
  cmake_parse_arguments(ARG "RPC" "" "SOURCES;DEPS" ${ARGN})
  sextant_units(units ${name} ${ARG_SOURCES})
  add_executable(${name} ${units})
  target_link_libraries(${name} PRIVATE sextant_options ${ARG_DEPS})
  if(ARG_RPC)
    sextant_reads_headers(${name} rpc)
  else()
    sextant_reads_headers(${name} shell)
  endif()
endfunction()
