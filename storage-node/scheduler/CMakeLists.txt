# sextant_scheduler: how a storage node shares its time between requests and background work.
sextant_core_library(sextant_pace SOURCES pace.cc DEPS sextant_base)
sextant_library(sextant_scheduler SOURCES scheduler.cc DEPS sextant_pace sextant_run spdlog::spdlog)
sextant_test(pace_test WHOLE SOURCES pace_test.cc DEPS sextant_pace)
