// Asks a machine's servers how they are.
#pragma once

#include "agent/core/catalog.h"
#include "agent/server/server_plan.h"
#include "common/rpc/status_poller.h"

namespace sextant::fleet {

// Fills in what those answer that run. It waits for at most a second.
void ObserveServers(rpc::StatusPoller* poller, MachineReport* machine);

// The disk of each storage node. The machine's own figures are those of the fullest one.
void ObserveDisks(const MachineSetup& setup, MachineReport* machine);

}  // namespace sextant::fleet
