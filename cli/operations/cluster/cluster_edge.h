// Asks the edge of a local cluster whether it serves.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "absl/status/status.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"
#include "status/edge_view.h"

namespace sextant::cli {

EdgeView ObserveEdge(const NodeState& edge);
nlohmann::ordered_json EdgeJson(const EdgeView& edge);

// Until it serves reads. UNAVAILABLE: it does not by then, or has ended. PERMISSION_DENIED: it
// needs a login.
absl::Status WaitForEdge(const LocalCluster& cluster, run::Deadline deadline);

// For the cluster in `dir`, which has users and no TLS.
std::string HowToLogEdgeIn(const std::string& dir);

}  // namespace sextant::cli
