// `sextant cluster up --machines`, and the verbs that change the processes of such a folder.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/command/context.h"
#include "cli/operations/databases/named_databases.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

struct MachinesRequest {
  RequestedSettings settings;
  std::optional<size_t> count;  // set if the folder is new
  std::optional<size_t> shards;
  std::string preset, engine, log_level;
  bool waits = true;  // until the nodes serve; `up` always does
  run::Deadline deadline;
};

// Adds machines, starts those that are down, and runs `cluster init`.
absl::Status UpMachines(GlobalOptions options, const MachinesRequest& request);
NodeOutcomes DownMachines(const std::string& dir, absl::Duration grace);
NodeOutcomes StartMachines(const GlobalOptions& options, const std::vector<std::string>& targets,
                           const MachinesRequest& request);
NodeOutcomes SignalMachines(const GlobalOptions& options, const std::vector<std::string>& targets,
                            ProcessState wanted);

}  // namespace sextant::cli
