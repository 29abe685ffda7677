// Asks a machine's servers how they are.
#pragma once

#include "cli/fleet/core/catalog.h"
#include "common/rpc/status_poller.h"

namespace sextant::fleet {

// Fills in what those answer that run. It waits for at most a second.
void ObserveServers(rpc::StatusPoller* poller, MachineReport* machine);

}  // namespace sextant::fleet
