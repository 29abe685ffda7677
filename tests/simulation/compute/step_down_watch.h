// Lets a writer that cannot commit step down, in the place of the server's SuccessorWatch. The
// product's verdict and its rule in compute-node/failover/step_down.h decide.
#pragma once

#include <vector>

#include "tests/simulation/compute/compute_host.h"
#include "tests/simulation/compute/reader_host.h"

namespace sextant::simulation {

struct StepDownWatch {
  Sim* sim;
  Network* network;
  ComputeHost* writer;
  // A compute node is one of these hosts at a time, so only those that are up are polled.
  std::vector<ComputeHost*> computes;
  std::vector<ReaderHost*> readers;
};

// The watch lasts as long as the writer's process. A step down ends that process with its sessions.
void WatchForStepDown(const StepDownWatch& watch);

}  // namespace sextant::simulation
