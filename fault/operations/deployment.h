// Deployment: the cluster or the two regions of a run of `everything`, as `sextant cluster up`
// makes them.
//
// A region is named by its folder, relative to the run's: "world/eu", or "cluster" if there is only
// one. A shard's folder serves as a region for its compute nodes, also where agents keep no such
// folder. Methods of one thread at a time, except KillAll, state, states and Endpoints.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/status_client.h"
#include "fault/cluster/harness.h"
#include "fault/operations/command_line.h"
#include "fault/scenario/operations.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fault {

// The folder of a copy of the only cluster.
inline constexpr char kStaging[] = "staging";
inline constexpr char kRawDatabase[] = "logs";

class Deployment : public Harness {
 public:
  // `programs`: the folder of `sextant` and the servers.
  Deployment(const std::string& folder, const std::string& programs, OperationsPlan plan,
             absl::Duration timeout);

  // Starts it with the command and the servers in `programs`, and gives this process the right to
  // use it.
  absl::Status Create(const std::string& programs);
  // Upgrades or goes back, and checks that every server and agent runs those programs then.
  absl::Status ChangePrograms(const std::string& programs);
  // From any thread: kills every server, and starts nothing any more.
  void KillAll();
  // After KillAll: makes the cluster's files outlive this process.
  absl::Status KeepFiles() { return disks_ == nullptr ? absl::OkStatus() : disks_->Unpack(root()); }

  CommandLine& sextant() { return sextant_; }
  const OperationsPlan& plan() const { return plan_; }
  absl::Duration timeout() const { return timeout_; }
  std::string Path(const std::string& name) const { return folder_ + "/" + name; }
  // The folder that holds all regions.
  std::string root() const { return plan_.has_regions ? "world" : "cluster"; }
  Words regions() const;
  // The region itself, and the folders of its further shards.
  Words ShardsOf(const std::string& region) const;
  // Those, and the raw database if there is one.
  Words VolumesOf(const std::string& region) const;
  std::string raw_volume() const;
  // Those, and the catalog if there is one.
  virtual Words AllVolumesOf(const std::string& region) const { return VolumesOf(region); }
  // `command`, with the flags that select one of those.
  virtual Words On(const std::string& volume, Words command) const = 0;
  // Learns the nodes and the shards: at the start, and after a split.
  virtual absl::Status FindNodes() = 0;
  // The region that the operator has made the primary, and the other one.
  const std::string& primary() const { return primary_; }
  std::string secondary() const;
  void SetPrimary(std::string region) { primary_ = std::move(region); }

  // Names and addresses; the processes in it are those of the first start.
  cli::ClusterState state(const std::string& region) const;
  std::vector<cli::ClusterState> states() const;
  // All nodes of the region for which `is_meant` is true.
  Words Nodes(const std::string& region,
              const std::function<bool(const cli::NodeState&)>& is_meant) const;
  // Leaves out nodes that are cut off, as a load balancer on the other side would.
  Words Endpoints() const;
  std::string EndpointOf(const std::string& region, const std::string& node) const;

  // Under agents, these take machines.
  absl::Status Kill(const std::string& region, const Words& nodes);
  // Returns when their ports are open.
  absl::Status Start(const std::string& region, const Words& nodes);
  // Sets the links between them and all other servers. Clients keep their open sessions.
  absl::Status SetLinksOf(const std::string& region, const Words& nodes, const LinkFault& fault);
  // Deletes the data of nodes or machines that are down.
  absl::Status Wipe(const std::string& region, const Words& nodes);
  // All servers die together, lose what they have not synced, and start again.
  absl::Status CyclePower();
  virtual bool IsDown(const std::string& region, const std::string& node) const = 0;
  virtual absl::StatusOr<cli::ProcessId> ProcessOf(const std::string& region,
                                                   const std::string& node) const = 0;

  // The status of the region's open writer, or of its open mirror if it is not the primary.
  absl::StatusOr<v1::ComputeStatus> Leader(const std::string& region);
  absl::StatusOr<v1::ComputeStatus> AwaitLeader(const std::string& region);
  // Until `check` returns OK. Otherwise its last error, or that of CheckProcesses.
  absl::Status Await(const std::function<absl::Status()>& check) const;

 protected:
  void SetState(const std::string& volume, cli::ClusterState state);
  void SetShards(Words shards);
  // The name of a node or a machine in the Harness.
  static std::string NameIn(const std::string& region, const std::string& node) {
    return region + "/" + node;
  }

 private:
  absl::Status AwaitPrograms(const std::string& programs) const;
  static Names NamesIn(const std::string& region, Words nodes);
  virtual std::string DataFolderOf(const std::string& region, const std::string& node) const = 0;

  const std::string folder_;
  const OperationsPlan plan_;
  const absl::Duration timeout_;
  CommandLine sextant_;
  std::string primary_;
  bool has_two_releases_ = false;
  mutable std::mutex mutex_;  // of what follows
  Words shards_;              // but for shard 0
  Words cut_off_;             // addresses
  std::map<std::string, cli::ClusterState> states_;
};

Words Joined(Words words, const Words& more);

// "eu" of "world/eu"
std::string RegionName(const std::string& region);

}  // namespace sextant::fault
