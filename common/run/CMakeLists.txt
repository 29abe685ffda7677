# sextant_run: clock, threads, waits and timers of a process, real or simulated.
sextant_library(sextant_run SOURCES idle.cc periodic_task.cc thread.cc timer_queue.cc watchdog.cc worker_pool.cc
                DEPS sextant_base absl::time Threads::Threads)
