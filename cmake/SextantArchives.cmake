# Links the large C++ libraries into a program, so that it starts sooner (docs/design/rationale.md).
#
#   sextant_archives   one of a program's DEPS; it is empty where the libraries come without archives
#
# The shared libraries stay on the linker's command line. The archives precede them, so mold finds no need for them.
include(CheckCXXSourceCompiles)
include(CMakeDependentOption)
cmake_dependent_option(SEXTANT_LINK_ARCHIVES "Link gRPC, Protobuf, Abseil and RocksDB into the programs" ON
                       "SEXTANT_MOLD;NOT SEXTANT_SANITIZER;NOT SEXTANT_CLIENT_ONLY" OFF)
add_library(sextant_archives INTERFACE)

block()
  get_target_property(folder gRPC::grpc LOCATION)
  cmake_path(GET folder PARENT_PATH folder)
  set(archives grpc++_reflection grpc++ grpc gpr upb address_sorting re2 protobuf rocksdb)
  list(TRANSFORM archives REPLACE ".+" "${folder}/lib\\0.a")
  file(GLOB abseil ${folder}/libabsl_*.a)
  # These stay shared, so that they get the system's security updates.
  set(shared ssl crypto cares z zstd lz4 bz2 snappy)

  if(SEXTANT_LINK_ARCHIVES)
    set(CMAKE_REQUIRED_LINK_OPTIONS -fuse-ld=mold)
    set(CMAKE_REQUIRED_LIBRARIES ${archives} ${abseil} ${shared})
    check_cxx_source_compiles("extern \"C\" void grpc_init(), rocksdb_open(); int main() { grpc_init(); rocksdb_open(); }"
                              SEXTANT_HAS_ARCHIVES)
  endif()
  if(NOT SEXTANT_LINK_ARCHIVES OR NOT SEXTANT_HAS_ARCHIVES)
    return()
  endif()

  # common/rpc/steady_waits.cc replaces functions of Abseil by weak definitions. Those win only if they come first, and
  # if Abseil's are weak too.
  set(time ${folder}/libabsl_time.a)
  set(weak_time ${PROJECT_BINARY_DIR}/libabsl_time.a)
  add_custom_command(OUTPUT ${weak_time} DEPENDS ${time} ${SEXTANT_SYSTEM_STAMP} VERBATIM
                     COMMAND ${CMAKE_OBJCOPY} --wildcard --weaken-symbol=_ZN4absl*3NowEv ${time} ${weak_time})
  add_custom_target(sextant_weak_time DEPENDS ${weak_time})
  add_dependencies(sextant_archives sextant_weak_time sextant_connect)
  list(REMOVE_ITEM abseil ${time})
  target_link_options(sextant_archives INTERFACE $<TARGET_OBJECTS:sextant_connect> ${archives} ${weak_time} ${abseil})
  target_link_libraries(sextant_archives INTERFACE ${shared})
endblock()
