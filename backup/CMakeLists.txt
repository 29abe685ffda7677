add_subdirectory(archive)

find_package(CURL REQUIRED)     # libcurl4-openssl-dev
find_package(OpenSSL REQUIRED)  # libssl-dev
find_library(ZSTD_LIBRARY zstd REQUIRED)  # libzstd-dev
# sextant_foreign_page_finder: also for a VACUUM, which must not overwrite such pages.
sextant_library(sextant_foreign_page_finder SOURCES files/foreign_page_finder.cc
                DEPS sextant_moments sextant_sqlite_pages)
# sextant_backup: databases as files, their backups, and restores from the continuous archive.
sextant_library(sextant_backup
                SOURCES files/database_scan.cc files/foreign_pages.cc files/page_loader.cc files/plain_collations.cc
                        files/plain_defaults.cc files/raw_volume.cc files/sparse_file.cc files/sparse_import.cc
                        files/sqlite_check.cc files/sqlite_file.cc files/volume_export.cc files/volume_import.cc
                        files/write_setting.cc full/backup.cc full/manifest.cc restore/archived_changes.cc
                        restore/inventory.cc restore/replay.cc restore/restored_file.cc restore/rival_log.cc
                        shards/archived_shards.cc shards/count_reader.cc shards/merge.cc shards/volume_access.cc
                        shards/volume_copy.cc store/archive.cc store/folder_target.cc store/patient_target.cc
                        store/pinned_target.cc store/s3_access.cc store/s3_client.cc store/s3_target.cc
                        store/scratch_file.cc store/sealer.cc store/target.cc
                DEPS sextant_base sextant_change_stream sextant_changes sextant_client sextant_foreign_page_finder
                     sextant_io sextant_moments sextant_program sextant_sqlite_additions sextant_sqlite_pages
                     absl::flat_hash_map absl::str_format CURL::libcurl OpenSSL::Crypto SQLite3::SQLite3
                     ${ZSTD_LIBRARY})
sextant_test(backup_test RPC WHOLE
             SOURCES full/backup_test.cc full/manifest_test.cc files/sqlite_file_test.cc
                     files/foreign_pages_test.cc files/sparse_copy_test.cc files/volume_files_test.cc store/s3_target_test.cc store/target_test.cc
             DEPS sextant_backup sextant_compute_service sextant_embedded sextant_http_client sextant_testing)
