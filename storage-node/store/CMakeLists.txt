add_subdirectory(journal)
sextant_library(sextant_store_rocksdb SOURCES rocksdb_store.cc rocksdb_pages.cc rocksdb_page_run.cc rocksdb_open.cc rocksdb_errors.cc rocksdb_options.cc
                rocksdb_cursor.cc rocksdb_families.cc rocksdb_file_checks.cc rocksdb_manifest.cc rocksdb_salvage.cc repair_mark.cc witness_files.cc table_dropper.cc
                data_directory.cc disk_room.cc free_space.cc log_tables.cc parallel_reads.cc quota_env.cc quota_sharers.cc replaced_versions.cc space_reclaimer.cc table_removal.cc table_samples.cc
                DEPS sextant_io sextant_journal sextant_program sextant_store_core absl::cleanup RocksDB::rocksdb-shared
                     spdlog::spdlog Threads::Threads)

sextant_test(store_test WHOLE SOURCES position_set_test.cc store_contract_test.cc witness_files_test.cc witness_test.cc
             DEPS sextant_testing sextant_store_rocksdb)
sextant_test(rocksdb_store_test SOURCES rocksdb_store_test.cc rocksdb_damage_test.cc rocksdb_room_test.cc rocksdb_tables_test.cc
             log_tables_test.cc quota_sharers_test.cc rocksdb_file_checks_test.cc rocksdb_journal_test.cc rocksdb_page_run_test.cc rocksdb_versions_test.cc space_reclaimer_test.cc table_removal_test.cc
             DEPS sextant_fault_injection_env sextant_fault_tools sextant_segment sextant_store_rocksdb)
