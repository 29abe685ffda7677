// The shards as a login with the target `replica` or `read-only` uses them.
//
// The writers only name the LSNs to read at. The statements run on readers, as of exactly those
// LSNs, so they see what they would see on the writers.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <memory>

#include "client/shards/shard_link.h"
#include "common/auth/login_limits.h"
#include "sql/shard/shards.h"

namespace sextant::client {

// Keeps the links of a router to each kind of compute node.
class ShardsByTarget {
 public:
  // The arguments are those of ShardDirectory.
  explicit ShardsByTarget(const ShardDirectory::FindNodes& find_nodes,
                          const std::function<void()>& before_connect = {});

  // For one session. This object outlives the result.
  std::unique_ptr<shard::Shards> Open(const sql::ClientIdentity& client, auth::Target target);
  ShardDirectory& writers() { return writers_; }

 private:
  ShardDirectory writers_, replicas_, read_only_;
};

}  // namespace sextant::client
