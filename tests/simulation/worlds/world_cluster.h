// WorldCluster is a cluster with the product's time limits, in which nobody helps. Its compute
// nodes change their roles as compute-node/server does.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/clients/clients.h"
#include "tests/simulation/compute/reader_host.h"
#include "tests/simulation/worlds/world.h"

namespace sextant::simulation {

StoragePlan ShippedStoragePlan();
ComputePlan ShippedComputePlan(bool fills_links);

class WorldCluster {
 public:
  static constexpr uint64_t kRoomKept = 16 << 10;

  struct Options {
    bool has_spares = false;  // Some groups move to them.
    // The volume has many groups, and one commit follows the other, so that limited links are full.
    bool fills_links = false;
  };

  // Founds the volume.
  WorldCluster(Sim* sim, Options options);
  ~WorldCluster();
  WorldCluster(const WorldCluster&) = delete;

  // Disks hang for `duration`. One that is to be empty or behind is down, unless the world
  // `is_last`.
  void Enter(const World& world, absl::Duration duration, bool is_last);
  void Stop(ComputeNo node);
  void Start(ComputeNo node, RoleKind role);
  // Runs the cluster and its load until `is_done`, and returns false if `limit` comes first.
  bool Run(
      absl::Duration limit, const std::function<bool()>& is_done = [] { return false; });

  // Whether some compute node reaches four good members of every group.
  bool CouldCommit() const;
  // Whether one reaches four members of group 0 that could store a claim.
  bool CouldClaim() const;
  bool HasClaimant() const;
  ComputeHost* Writer() const;  // It returns the open one with the highest epoch, or null.
  bool IsWriter(ComputeNo node) const { return Writer() == writers_[node].get(); }
  VolumeEpoch HighestEpoch() const;
  std::string Describe() const;
  Instant committed_at() const { return committed_at_; }
  // When the SCL of a member last rose. It is kept only if the load fills links.
  Instant shipped_at() const { return shipped_at_; }
  bool fills_links() const { return fills_links_; }
  const StorageHosts& storage() const { return storage_; }
  const std::vector<int>& zones() const { return zones_; }
  const World& world() const { return world_; }

  absl::Duration commit_interval = absl::Milliseconds(400);

 private:
  void AddComputeNodes();
  void MoveGroups();
  void Claim(ComputeNo node, compute::Candidacy candidacy);
  void Commit();
  void WatchShipping();
  std::vector<ProcessId> ProcessesOf(size_t machine) const;
  bool HasQuorum(ComputeNo node, PgId pg, bool must_be_good) const;

  Sim& sim_;
  const bool fills_links_;
  const volume::Geometry geometry_;
  const StoragePlan storage_plan_;
  const ComputePlan compute_plan_;
  const SqlPlan sql_plan_;
  History history_{&sim_};
  EndpointChecker endpoints_{&sim_};
  CheckSuite checks_{&sim_, &history_, &endpoints_};
  Network network_;
  Streams streams_{&sim_, &network_};
  StorageHosts storage_;
  // A compute node that runs is one of these at a time.
  std::vector<std::unique_ptr<ComputeHost>> writers_;
  std::vector<std::unique_ptr<ReaderHost>> readers_;
  std::vector<bool> is_running_ = std::vector<bool>(kComputes);
  std::unique_ptr<Clients> clients_;
  std::vector<int> zones_;
  std::vector<volume::Membership> memberships_;
  World world_;
  Instant commit_sent_at_, committed_at_, shipped_at_, watched_at_;
  std::optional<VolumeEpoch> committing_in_;
  std::map<size_t, uint64_t> sums_of_scls_;  // by storage node
};

}  // namespace sextant::simulation
