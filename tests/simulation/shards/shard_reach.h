// ShardReach: how one process finds and calls the writers of all volumes. The client library does
// the finding, and the calls pass ShardFaults.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/shards/shard_link.h"
#include "tests/simulation/shards/lock_watch.h"
#include "tests/simulation/shards/shard_faults.h"

namespace sextant::simulation {

class ShardReach {
 public:
  ShardReach(ShardWorld* world, ShardCaller caller);
  ~ShardReach();

  ShardWorld& world() const { return world_; }
  const ShardCaller& caller() const { return caller_; }

  // What these return must not outlive the reach.
  absl::StatusOr<std::vector<std::string>> FindNodes(VolumeId volume) const;
  std::shared_ptr<client::NodeFinder> FinderOf(const std::vector<std::string>& nodes);
  client::ShardDirectory::MakeFinder Finders();

 private:
  class WatchedTransport;

  ShardWorld& world_;
  const ShardCaller caller_;
  LockWatch locks_;
  std::vector<std::unique_ptr<WatchedTransport>> transports_;
};

}  // namespace sextant::simulation
