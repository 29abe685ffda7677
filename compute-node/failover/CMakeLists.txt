# sextant_failover: when a reader takes the place of the writer, and when a writer steps down.
sextant_core_library(sextant_failover SOURCES failover.cc step_down.cc storage_view.cc
                     DEPS sextant_base
                          absl::status absl::statusor absl::strings absl::time)
sextant_test(failover_test WHOLE SOURCES failover_test.cc step_down_test.cc DEPS sextant_failover)
