// Drains and removes machines of a cluster of agents. The controller moves the segments and the
// compute nodes, so an interrupted command changes nothing and can be repeated.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/drain.h"
#include "common/run/deadline.h"

namespace sextant::cli {

// FAILED_PRECONDITION: the other machines lack space.
absl::Status StartDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names);
// Tells the progress on standard error.
absl::Status AwaitDrain(fleet::RemoteCluster* cluster, const fleet::DrainNames& names,
                        run::Deadline deadline);
// Both of those, and then takes the machine out of the catalog. It may be dead.
absl::Status RemoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                           run::Deadline deadline);
// Drains it, and waits until it is up in `zone`.
absl::Status MoveMachine(fleet::RemoteCluster* cluster, const std::string& machine,
                         const std::string& zone, run::Deadline deadline);

}  // namespace sextant::cli
