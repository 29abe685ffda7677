# sextant_records: record logs on the pages of a raw volume.
sextant_core_library(sextant_records SOURCES catalog.cc history.cc log_space.cc producers.cc reclaim.cc record_index.cc
                             record_log.cc retention.cc time_index.cc
                     DEPS sextant_base sextant_raw absl::btree)
sextant_test(records_test WHOLE OPTIMISED SOURCES append_test.cc retention_test.cc space_test.cc terms_test.cc
             DEPS sextant_records sextant_testing)
