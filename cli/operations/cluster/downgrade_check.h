// Checks, before any node is touched, what a cluster would lose under other server programs.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/programs.h"

namespace sextant::cli {

// How other programs compare with those of a cluster, or of one of its regions or databases.
struct ProgramComparison {
  std::string part;    // the name of that region or database; empty: the cluster
  std::string folder;  // of the other programs
  FeatureSet had;      // The features of this release need not be listed.
  FeatureSet has;
  std::vector<std::string> ignored_settings;  // a sentence for each
};

// FAILED_PRECONDITION: `target` or a running node of a local cluster or region is too old.
absl::StatusOr<ProgramComparison> ComparePrograms(const ClusterState& state,
                                                  const Binaries& target);

// FAILED_PRECONDITION: the other programs lack a feature or a setting. With `is_forced`, that is
// only a warning.
absl::Status CheckDowngrade(const ProgramComparison& programs, bool is_forced);

}  // namespace sextant::cli
