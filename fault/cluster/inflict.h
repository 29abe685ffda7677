// Carries the steps of a plan out on a cluster, and mends them.
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "fault/cluster/fault_cluster.h"
#include "fault/scenario/scenario.h"

namespace sextant::fault {

// As Stage's (stage.h).
absl::Status Inflict(const Step& step, FaultCluster* cluster);
absl::Status Mend(const Step& step, FaultCluster* cluster);

// What becomes of the links between its targets and others; null: it is no fault of links.
std::optional<LinkFault> LinkFaultOf(const Step& step);

// "kill az1-a az1-b"
std::string Describe(const Step& step);

}  // namespace sextant::fault
