# find_package(Sextant), or find_package(sextant): the client library as sextant::client.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(absl)
find_dependency(OpenSSL)
find_dependency(Protobuf)
include(${CMAKE_CURRENT_LIST_DIR}/sextant-re2.cmake)
find_dependency(gRPC CONFIG)
include(${CMAKE_CURRENT_LIST_DIR}/sextant-targets.cmake)
