// Node: the process of a compute node. It has a role at a time (role.h), and changes it on demand
// without giving up its ports.
//
// Roles are made, started and stopped on one thread, one after the other. Whoever asks for a change
// is answered when it is under way. Thread-safety: all public methods from any thread.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>

#include "common/fleet/file_watch.h"
#include "common/rpc/server.h"
#include "common/run/periodic_task.h"
#include "common/run/thread.h"
#include "compute-node/changes/change_source.h"
#include "compute-node/console/cluster_view.h"
#include "compute-node/console/console_handler.h"
#include "compute-node/server/activity.h"
#include "compute-node/server/announcer.h"
#include "compute-node/server/compute_service.h"
#include "compute-node/server/region_distances.h"
#include "compute-node/server/role.h"
#include "compute-node/server/volume_repair.h"
#include "compute-node/service/append_channel.h"
#include "compute-node/service/log_service.h"
#include "compute-node/service/sql_channel.h"
#include "frontend/listeners.h"
#include "sql/shard/shard_name.h"

namespace sextant::server {

class Node final : public NodeControl, private RoleHost {
 public:
  explicit Node(ComputeFlags flags);
  ~Node() override;

  // Listens and starts the first role. An error: it cannot.
  absl::Status Start();
  // Ends the role and the server. Returns what the role failed with, if it did.
  absl::Status Stop();

  // --- NodeControl
  void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const override;
  void FillActivity(uint64_t since_ms, v1::Activity* activity) const override;
  void ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                      std::function<void(absl::Status)> done) override;
  absl::Status UndoReplace(const v1::UndoReplaceRequest& request) override;
  absl::Status Promote(const v1::PromoteRequest& request, v1::PromoteResponse* response) override;
  bool has_agent() const override { return flags_.has_fleet(); }
  absl::Status HandOver() override;
  absl::Status StepDown(VolumeEpoch epoch) override;
  absl::Status RepairVolume(const v1::RepairVolumeRequest& request,
                            v1::RepairVolumeResponse* response) override {
    return repair_.Step(request, response);
  }
  bool TakeAnnouncement(const v1::ComputeStatus& announcement) override {
    return announcer_.Take(announcement);
  }

 private:
  struct Change {
    RoleKind next;
    absl::Status why;
    RepairOrder repair = {};
  };

  // --- RoleHost
  void SetReady(bool is_ready) override;
  ComputeNodeAddress self() const override { return nodes_.Self(bound_); }
  void ChangeRole(RoleKind next, const absl::Status& why) override;
  void RestartRole(const absl::Status& why) override;
  void Fail(const absl::Status& error) override;

  absl::Status StartListeners();
  frontend::HealthChecks MakeHealthChecks();
  std::vector<prometheus::MetricFamily> Metrics() const;
  // Every second.
  absl::Duration WatchActivity();
  absl::Status StartFirstRole();
  absl::Status StartRole(RoleKind kind);
  void StopRole(const absl::Status& why);
  void DropFormerRoles();
  void RunChanges();  // the thread of roles
  // See VolumeRepair::Reopen.
  bool Reopen(const RepairOrder& order, VolumeEpoch seen);
  void RegionsChanged();
  // As others reach it; empty: nowhere.
  std::string HttpAddress() const;
  // Tells SQL clients why the volume is not open.
  void ExplainWait(const v1::ComputeStatus& status);
  // `otherwise` while the node is between two roles.
  template <typename Use, typename Result>
  Result WithRole(const Use& use, Result otherwise) const;

  // Users came, went or changed, or are known for the first time.
  void UsersChanged();
  // Who may come in that perhaps should not; empty: nobody.
  std::string Exposure() const;

  const ComputeFlags flags_;
  const std::shared_ptr<prometheus::Registry> registry_;
  ComputeLatencies latencies_;
  Activity activity_;
  NodeDirectory nodes_{flags_.node, flags_.first_nodes};
  std::string bound_;  // the server's address; constant once it listens
  ShardRouting shards_{&flags_, &nodes_, &bound_};
  DatabaseUsers users_;
  ComputeService compute_service_;
  VolumeService volume_service_;
  LogService log_service_{&volume_service_};
  SqlService sql_service_;
  RedoService redo_service_;
  BinlogService binlog_service_;
  ChangeSource change_source_;
  RoleHandover handover_;
  const RoleContext context_;
  std::unique_ptr<SqlChannel> sql_channel_;        // null: gRPC alone
  std::unique_ptr<AppendChannel> append_channel_;  // likewise
  std::unique_ptr<rpc::Server> server_;
  RegionDistances distances_{&nodes_};
  ClusterView look_{flags_, &nodes_, this};
  VolumeRepair repair_{flags_, &nodes_, this,
                       [this](const auto& order, VolumeEpoch seen) { return Reopen(order, seen); }};
  std::unique_ptr<frontend::ConsoleHandler> console_;
  frontend::Listeners listeners_{&sql_service_.sessions(), &users_.authenticator(), flags_.http,
                                 shard::DatabaseOfClients(flags_.database)};

  mutable std::shared_mutex role_mutex_;  // shared: the role stays while it is used
  std::unique_ptr<Role> role_;            // changed by the thread of roles; null between two
  std::vector<std::unique_ptr<Role>> former_roles_;  // They have work left; of the thread of roles.

  mutable std::mutex mutex_;  // of what follows
  run::Condition changed_;
  RoleKind kind_;  // what the node is, or is about to be
  std::optional<Change> change_;
  RepairOrder repair_order_;    // given to this writer, or to the one that is due
  VolumeEpoch reopened_after_;  // the newest epoch that a repair has ended
  VolumeEpoch above_epoch_;     // that the last promotion was asked to exceed
  bool is_stopping_ = false;
  bool is_ready_ = false;     // as the role says; users must be known, too
  std::string http_address_;  // as it is bound; empty: nowhere
  absl::Status error_;
  run::Thread thread_;
  std::unique_ptr<fleet::FileWatch> reload_;  // null: the nodes are fixed
  Announcer announcer_{&flags_, &nodes_, this};
  run::PeriodicTask seconds_;  // last: its thread uses all of the above
};

}  // namespace sextant::server
