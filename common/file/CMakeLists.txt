# sextant_file: files and directories, with errors as statuses.
sextant_library(sextant_file SOURCES atomic_file.cc directory_origin.cc file.cc scratch.cc stamped_file.cc DEPS sextant_base)
sextant_test(file_test WHOLE SOURCES atomic_file_test.cc file_test.cc stamped_file_test.cc DEPS sextant_file sextant_testing)
