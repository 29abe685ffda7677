# sextant_raw: the layout and the limits of raw volumes.
sextant_core_library(sextant_raw SOURCES layout.cc limits.cc DEPS sextant_base)
sextant_test(raw_layout_test WHOLE SOURCES layout_test.cc DEPS sextant_raw sextant_testing)
