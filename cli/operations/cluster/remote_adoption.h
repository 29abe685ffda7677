// `sextant cluster adopt`: from static lists to the catalog, and back.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/remote_cluster.h"

namespace sextant::cli {

// Records for the volumes on the agents' storage nodes that the catalog lacks. `volumes`: NAME=ID
// for those that no adopted compute node serves. UNAVAILABLE: a node does not answer.
// FAILED_PRECONDITION: a node of these databases runs without an agent.
absl::StatusOr<std::vector<fleet::DatabaseRecord>> FindUnrecordedVolumes(
    const fleet::RemoteCluster& cluster, const std::vector<std::string>& volumes);

// FAILED_PRECONDITION: the agents run nodes with static lists, or these hold a volume of main.
absl::Status CheckNothingToAdopt(const fleet::RemoteCluster& cluster);

// The lines of configuration files with which the nodes run without agents.
std::string StaticListsOf(const fleet::FleetState& state);

}  // namespace sextant::cli
