# sextant_moments: the machines of the continuous archive.
sextant_core_library(sextant_moments
                     SOURCES admission.cc catalog.cc log_run.cc object_names.cc page_index.cc setting.cc
                             shard_cut.cc shard_mark.cc time_limit.cc timeline.cc maintenance.cc
                     DEPS sextant_base absl::status absl::statusor absl::str_format absl::time)
sextant_test(moments_test WHOLE SOURCES catalog_test.cc codecs_test.cc shard_cut_test.cc time_limit_test.cc timeline_test.cc maintenance_test.cc
             DEPS sextant_moments sextant_testing)
