# Generated code in a library of its own: it is compiled once. All services are one unit, for most of what they read
# are the same headers.
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
set(PROTO_OUT ${CMAKE_CURRENT_BINARY_DIR}/gen)
file(MAKE_DIRECTORY ${PROTO_OUT})
set(PROTO_SOURCES ${CMAKE_CURRENT_BINARY_DIR}/services.cc)
set(services "")
set(names sql volume compute log storage)
if(NOT SEXTANT_CLIENT_ONLY)
  list(APPEND names redo binlog)
endif()
foreach(name IN LISTS names)
  set(proto ${CMAKE_CURRENT_SOURCE_DIR}/sextant/v1/${name}.proto)
  set(base ${PROTO_OUT}/sextant/v1/${name})
  add_custom_command(
    OUTPUT ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.cc ${base}.grpc.pb.h
    COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${PROTO_OUT} --grpc_out=${PROTO_OUT}
            --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${proto}
    DEPENDS ${proto}
    COMMENT "protoc ${name}.proto")
  list(APPEND PROTO_SOURCES ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.h)
  string(APPEND services "#include \"sextant/v1/${name}.grpc.pb.cc\"\n")
endforeach()
file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/services.cc CONTENT "${services}" @ONLY)

# sextant_proto_headers: for what needs them before the library is there.
add_custom_target(sextant_protoc DEPENDS ${PROTO_SOURCES})
add_library(sextant_proto_headers INTERFACE)
add_dependencies(sextant_proto_headers sextant_protoc)
target_include_directories(sextant_proto_headers SYSTEM INTERFACE ${PROTO_OUT})
target_link_libraries(sextant_proto_headers INTERFACE sextant_options gRPC::grpc++ protobuf::libprotobuf)

add_library(sextant_proto STATIC ${PROTO_SOURCES})
target_link_libraries(sextant_proto PUBLIC sextant_proto_headers)
sextant_reads_headers(sextant_proto rpc)
if(absl_VERSION VERSION_GREATER_EQUAL 20240116) # The services destroy mutexes, for which Abseil may lack a function.
  block()
    include(CheckCXXSourceCompiles)
    set(CMAKE_REQUIRED_LIBRARIES absl::synchronization)
    check_cxx_source_compiles("#include <absl/synchronization/mutex.h>\nint main() { absl::Mutex mutex; }"
                              SEXTANT_ABSEIL_DESTROYS_MUTEXES)
  endblock()
  if(NOT SEXTANT_ABSEIL_DESTROYS_MUTEXES)
    target_sources(sextant_proto PRIVATE mutex_destructor.cc)
  endif()
endif()

# sextant_fleet_proto: apart from the others, for only the `sextant` command uses it.
if(NOT SEXTANT_CLIENT_ONLY)
  set(proto ${CMAKE_CURRENT_SOURCE_DIR}/sextant/v1/fleet.proto)
  set(base ${PROTO_OUT}/sextant/v1/fleet)
  add_custom_command(
    OUTPUT ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.cc ${base}.grpc.pb.h
    COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${PROTO_OUT} --grpc_out=${PROTO_OUT}
            --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${proto}
    DEPENDS ${proto}
    COMMENT "protoc fleet.proto")
  file(CONFIGURE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/fleet.cc CONTENT
       "#include \"sextant/v1/fleet.pb.cc\"\n#include \"sextant/v1/fleet.grpc.pb.cc\"\n" @ONLY)
  add_library(sextant_fleet_proto STATIC ${CMAKE_CURRENT_BINARY_DIR}/fleet.cc ${base}.pb.h ${base}.grpc.pb.h)
  target_link_libraries(sextant_fleet_proto PUBLIC sextant_proto_headers)
  sextant_reads_headers(sextant_fleet_proto rpc)
endif()
