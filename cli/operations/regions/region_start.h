// `sextant cluster up --regions`, and `cluster down` of all of them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/command/context.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// Makes those of `names` that are not there yet in `dir`, and starts all. The first of a new folder
// writes. `latencies`: "eu-us=80ms".
absl::Status StartRegions(const std::string& dir, const std::vector<std::string>& names,
                          const std::vector<std::string>& latencies,
                          const RequestedSettings& settings, const std::string& log_level,
                          bool no_wait, run::Deadline deadline,
                          const LocalCluster::Progress& progress);

// Before the nodes of a single region are started: starts the relay that they reach the other
// regions by, if there is one. Does nothing for a cluster that is not a region.
absl::Status EnsureRelayFor(LocalCluster* cluster);

// FAILED_PRECONDITION if the cluster in `dir` is a region without TLS, beside others: they can only
// be made secure together.
absl::Status CheckMayBecomeSecure(const std::string& dir);

absl::StatusOr<std::vector<NodeOutcome>> StopRegions(const std::string& dir, absl::Duration grace,
                                                     const LocalCluster::Progress& progress);

}  // namespace sextant::cli
