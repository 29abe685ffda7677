// Reads the volume from the storage nodes as `sextant volume export --from-storage` does, and
// compares it with the history.
#pragma once

#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

// Runs on a thread of process `caller`. No writer may open meanwhile. An export that fails breaks
// no rule, because the network may lose its requests.
void CheckExport(CheckSuite* checks, Network* network, ProcessId caller, const StorageHosts& nodes,
                 absl::Duration timeout);

}  // namespace sextant::simulation
