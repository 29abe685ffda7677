# Everything Sextant links, from the system's packages (deploy/install-deps.sh) or from CMAKE_PREFIX_PATH.
# The client library's come first; its package asks for them, too (sextant-config.cmake).
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
# Every target reads this Abseil, also the precompiled headers, which link nothing and would take the system's.
target_include_directories(sextant_options SYSTEM INTERFACE $<TARGET_PROPERTY:absl::base,INTERFACE_INCLUDE_DIRECTORIES>)
find_package(OpenSSL REQUIRED)
include(sextant-re2)
find_package(gRPC CONFIG REQUIRED)
# gRPC loads the Protobuf that it was built with, and that package clashes with CMake's module.
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf REQUIRED)
endif()
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

# What common/rpc/logging.cc needs to receive gRPC's log lines.
if(gRPC_VERSION VERSION_GREATER_EQUAL 1.65)
  set(SEXTANT_GRPC_LOG absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()
find_package(httplib CONFIG QUIET) # It comes before RocksDB, whose module for zstd would hide the package of zstd.
find_package(RocksDB CONFIG REQUIRED)
find_package(spdlog CONFIG REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
find_package(yaml-cpp REQUIRED)
# CMAKE_PREFIX_PATH selects another one than the system's; installed programs then load that, too.
find_package(SQLite3 3.40 REQUIRED)
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)
include(CheckLibraryExists)
check_library_exists(SQLite3::SQLite3 sqlite3_preupdate_hook "" SEXTANT_SQLITE_HAS_PREUPDATE_HOOK)
if(NOT SEXTANT_SQLITE_HAS_PREUPDATE_HOOK)
  unset(SEXTANT_SQLITE_HAS_PREUPDATE_HOOK CACHE)
  message(FATAL_ERROR "${SQLite3_LIBRARY} was built without SQLITE_ENABLE_PREUPDATE_HOOK, which binlog mode needs. "
                      "Use the SQLite of Debian or conda-forge, or build it with that option.")
endif()
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED) # used as a header alone
find_path(CLI11_INCLUDE_DIR CLI/CLI.hpp REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
# HTTP, as a client and for /metrics.
add_library(sextant_http_client INTERFACE)
if(httplib_FOUND)
  target_link_libraries(sextant_http_client INTERFACE httplib::httplib)
else()
  find_path(HTTPLIB_INCLUDE_DIR httplib.h REQUIRED)
  target_include_directories(sextant_http_client SYSTEM INTERFACE ${HTTPLIB_INCLUDE_DIR})
  # Only a library beside the header fits it. Without one, the header has all the code.
  cmake_path(GET HTTPLIB_INCLUDE_DIR PARENT_PATH httplib_prefix)
  find_library(HTTPLIB_LIBRARY cpp-httplib PATHS ${httplib_prefix} PATH_SUFFIXES lib/${CMAKE_LIBRARY_ARCHITECTURE} lib
               NO_DEFAULT_PATH)
  if(HTTPLIB_LIBRARY) # The classes differ by how the library was built, and these are Debian's options.
    target_link_libraries(sextant_http_client INTERFACE ${HTTPLIB_LIBRARY})
    target_compile_definitions(sextant_http_client INTERFACE CPPHTTPLIB_ZLIB_SUPPORT CPPHTTPLIB_BROTLI_SUPPORT)
  endif()
endif()
target_link_libraries(sextant_http_client INTERFACE OpenSSL::SSL OpenSSL::Crypto)
target_compile_definitions(sextant_http_client INTERFACE CPPHTTPLIB_OPENSSL_SUPPORT)
# MariaDB's client library, by which fault runs and benchmarks speak MySQL's protocol.
find_path(MARIADB_INCLUDE_DIR mariadb/mysql.h REQUIRED)
find_library(MARIADB_LIBRARY mariadb REQUIRED)
add_library(sextant_mariadb INTERFACE)
target_include_directories(sextant_mariadb SYSTEM INTERFACE ${MARIADB_INCLUDE_DIR})
target_link_libraries(sextant_mariadb INTERFACE ${MARIADB_LIBRARY})
# Tells systemd when a server serves.
find_library(SYSTEMD_LIBRARY systemd REQUIRED)
add_library(sextant_systemd INTERFACE)
target_link_libraries(sextant_systemd INTERFACE ${SYSTEMD_LIBRARY})
if(SEXTANT_BUILD_TESTS)
  find_package(GTest CONFIG REQUIRED)
  include(GoogleTest)
  find_package(Python3 COMPONENTS Interpreter REQUIRED)
  # Itself, not a script that looks for it (pyenv), which takes longer than most of what we run.
  execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable)"
                  OUTPUT_VARIABLE Python3_EXECUTABLE OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
endif()
if(SEXTANT_BUILD_BENCH)
  find_package(benchmark CONFIG REQUIRED)
endif()

# What the servers allocate with (docs/design/rationale.md); sanitizers bring their own.
add_library(sextant_allocator INTERFACE)
if(NOT SEXTANT_SANITIZER)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  target_link_libraries(sextant_allocator INTERFACE ${JEMALLOC_LIBRARY})
endif()
