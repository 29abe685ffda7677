# For tests and benchmarks only; nothing that ships links it.
sextant_library(sextant_test_folders SOURCES folders.cc)
target_compile_definitions(sextant_test_folders PRIVATE SEXTANT_SOURCE_DIR="${PROJECT_SOURCE_DIR}"
                           SEXTANT_BUILD_DIR="${PROJECT_BINARY_DIR}" SEXTANT_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
sextant_library(sextant_testing SOURCES record_chain.cc DEPS sextant_base)
sextant_library(sextant_store_memory SOURCES memory_store.cc DEPS sextant_store_codec Threads::Threads)
sextant_library(sextant_journal_disk SOURCES journal_disk.cc DEPS sextant_journal_core)
sextant_library(sextant_fault_injection_env SOURCES fault_injection_env.cc DEPS sextant_store_rocksdb)
sextant_library(sextant_sql_testing SOURCES sql/memory_volume.cc sql/recording_vfs.cc DEPS sextant_sql sextant_base)
sextant_library(sextant_binlog_testing SOURCES binlog/database_digest.cc DEPS sextant_binlog_engine)
sextant_library(sextant_mysql_client SOURCES mysql_client.cc
                DEPS sextant_protocols sextant_base OpenSSL::SSL OpenSSL::Crypto)
add_subdirectory(embedded)

sextant_test(support_test WHOLE SOURCES memory_store_test.cc record_chain_test.cc
             DEPS sextant_store_memory sextant_testing)
