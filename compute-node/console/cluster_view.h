// ClusterView: what the console shows: the nodes of the database are asked, whichever of them it
// is. Internal to server/.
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
#include "compute-node/server/node_directory.h"

namespace sextant::server {

struct ShardAnswers {
  std::string database;
  std::vector<admin::ComputeNodeAnswer> nodes;
};

class ClusterView final : public frontend::ConsoleNode {
 public:
  // `nodes` and `self` outlive it. `self` is asked without a connection.
  ClusterView(const ComputeFlags& flags, const NodeDirectory* nodes, NodeControl* self);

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
  // This node is the first compute node.
  admin::KnownNodes KnownNodes() const;
  void Rounds();
  std::string Round(uint64_t since_ms, const std::string& authorization);
  // This node's answer is the first.
  std::vector<admin::ComputeNodeAnswer> AskComputeNodes(const std::vector<admin::NodeView>& nodes,
                                                        uint64_t since_ms,
                                                        const std::string& authorization);
  // Empty: the database has one shard, or is a named one.
  std::vector<ShardAnswers> AskShards(const std::string& authorization);

  NodeControl& self_;
  const NodeDirectory& nodes_;
  const std::string name_, listen_;   // of this node
  const VolumeId volume_;             // of a named database
  const std::string databases_file_;  // empty: the database cannot have shards
  const bool has_agents_;
  const std::string placement_file_;  // empty: none
  rpc::StatusPoller poller_;

  std::mutex mutex_;  // of what follows
  std::vector<Viewer> viewers_;
  bool is_asking_ = false;
  bool is_stopped_ = false;
  run::WorkerPool pool_{"console",
                        2};  // rounds; promotions. Last: its threads use all of the above
};

}  // namespace sextant::server
