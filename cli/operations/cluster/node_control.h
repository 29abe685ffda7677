// Restarts, stops and starts one node of a cluster of agents, named as NODE or DATABASE/NODE.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "agent/client/remote_cluster.h"

namespace sextant::cli {

// Both return when the node serves, or has stopped.
absl::Status RestartNamedNode(fleet::RemoteCluster* cluster, const std::string& name,
                              absl::Duration timeout);
absl::Status StartOrStopNode(fleet::RemoteCluster* cluster, const std::string& name, bool runs,
                             bool is_without_disk, absl::Duration timeout);

}  // namespace sextant::cli
