// ShardRouting is what a compute node needs to reach the other shards of its database: routers for
// its clients, and the way to a home for its writer.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/database_list.h"
#include "client/shards/reader_shards.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/node_directory.h"
#include "compute-node/sql/shard/shard_engine.h"
#include "shards/router/router_backend.h"

namespace sextant::server {

class ShardRouting {
 public:
  // All outlive it. `bound`, the address of this node's server, is set before it serves SQL.
  ShardRouting(const ComputeFlags* flags, const NodeDirectory* nodes, const std::string* bound);

  shard::RouterBackends& routers() { return routers_; }
  sql::ShardEngine::Options EngineOptions();
  // Main and its shards. Empty at a node of another database, or without a readable list.
  std::vector<client::DatabaseEntry> List() const;

 private:
  absl::StatusOr<std::vector<std::string>> FindNodes(VolumeId volume) const;
  void UseLogins() const;

  const ComputeFlags& flags_;
  const NodeDirectory& nodes_;
  const std::string& bound_;
  client::ShardsByTarget shards_;
  shard::RouterBackends routers_;
};

}  // namespace sextant::server
