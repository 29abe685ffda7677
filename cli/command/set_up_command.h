// `sextant cluster init`, for a command that has started the agents itself.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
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

// Prints the machines when the cluster serves. Repeating it changes nothing.
absl::Status InitCluster(const GlobalOptions& options, const SetUpFlags& flags);

}  // namespace sextant::cli
