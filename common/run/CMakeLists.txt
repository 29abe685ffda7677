# sextant_run: clock, threads, waits and timers of a process, real or simulated.
sextant_library(sextant_run SOURCES idle.cc periodic_task.cc process_limits.cc thread.cc timer_queue.cc watchdog.cc worker_pool.cc
                DEPS sextant_base absl::strings absl::time Threads::Threads)
if(NOT SEXTANT_CLIENT_ONLY)
  # sextant_stuck_detector: the decisions of a watchdog.
  sextant_core_library(sextant_stuck_detector SOURCES stuck_detector.cc DEPS absl::time)
  sextant_test(stuck_detector_test WHOLE SOURCES stuck_detector_test.cc DEPS sextant_stuck_detector)
  sextant_test(process_limits_test WHOLE SOURCES process_limits_test.cc DEPS sextant_run sextant_testing)
endif()
