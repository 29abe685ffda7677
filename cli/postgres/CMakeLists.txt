# sextant_postgres_core: the formats and rules of `sextant postgres`.
sextant_core_library(sextant_postgres_core
                     SOURCES core/admission.cc core/catalog.cc core/settings.cc core/tar_reader.cc core/wal.cc
                     DEPS sextant_base absl::str_format absl::time)
sextant_test(postgres_core_test WHOLE SOURCES core/rules_test.cc core/formats_test.cc
             DEPS sextant_postgres_core sextant_testing)

# sextant_postgres: attach and restore.
find_package(PkgConfig REQUIRED)
pkg_check_modules(SEXTANT_LIBPQ REQUIRED IMPORTED_TARGET libpq)  # libpq-dev
find_library(ZSTD_LIBRARY zstd REQUIRED)  # libzstd-dev
sextant_library(sextant_postgres
                SOURCES attach.cc base_backup.cc connection.cc data_folder.cc keeper.cc restore.cc store.cc wal_stream.cc
                DEPS sextant_client sextant_file sextant_postgres_core sextant_run PkgConfig::SEXTANT_LIBPQ ${ZSTD_LIBRARY})
