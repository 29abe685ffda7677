// FaultCluster: six storage nodes and compute nodes as processes of this machine, to be harmed; or,
// in binlog mode, a source and its replicas.
//
// It may be one of several regions (fault_regions.h). It lies in a folder as `sextant cluster up`
// makes it, so the other commands can look at it while a run lasts. Methods of one thread at a
// time; addresses may be read from any.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/status_client.h"
#include "fault/cluster/harness.h"
#include "fault/cluster/stage.h"
#include "local-cluster/cluster_state.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::fault {

struct FaultClusterOptions {
  std::string directory;  // an empty or new one
  bool has_links = false;
  bool has_disks = false;    // Disks::Prepare() was called
  bool has_caches = false;   // of those disks
  bool has_preload = false;  // servers can fail halfway
  bool has_standby = false;
  int readers = 0;
  int replicas = 0;  // not 0: binlog mode, without storage nodes, standby and readers
  int semi_sync_acks = 0;
  uint64_t disk_bytes = 1ull << 30;     // sparse
  uint64_t segment_bytes = 1ull << 20;  // small, so that the volume grows while it is harmed
  // Given to every storage node, or compute node, at every start.
  std::vector<std::string> storage_flags, compute_flags;
  std::string region;        // of several; empty: it is the only one
  bool has_edge = false;     // in front of several regions
  bool reads_near = false;   // at that edge
  bool makes_volume = true;  // false: it begins with the log of another region
};

class FaultCluster final : public Stage, public Harness {
 public:
  // Makes the folder, the disks and the links; starts nothing.
  static absl::StatusOr<std::unique_ptr<FaultCluster>> Make(FaultClusterOptions options);
  ~FaultCluster() override { EndServers(); }

  const FaultClusterOptions& options() const { return options_; }
  const cli::ClusterState& state() const { return state_; }
  // "eu/az1-a" where there are several regions.
  std::string FullName(const std::string& node) const {
    return options_.region.empty() ? node : options_.region + "/" + node;
  }
  Topology topology() const override;
  std::vector<cli::ClusterState> states() const override { return {state_}; }
  std::string LeaderEndpoint() const override;
  // The compute node that leads, as far as it was this class that said who.
  const std::string& leader() const { return leader_; }

  absl::Status StartAll(absl::Duration patience) override;
  // Starts those that do not run; returns when their ports are open. A storage node that ends
  // instead: UNAVAILABLE with the end of its log.
  absl::Status Start(const std::vector<std::string>& names,
                     const std::vector<std::string>& flags = {});
  // SIGTERM, and waits.
  absl::Status Stop(const std::string& name);
  // Waits until it has ended by itself. DEADLINE_EXCEEDED: it has not.
  absl::Status AwaitExit(const std::string& name, absl::Duration timeout);
  // The standby starts, and leads once it serves; the old leader is left as it is.
  absl::Status TakeOver();
  // That of `names`, readers or replicas, which shows most is promoted, and leads once it serves.
  absl::Status Promote(const std::vector<std::string>& names);
  // One of `names` takes the writer's place by itself, and leads once it serves.
  absl::Status AwaitSuccessor(const std::vector<std::string>& names);
  absl::Status RetireOldLeader() override;
  size_t EndAll() override { return EndServers(); }

  // Kills everything, and starts it with storage nodes that have lost their data.
  absl::Status FillAnew(absl::Duration patience);

  absl::Status Inflict(const Step& step) override;
  absl::Status Mend(const Step& step) override;
  // The faults of preloaded_faults.h. Mending restarts a server that its watchdog may have ended.
  absl::Status InflictInside(const Step& step);
  absl::Status MendInside(const Step& step);
  std::string DataFolder(const std::string& node) const {
    return cli::DataPath(options_.directory, node);
  }

  // Waits until the leader serves.
  absl::Status AwaitServing(absl::Duration timeout);
  absl::Status AwaitWhole(absl::Duration timeout, bool idle) override;
  bool HasCollected() const override;
  std::vector<std::string> UnexpectedEnds() override { return TakeUnexpectedEnds(); }
  absl::StatusOr<std::vector<std::string>> CompareCopies() const override;
  // That of its nodes which leads now, if one does. In a region that reads: its mirror.
  void FindLeader() { FollowTheLead(ComputeEndpoints()); }

 private:
  explicit FaultCluster(FaultClusterOptions options) : options_(std::move(options)) {}
  absl::Status MakeFolder();
  absl::Status MakeDisks();
  std::vector<Server> Servers() const override;
  cli::NodeState* Find(const std::string& name);
  std::vector<cli::ProcessId> ProcessesOf(const std::vector<std::string>& names);
  absl::Status LaunchNode(cli::NodeState* node, const std::vector<std::string>& flags);
  // Adds the end of the node's log to an error.
  absl::Status WithLog(const std::string& node, const absl::Status& status) const;
  std::string WhatIsMissing(bool idle);
  // That of the nodes at `endpoints` which says that it is the open writer, or mirror, leads from
  // now on; false: none says so.
  bool FollowTheLead(const std::vector<std::string>& endpoints,
                     rpc::StatusPoller* poller = nullptr);
  std::string WhatReplicasLack(const v1::ComputeStatus& source, bool idle) const;

  FaultClusterOptions options_;
  cli::ClusterState state_;
  std::string leader_;
  // For polling nodes that should be up. A new connection each time costs more than the clients do.
  mutable rpc::StatusPoller poller_;
  std::map<std::string, Instant> stuck_since_;  // by node
};

}  // namespace sextant::fault
