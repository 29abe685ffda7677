# Needs the peers' client libraries, which only a comparison asks for.
find_package(PkgConfig REQUIRED)
pkg_check_modules(SEXTANT_PEERS QUIET IMPORTED_TARGET libpq libmariadb)
if(NOT SEXTANT_PEERS_FOUND)
  message(STATUS "bench/load: left out, no libpq (deploy/install-deps.sh --peers)")
  return()
endif()

find_program(PROTOC protoc REQUIRED)
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)
set(base ${PROJECT_BINARY_DIR}/bench/load/etcd)
add_custom_command(
  OUTPUT ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.cc ${base}.grpc.pb.h
  COMMAND ${PROTOC} -I ${PROJECT_SOURCE_DIR} --cpp_out=${PROJECT_BINARY_DIR} --grpc_out=${PROJECT_BINARY_DIR}
          --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN} ${CMAKE_CURRENT_SOURCE_DIR}/etcd.proto
  DEPENDS etcd.proto
  COMMENT "protoc etcd.proto")
add_library(sextant_bench_etcd STATIC ${base}.pb.cc ${base}.grpc.pb.cc ${base}.pb.h ${base}.grpc.pb.h)
target_include_directories(sextant_bench_etcd SYSTEM PUBLIC ${PROJECT_BINARY_DIR})
target_link_libraries(sextant_bench_etcd PUBLIC sextant_options gRPC::grpc++ protobuf::libprotobuf)
sextant_reads_headers(sextant_bench_etcd rpc)

sextant_binary(sextant-bench-load
  SOURCES main.cc closed_loop.cc etcd_target.cc mariadb_target.cc postgres_target.cc
          sextant_target.cc
  DEPS sextant_base sextant_bench_etcd sextant_client absl::strings PkgConfig::SEXTANT_PEERS
       nlohmann_json::nlohmann_json)
