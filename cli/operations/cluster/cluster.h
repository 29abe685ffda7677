// Cluster: what commands ask of a cluster, be it local (cluster.cc) or of agents (remote.cc).
//
// Only the methods that say so take the cluster's lock. LockedCluster holds it to create and drop
// databases.
#pragma once

#include <memory>

#include "agent/core/catalog.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/databases/database_views.h"
#include "client/admin/cluster_status.h"
#include "client/database_list.h"

namespace sextant::cli {

class ProgramChange;
class RejoiningRegion;
struct RejoinFlags;
struct UpgradeFlags;

// If neither is set, the names of machines, zones and edges are meant too.
struct NodeKinds {
  bool compute = false, storage = false;
};

// A local server has no machine, and its report has only a name, a kind and an address.
struct ClusterServer {
  std::string machine;
  fleet::ServerReport report;
};

struct StoredVolume {
  std::vector<std::string> addresses;
  VolumeId volume;  // as the storage nodes are asked for it
  bool is_branch = false;
};

class ArchiveRecord;

struct RestartOptions {
  absl::Duration timeout;                    // for each node to catch up
  absl::Duration grace = absl::Seconds(10);  // for a process to end before it is killed
  bool only_outdated = false;                // skips the servers whose agents ask for no restart
};

class Cluster {
 public:
  virtual ~Cluster() = default;

  // Fails only if there is no cluster to ask, or if none of --endpoints answers.
  virtual absl::StatusOr<admin::ClusterStatus> GatherStatus() const = 0;
  // Only agents have machines, which the status shows after the database.
  virtual void AddMachinesTo(nlohmann::ordered_json* /*status*/) const {}
  virtual std::string MachinesText() const { return ""; }
  // Main comes first. No node is asked.
  virtual absl::StatusOr<std::vector<ListedDatabase>> Databases(bool with_main) const = 0;
  // The list includes main and its shards. It is empty if the command is about a named database.
  virtual absl::StatusOr<std::vector<client::DatabaseEntry>> VolumesOfMain() const = 0;
  // Empty: the cluster is not known to be one of several regions.
  virtual std::string RegionName() const = 0;
  virtual absl::StatusOr<std::vector<std::string>> NodeNames(const NodeKinds& only) const = 0;

  // Reads the catalog again, if there is one.
  virtual absl::Status Refresh() { return absl::OkStatus(); }
  // A controller places segments, drops expired branches and releases their holds. Without one, the
  // commands do that.
  virtual bool HasController() const { return false; }
  // Warns of volumes on the storage nodes that belong to no database.
  virtual void WarnOfUnlistedVolumes() const {}

  // These lead to the database that the command is about: its options, and the flags for a command
  // that is printed.
  virtual absl::StatusOr<GlobalOptions> OptionsOfSelected() const = 0;
  virtual std::string FlagsOfSelected() const = 0;
  virtual absl::StatusOr<GlobalOptions> OptionsOfCatalog() const {
    return absl::NotFoundError("the cluster has no catalog");
  }
  virtual std::string HowToStartComputeNodes() const = 0;

  // These tell the controller of a segment that the operator moves (segment_change.h).
  virtual absl::Status RecordMoveRequest(uint64_t /*id*/, const std::string& /*to*/) {
    return absl::OkStatus();
  }
  virtual void EraseMoveRequest(uint64_t /*id*/) {}
  virtual absl::Status RecordMove(uint32_t /*pg*/, const std::string& /*from*/,
                                  const std::string& /*to*/) {
    return absl::OkStatus();
  }

  // The results hold the lock for the steps of region_rejoin.h and upgrade.h. The cluster outlives
  // them.
  virtual absl::StatusOr<std::unique_ptr<RejoiningRegion>> LockRegion(const RejoinFlags& flags) = 0;
  virtual absl::StatusOr<std::unique_ptr<ProgramChange>> LockForUpgrade(
      const UpgradeFlags& flags) = 0;

  // The steps of rolling_restart.h, for which a local cluster needs GlobalOptions::locked. Each
  // local database has a folder of its own, so a local cluster names only one, as "".
  virtual std::vector<std::string> DatabasesToRestart() const = 0;
  // `database` matters only for compute nodes.
  virtual std::vector<ClusterServer> Servers(fleet::ServerReport::Kind kind,
                                             const std::string& database) const = 0;
  virtual absl::StatusOr<std::vector<std::string>> EndpointsOf(
      const std::string& database) const = 0;
  // These three talk to the nodes that EndpointsOf names at that moment, because ports may change.
  virtual absl::StatusOr<WriterAnswer> AwaitLeaderOf(const std::string& database,
                                                     absl::Duration timeout);
  virtual absl::Status AwaitHealthOf(const std::string& database, absl::Duration timeout);
  // Promotes a reader, if there is one.
  virtual absl::Status ReplaceWriterOf(const std::string& database, absl::Duration timeout);
  // Returns when the server serves again.
  virtual absl::Status Restart(const ClusterServer& server, bool is_mirror,
                               const RestartOptions& options) = 0;
  // Waits until every database has a leader, and all its storage nodes are up to date.
  virtual absl::Status AwaitAllHealthy(absl::Duration timeout) = 0;
  // What the leader of each database says now. Empty: one has none, or no controller moves
  // segments here.
  virtual std::vector<v1::ComputeStatus> LeadersUnderController() { return {}; }
  virtual absl::Status ExplainStopAt(const ClusterServer& /*server*/,
                                     const absl::Status& status) const {
    return status;
  }

  // For backups. The first two concern the database that the command is about.
  virtual absl::StatusOr<std::vector<ComputeNodeAnswer>> AskComputeNodes() const = 0;
  // The members and spares, or those that the compute nodes at --endpoints name.
  virtual absl::StatusOr<StoredVolume> Storage() const = 0;
  // Another database has its own users, so it gets the login that the cluster's folder has for it.
  virtual absl::StatusOr<GlobalOptions> OptionsOf(const std::string& database) const = 0;
  virtual std::unique_ptr<ArchiveRecord> Archive() const = 0;
};

std::unique_ptr<Cluster> ClusterOf(const GlobalOptions& options);

}  // namespace sextant::cli
