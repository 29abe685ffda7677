# Everything Sextant links, found in the packages of Debian 12 or 13 (deploy/install-deps.sh).
# The client library's come first; its package asks for them, too (sextant-config.cmake).
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Protobuf REQUIRED)
include(sextant-re2)
find_package(gRPC CONFIG REQUIRED)
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

find_package(RocksDB CONFIG REQUIRED)
find_package(spdlog CONFIG REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
find_package(yaml-cpp REQUIRED)
# CMAKE_PREFIX_PATH selects another one than the system's; installed programs then load that, too.
find_package(SQLite3 3.40 REQUIRED)
set(CMAKE_INSTALL_RPATH_USE_LINK_PATH ON)
include(CheckLibraryExists)
check_library_exists(SQLite::SQLite3 sqlite3_preupdate_hook "" SEXTANT_SQLITE_HAS_PREUPDATE_HOOK)
if(NOT SEXTANT_SQLITE_HAS_PREUPDATE_HOOK)
  unset(SEXTANT_SQLITE_HAS_PREUPDATE_HOOK CACHE)
  message(FATAL_ERROR "${SQLite3_LIBRARY} was built without SQLITE_ENABLE_PREUPDATE_HOOK, which binlog mode needs. "
                      "Use the SQLite of Debian or conda-forge, or build it with that option.")
endif()
find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED) # used as a header alone
find_path(CLI11_INCLUDE_DIR CLI/CLI.hpp REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
# HTTP, as a client and for /metrics. The classes of cpp-httplib differ by how its library was built, which
# its package tells pkg-config alone.
add_library(sextant_http_client INTERFACE)
target_link_libraries(sextant_http_client INTERFACE cpp-httplib OpenSSL::SSL OpenSSL::Crypto)
target_compile_definitions(sextant_http_client INTERFACE
  CPPHTTPLIB_OPENSSL_SUPPORT CPPHTTPLIB_ZLIB_SUPPORT CPPHTTPLIB_BROTLI_SUPPORT)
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
