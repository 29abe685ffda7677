# sextant_backup: databases as files, their backups, and what the continuous archive holds.
add_subdirectory(moments)

find_package(CURL REQUIRED)     # libcurl4-openssl-dev
find_package(OpenSSL REQUIRED)  # libssl-dev
find_library(ZSTD_LIBRARY zstd REQUIRED)  # libzstd-dev
sextant_library(sextant_backup
                SOURCES archive/backup.cc archive/manifest.cc archive/pieces.cc archive/proof.cc
                        files/database_scan.cc files/sqlite_check.cc files/sqlite_file.cc files/volume_export.cc
                        files/volume_import.cc files/whole_file.cc files/write_setting.cc
                        restore/inventory.cc restore/page_file.cc restore/replay.cc restore/rival_log.cc
                        target/archive.cc target/folder_target.cc target/patient_target.cc target/s3_target.cc
                        target/pinned_target.cc target/sealer.cc target/target.cc
                DEPS sextant_client sextant_moments sextant_newer_functions sextant_page_one sextant_run
                     absl::flat_hash_map absl::str_format CURL::libcurl sextant_json OpenSSL::Crypto
                     SQLite::SQLite3 ${ZSTD_LIBRARY})
add_subdirectory(archiver)
sextant_test(backup_test RPC WHOLE
             SOURCES archive/backup_test.cc archive/manifest_test.cc files/sqlite_file_test.cc
                     files/volume_files_test.cc files/whole_file_test.cc target/s3_target_test.cc target/target_test.cc
             DEPS sextant_backup sextant_compute_service sextant_embedded sextant_http_client sextant_testing)
