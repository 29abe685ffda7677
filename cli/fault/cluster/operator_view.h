// Gathers what an operator sees of a running cluster: its status and its metrics. From any thread.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/cluster/cluster_state.h"
#include "cli/fault/history/outage_alerts.h"

namespace sextant::fault {

// Both take a few seconds if a node does not answer.
OperatorView ViewOfCluster(const cli::ClusterState& state);
OperatorView ViewOfEdge(const std::string& metrics_address);

// Waits until the status shows each of `nodes` as faulty. An error: it has not within 15 s.
absl::Status AwaitShownAsFaulty(const cli::ClusterState& state,
                                const std::vector<std::string>& nodes);

}  // namespace sextant::fault
