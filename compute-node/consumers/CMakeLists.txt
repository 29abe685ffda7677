# sextant_consumer_positions: how far the log is kept for consumers.
sextant_core_library(sextant_consumer_positions SOURCES consumer_positions.cc DEPS sextant_base)
sextant_test(consumer_positions_test WHOLE SOURCES consumer_positions_test.cc DEPS sextant_consumer_positions)
