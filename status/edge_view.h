// EdgeView: what the status shows of the edge of a local cluster.
#pragma once

#include <string>

#include "common/process/process.h"

namespace sextant::cli {

struct EdgeView {
  std::string mysql, http, metrics;
  ProcessState process = ProcessState::kStopped;
  pid_t pid = 0;
  bool reads = false, writes = false;  // as it reports; false if it does not answer
  bool is_login_refused = false;       // its own, by the compute nodes
  std::string trouble;                 // why a running edge does not serve both
};

}  // namespace sextant::cli
