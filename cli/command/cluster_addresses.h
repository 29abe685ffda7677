// What `sextant cluster up` prints at its end: where clients connect.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// `has_waited`: until the compute nodes served.
void PrintUp(const GlobalOptions& options, const LocalCluster& cluster, bool has_waited);

absl::Status PrintEdgesOfRegions(const std::string& dir);

}  // namespace sextant::cli
