// `sextant node remove`: takes a machine out of a cluster of agents, dead or alive.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/fleet/client/remote_cluster.h"

namespace sextant::cli {

// Replaces each segment on the machine by one on another machine of its zone, moves its writers,
// and then removes its record. It can be repeated. FAILED_PRECONDITION: the zone has no node to
// take a segment.
absl::Status RemoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                           absl::Time deadline);

}  // namespace sextant::cli
