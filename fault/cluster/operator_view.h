// Gathers what an operator sees of a running cluster: its status and its metrics. From any thread.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "fault/history/outage_alerts.h"
#include "fault/scenario/scenario.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fault {

// Both take a few seconds if a node does not answer.
OperatorView ViewOfCluster(const cli::ClusterState& state);
OperatorView ViewOfEdge(const std::string& metrics_address);

// Waits until the status shows the hung disk, stopped thread or wrong clock of each of the step's
// targets. Other faults may end by themselves first, so it does not wait for those.
absl::Status AwaitShownInStatus(const cli::ClusterState& state, const Step& step,
                                absl::Duration timeout);

}  // namespace sextant::fault
