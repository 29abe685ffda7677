// EndProcess: how the main function of each program ends.
#pragma once

#include <spdlog/spdlog.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>

#include "absl/base/config.h"

#ifdef ABSL_HAVE_ADDRESS_SANITIZER
#include <sanitizer/lsan_interface.h>
#endif

namespace sextant::rpc {

// Flushes the output and exits, without static destructors and exit handlers. Some threads cannot
// be joined, such as gRPC's and one that waits for a backup target, and they use what those free.
[[noreturn]] inline void EndProcess(int exit_code) {
  spdlog::default_logger_raw()->flush();
  std::cout.flush();
  std::clog.flush();
  std::fflush(nullptr);
#ifdef ABSL_HAVE_ADDRESS_SANITIZER
  __lsan_do_leak_check();
#endif
  std::quick_exit(exit_code);
}

}  // namespace sextant::rpc
