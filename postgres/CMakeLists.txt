# sextant_postgres_core: the formats and rules of `sextant postgres`.
sextant_core_library(sextant_postgres_core
                     SOURCES core/admission.cc core/catalog.cc core/restore_target.cc core/settings.cc core/tar_reader.cc
                             core/wal.cc core/wal_decoder.cc
                     DEPS sextant_base absl::str_format absl::time)
sextant_test(postgres_core_test WHOLE SOURCES core/rules_test.cc core/formats_test.cc core/wal_decoder_test.cc
             DEPS sextant_postgres_core sextant_testing)

# sextant_postgres: attach, restore, fetch and promote.
find_package(PkgConfig REQUIRED)
pkg_check_modules(SEXTANT_LIBPQ REQUIRED IMPORTED_TARGET libpq)  # libpq-dev
find_library(ZSTD_LIBRARY zstd REQUIRED)  # libzstd-dev
sextant_library(sextant_postgres
                SOURCES attach.cc base_backup.cc configuration.cc connection.cc continuity.cc data_folder.cc fetch.cc
                        keeper.cc periods.cc promote.cc recovery_wal.cc restore.cc store.cc stored_wal.cc wal_stream.cc
                DEPS sextant_client sextant_io sextant_postgres_core PkgConfig::SEXTANT_LIBPQ ${ZSTD_LIBRARY})
