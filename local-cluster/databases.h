// The named databases of a local cluster.
//
// Each has a folder DIR/databases/NAME that LocalCluster opens like a cluster's own. Its state has
// only compute nodes; LoadState adds the cluster's storage nodes. DIR/databases.json is made from
// these folders for the edge, and for the routers of shards.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/database_list.h"
#include "local-cluster/cluster_state.h"

namespace sextant::cli {

struct DatabaseFolder {
  std::string name, dir;
  ClusterState state;

  bool runs() const;  // one of its compute nodes does
  bool is_dropping() const { return state.database->is_dropping; }
  client::DatabaseEntry entry() const;
};

// In the order of their names, without main.
absl::StatusOr<std::vector<DatabaseFolder>> LoadDatabases(const std::string& dir);

// Makes the folder, with a new volume id and addresses; nothing is started. The caller holds the
// cluster's lock. `founders`: two storage nodes of each zone.
absl::Status MakeDatabaseFolder(const std::string& dir, const ClusterState& cluster,
                                const std::string& name, const ClusterSettings& settings,
                                std::vector<std::string> founders,
                                const std::optional<volume::Branch>& branch = {});

// FAILED_PRECONDITION: the nodes of this named database must not run now.
absl::Status CheckMayStart(const ClusterState& state);

// An admin's login, which the operator puts there if the cluster has users but no TLS.
std::string LoginPath(const std::string& database_dir);
// With main, and without those that cannot be served.
absl::StatusOr<std::vector<client::DatabaseEntry>> ListDatabases(const std::string& dir);
std::string DatabaseListPath(const std::string& dir);
absl::Status WriteDatabaseList(const std::string& dir);

}  // namespace sextant::cli
