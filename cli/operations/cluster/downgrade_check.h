// Checks, before any node is touched, what a cluster would lose under other server programs.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/programs.h"

namespace sextant::cli {

// FAILED_PRECONDITION: `target` or a running node of a local cluster or region is too old, or
// `target` lacks a feature or a setting. With `is_forced`, what it lacks is only a warning.
absl::Status CheckChange(const ClusterState& state, const Binaries& target, bool is_forced);

// Checks only the features, for a cluster whose programs cannot be run here. They are assumed to
// have those of this release.
absl::Status CheckFeatures(const std::string& folder, const FeatureSet& has, bool is_forced);

}  // namespace sextant::cli
