// FailoverWatch: asks storage and compute nodes for a reader that may take the writer's place. The
// shell around Failover (failover/failover.h), which decides.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/rpc/status_poller.h"
#include "common/run/timer_queue.h"
#include "compute-node/failover/failover.h"
#include "compute-node/server/node_directory.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

struct FailoverWatchOptions {
  compute::Failover::Options machine;    // but for the nodes
  VolumeId volume;                       // of a named database
  const NodeDirectory* nodes = nullptr;  // outlives the watch
  std::function<Lsn()> vdl;              // that this reader shows
  // Once: this node is to open the volume. On any thread; must return at once.
  std::function<void()> claim;
};

// Thread-safety: all methods from any thread; Shutdown not from `claim`.
class FailoverWatch {
 public:
  explicit FailoverWatch(FailoverWatchOptions options);
  ~FailoverWatch() { Shutdown(); }

  void Start();
  // Nothing is asked or claimed after it returns.
  void Shutdown();
  void FillStatus(v1::FailoverProgress* status) const;
  // The epoch that the storage nodes showed when this node decided to claim, if it has.
  std::optional<VolumeEpoch> claimed_after() const;

 private:
  void Tick();
  // Carries out what the machine wants after `step`.
  void Do(const std::function<void(compute::Failover*)>& step);
  // With the mutex.
  void FollowDirectory();
  // Closes the connections to storage nodes that are no longer polled, unless it is looking for
  // them.
  void KeepConnections(const std::vector<std::string>& asked);
  void AskStorageNode(const StorageNodeAddress& node, bool asks_all_groups);
  void AskComputeNodes(const ClusterNodes& nodes, const std::vector<size_t>& indexes);

  const FailoverWatchOptions options_;
  rpc::StatusPoller poller_;

  mutable std::mutex mutex_;  // of what follows
  compute::Failover machine_;
  NodeDirectory::Snapshot nodes_;                 // as the machine knows them
  std::map<std::string, std::string> connected_;  // storage nodes, by address
  bool has_logged_missing_volume_ = false;
  std::optional<VolumeEpoch> claimed_after_;
  bool is_shut_down_ = false;
  run::TimerQueue timers_;  // last: its thread uses all of the above
};

// What a compute node's status means to a reader that would lead.
compute::ComputeNodeWord WordOf(const v1::ComputeStatus& status);

}  // namespace sextant::server
