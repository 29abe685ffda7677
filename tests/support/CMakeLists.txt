# For tests and benchmarks only; nothing that ships links it.
sextant_library(sextant_test_folders SOURCES folders.cc)
target_compile_definitions(sextant_test_folders PRIVATE SEXTANT_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
                           SEXTANT_BUILD_DIR="${PROJECT_BINARY_DIR}" SEXTANT_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
# sextant_testing: chains of records, and a store and a disk in memory.
sextant_library(sextant_testing
                SOURCES journal_disk.cc memory_store.cc record_chain.cc
                DEPS sextant_base sextant_store_core Threads::Threads)
sextant_library(sextant_fault_injection_env SOURCES fault_injection_env.cc DEPS sextant_store_rocksdb)
# sextant_sql_testing: a volume in memory, digests of databases, and a client of MySQL's protocol.
sextant_library(sextant_sql_testing
                SOURCES mysql_client.cc binlog/database_digest.cc sql/memory_volume.cc sql/recording_vfs.cc
                DEPS sextant_base sextant_binlog_node sextant_protocols sextant_sql OpenSSL::SSL OpenSSL::Crypto)
add_subdirectory(embedded)

sextant_test(support_test WHOLE SOURCES memory_store_test.cc record_chain_test.cc
             DEPS sextant_testing)
