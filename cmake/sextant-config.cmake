# find_package(Sextant), or find_package(sextant): the client library as sextant::client.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(absl)
find_dependency(OpenSSL)
include(${CMAKE_CURRENT_LIST_DIR}/sextant-re2.cmake)
find_dependency(gRPC CONFIG)
if(NOT TARGET protobuf::libprotobuf) # gRPC may have loaded its own, which clashes with CMake's module.
  find_dependency(Protobuf)
endif()
include(${CMAKE_CURRENT_LIST_DIR}/sextant-targets.cmake)
