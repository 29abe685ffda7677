# sextant_etcd_proto: generated code in a library of its own.
set(etcd ${PROJECT_BINARY_DIR}/client/routes/etcd)
add_custom_command(
  OUTPUT ${etcd}.pb.cc ${etcd}.pb.h ${etcd}.grpc.pb.cc ${etcd}.grpc.pb.h
  COMMAND ${PROTOC} -I ${PROJECT_SOURCE_DIR} --cpp_out=${PROJECT_BINARY_DIR} --grpc_out=${PROJECT_BINARY_DIR}
          --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${CMAKE_CURRENT_SOURCE_DIR}/etcd.proto
  DEPENDS etcd.proto
  COMMENT "protoc etcd.proto")
file(CONFIGURE OUTPUT ${etcd}.cc CONTENT
     "#include \"client/routes/etcd.pb.cc\"\n#include \"client/routes/etcd.grpc.pb.cc\"\n" @ONLY)
add_library(sextant_etcd_proto STATIC ${etcd}.cc ${etcd}.pb.h ${etcd}.grpc.pb.h)
target_include_directories(sextant_etcd_proto SYSTEM PUBLIC ${PROJECT_BINARY_DIR})
target_link_libraries(sextant_etcd_proto PUBLIC sextant_options gRPC::grpc++ protobuf::libprotobuf)
sextant_reads_headers(sextant_etcd_proto rpc)

# sextant_edge_routes: routes in an etcd, as the command writes them.
sextant_library(sextant_edge_routes RPC SOURCES etcd_client.cc etcd_options.cc route_record.cc
                DEPS sextant_etcd_proto sextant_rpc sextant_program)
