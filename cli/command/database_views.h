// What `database list` and `cluster status` show of the databases of a cluster.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"

namespace sextant::cli {

struct DatabaseView {
  std::string name;
  std::string state;   // open, degraded, no-writer, stopped, creating, restoring, dropping, unknown
  std::string engine;  // sql or raw; empty: not known
  VolumeId volume;     // none: not known
  NodeState writer;    // without a name: there is none
  uint64_t vdl = 0;
  std::vector<std::string> endpoints;
};

// Asks the compute nodes of all databases at once. The first is main.
absl::StatusOr<std::vector<DatabaseView>> ObserveDatabases(const GlobalOptions& options);
// All but main.
absl::StatusOr<std::vector<DatabaseView>> ObserveNamedDatabases(const GlobalOptions& options);

nlohmann::ordered_json DatabasesJson(const std::vector<DatabaseView>& databases);
std::string DrawDatabases(const std::vector<DatabaseView>& databases);

}  // namespace sextant::cli
