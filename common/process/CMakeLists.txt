# sextant_process: child processes, and commands of the system's shell.
sextant_library(sextant_process SOURCES process.cc system_command.cc DEPS sextant_base sextant_file sextant_run absl::time)
sextant_test(process_test WHOLE SOURCES lazy_library_test.cc process_test.cc DEPS sextant_process sextant_testing)
