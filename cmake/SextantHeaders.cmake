# Precompiled headers. Reading those of the standard library, Abseil, gRPC and GoogleTest takes longer than compiling
# most of our sources.
#
#   sextant_reads_headers(target kind)   compiles `target` with the headers of one kind: core, shell, rpc, test, rpc_test,
#                                        optimised_test
#
# A kind that does not fit costs time, and nothing else. Sources still include what they use: clang-tidy and the
# client library in other projects are compiled without these headers.
include(CMakeDependentOption)
cmake_dependent_option(SEXTANT_PRECOMPILED_HEADERS "Read the headers of other libraries once" ON
                       "PROJECT_IS_TOP_LEVEL;NOT SEXTANT_CLIENT_ONLY;NOT SEXTANT_SANITIZER STREQUAL fuzz" OFF)

function(sextant_reads_headers target kind)
  if(NOT SEXTANT_PRECOMPILED_HEADERS)
    return()
  endif()
  set(headers sextant_${kind}_headers)
  target_precompile_headers(${target} REUSE_FROM ${headers})
  # Compilers take them only with the macros and options that they were compiled with.
  target_compile_definitions(${target} PRIVATE $<TARGET_PROPERTY:${headers},COMPILE_DEFINITIONS>)
  target_compile_options(${target} PRIVATE $<TARGET_PROPERTY:${headers},COMPILE_OPTIONS>)
endfunction()

if(NOT SEXTANT_PRECOMPILED_HEADERS)
  return()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # Each run of GCC's garbage collector walks all that was precompiled, so none runs before a unit has taken 1 GiB.
  add_compile_options(--param=ggc-min-heapsize=1048576)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  # CMake would name the header too, by a path that ccache does not make relative to the checkout.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -Xclang -include-pch -Xclang <PCH_FILE>)
endif()

function(sextant_precompile kind)
  cmake_parse_arguments(ARG "" "" "HEADERS;DEPS;OPTIONS" ${ARGN})
  set(target sextant_${kind}_headers)
  set(empty ${PROJECT_BINARY_DIR}/headers.cc)
  file(CONFIGURE OUTPUT ${empty} CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${empty})
  list(TRANSFORM ARG_HEADERS REPLACE ".+" "<\\0>")
  target_precompile_headers(${target} PRIVATE ${ARG_HEADERS})
  target_compile_options(${target} PRIVATE ${ARG_OPTIONS})
  target_link_libraries(${target} PRIVATE sextant_options ${ARG_DEPS})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
    # Clang's file names this checkout's folder, so it is not cached, and ccache reads the ".sum" in its place. What
    # it is made of is among the dependencies of every unit that uses it.
    set_property(TARGET ${target} PROPERTY CXX_COMPILER_LAUNCHER "")
    file(CONFIGURE OUTPUT CMakeFiles/${target}.dir/cmake_pch.hxx.pch.sum CONTENT "${ARG_HEADERS}")
  endif()
endfunction()

block()
  # Nothing that the core may not include (tests/lint/check.py).
  set(core algorithm array deque functional map memory optional set span string string_view utility variant vector
           absl/container/btree_map.h absl/container/inlined_vector.h absl/status/statusor.h absl/strings/str_cat.h
           absl/strings/str_format.h absl/strings/str_join.h absl/time/time.h)
  set(beyond_core atomic condition_variable filesystem fstream future mutex random thread absl/time/clock.h
                  absl/container/flat_hash_map.h nlohmann/json.hpp)
  set(shell ${core} ${beyond_core} common/rpc/precompiled_logging.h)
  set(rpc ${shell} grpcpp/grpcpp.h sextant/v1/compute.grpc.pb.h sextant/v1/redo.grpc.pb.h
          sextant/v1/sql.grpc.pb.h sextant/v1/storage.grpc.pb.h sextant/v1/volume.grpc.pb.h)
  set(gtest gmock/gmock.h gtest/gtest.h)

  sextant_precompile(core HEADERS ${core})
  # Whatever links gRPC is compiled with -pthread, which defines a macro.
  sextant_precompile(shell HEADERS ${shell} DEPS spdlog::spdlog OPTIONS -pthread)
  sextant_precompile(rpc HEADERS ${rpc} DEPS sextant_proto_headers spdlog::spdlog)
  if(SEXTANT_BUILD_TESTS)
    sextant_precompile(test HEADERS ${core} ${beyond_core} ${gtest} DEPS GTest::gmock OPTIONS -O0 -pthread)
    sextant_precompile(optimised_test HEADERS ${core} ${beyond_core} ${gtest} DEPS GTest::gmock OPTIONS -O1 -pthread)
    sextant_precompile(rpc_test HEADERS ${rpc} ${gtest} DEPS GTest::gmock sextant_proto_headers spdlog::spdlog
                       OPTIONS -O0)
  endif()
endblock()
