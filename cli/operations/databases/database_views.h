// What `database list` and `cluster status` show of the databases of a cluster.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/admin/status_client.h"

namespace sextant::cli {

struct DatabaseView {
  std::string name;
  std::string state;   // open, degraded, no-writer, stopped, creating, restoring, dropping, unknown
  std::string engine;  // sql or raw; empty: not known
  VolumeId volume;     // none: not known
  NodeState writer;    // without a name: there is none
  uint64_t vdl = 0;
  std::vector<std::string> endpoints;
  // As its writer reports them. The volume that a split is filling is no shard yet.
  std::optional<v1::ArchiveProgress> archive;
  bool is_shard = false;
  std::optional<volume::Branch> branch;
  v1::BranchProgress progress;  // of a branch
  v1::NamedConsumers consumers;
};

// A database before any node is asked.
struct ListedDatabase {
  DatabaseView view;
  std::vector<NodeState> running;  // the compute nodes to ask; without any, the view is complete
};

// Asks the compute nodes of all databases at once. The first is main.
absl::StatusOr<std::vector<DatabaseView>> ObserveDatabases(const GlobalOptions& options,
                                                           bool with_main = true);

// Makes the status of main's archive that of all its shards.
void AddShardsToArchive(const std::vector<DatabaseView>& databases, v1::ArchiveProgress* archive);

nlohmann::ordered_json DatabasesJson(const std::vector<DatabaseView>& databases);
std::string DrawDatabases(const std::vector<DatabaseView>& databases);

}  // namespace sextant::cli
