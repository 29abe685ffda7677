// ClusterView: what the console shows: all nodes of the cluster are asked, whichever of them it is.
// Internal to server/.
//
// One round of questions at a time; whoever asks meanwhile shares the next. Nobody asks: no round.
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "client/admin/cluster_status.h"
#include "client/admin/status_client.h"
#include "common/run/worker_pool.h"
#include "compute-node/console/console_node.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/compute_service.h"

namespace sextant::server {

struct ShardAnswers {
  std::string database;
  std::vector<admin::ComputeNodeAnswer> nodes;
};

class ClusterView final : public frontend::ConsoleNode {
 public:
  // `self` outlives it and is asked without a connection.
  ClusterView(const ComputeFlags& flags, NodeControl* self);

  // No callback comes after it returns.
  void Stop();

  // --- ConsoleNode
  void Look(uint64_t since_ms, std::string authorization,
            std::function<void(std::string)> done) override;
  void Promote(std::string node, std::string authorization,
               std::function<void(absl::StatusOr<std::string>)> done) override;

 private:
  struct Viewer {
    uint64_t since_ms;
    std::string authorization;
    std::function<void(std::string)> done;
  };
  void Rounds();
  std::string Round(uint64_t since_ms, const std::string& authorization);
  // This node's answer is the first.
  std::vector<admin::ComputeNodeAnswer> AskComputeNodes(uint64_t since_ms,
                                                        const std::string& authorization);
  // Empty: the database has one shard, or is a named one.
  std::vector<ShardAnswers> AskShards(const std::string& authorization);

  NodeControl& self_;
  const std::string name_, address_;  // of this node
  const VolumeId volume_;             // of a named database
  const std::string databases_file_;  // empty: the database cannot have shards
  admin::KnownNodes known_;           // as the flags name them
  std::vector<std::string> storage_addresses_;
  std::vector<std::string> other_addresses_;   // of the other compute nodes
  std::vector<std::string> region_addresses_;  // of compute nodes in other regions
  rpc::StatusPoller poller_;

  std::mutex mutex_;  // of what follows
  std::vector<Viewer> viewers_;
  bool is_asking_ = false;
  bool is_stopped_ = false;
  run::WorkerPool pool_{"console",
                        2};  // rounds; promotions. Last: its threads use all of the above
};

}  // namespace sextant::server
