# sextant_args: command lines.
sextant_library(sextant_args ALONE command.cc DEPS absl::statusor)
target_include_directories(sextant_args PRIVATE ${CLI11_INCLUDE_DIR})
