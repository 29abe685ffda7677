// Makes a cluster of the agents that --join names, and saves in --dir how commands reach it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/creation.h"
#include "cli/command/context.h"
#include "cli/operations/backup/cluster_restore.h"
#include "common/base/database.h"

namespace sextant::cli {

struct SetUpFlags {
  std::vector<std::string> join, follow, volumes;
  std::string folder;
  bool is_insecure = false, is_new = false, undoes = false;
  fleet::NewDatabase main{.name = kMainDatabase};
  std::string preset, engine, region;
  ClusterRestoreFlags restore;
  int timeout_ms = 120'000;
};

struct SetUpCluster {
  std::shared_ptr<fleet::RemoteCluster> cluster;
  std::string outcome;  // such as "is set up"
};

// These do the work of `cluster init`, `connect`, `adopt`, `restore` and `recover`.
absl::StatusOr<SetUpCluster> InitAgents(const GlobalOptions& options, const SetUpFlags& flags);
absl::StatusOr<SetUpCluster> ConnectToAgents(const GlobalOptions& options, const SetUpFlags& flags);
absl::StatusOr<SetUpCluster> AdoptAtAgents(const GlobalOptions& options, const SetUpFlags& flags);
absl::StatusOr<SetUpCluster> RestoreAtAgents(const GlobalOptions& options, const SetUpFlags& flags);
absl::StatusOr<SetUpCluster> RecoverAtAgents(const GlobalOptions& options, const SetUpFlags& flags);

// Returns the lists with which the nodes run without agents.
absl::StatusOr<std::string> StaticListsOfAgents(const GlobalOptions& options,
                                                const SetUpFlags& flags);

}  // namespace sextant::cli
