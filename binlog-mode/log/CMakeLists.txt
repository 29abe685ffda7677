# sextant_binlog_log: GTIDs, events and transactions of the binlog, pure.
sextant_core_library(sextant_binlog_log SOURCES describe.cc event.cc gtid.cc transaction.cc
                     DEPS sextant_base absl::statusor absl::str_format absl::time)
sextant_test(binlog_log_test WHOLE SOURCES gtid_test.cc transaction_test.cc DEPS sextant_binlog_log sextant_testing)
