# sextant_archiver: keeps a volume's continuous archive, in its writer.
sextant_library(sextant_archiver
                SOURCES archive_session.cc archiver.cc log_shipper.cc verify_snapshot.cc restore_check.cc
                        setting_keeper.cc starting_point.cc take_snapshot.cc target_watch.cc prune.cc
                        foreign_page_check.cc
                DEPS sextant_backup sextant_volume sextant_sqlite_pages sextant_rpc)
sextant_test(archiver_test WHOLE SOURCES archive_health_test.cc archiver_test.cc sparse_archive_test.cc
             DEPS sextant_archiver sextant_embedded sextant_sql sextant_testing)
