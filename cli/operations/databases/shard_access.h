// How commands find the shards of a database, and what other commands do for a sharded one.
#pragma once

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "common/run/deadline.h"
#include "shards/split/sharded_database.h"

namespace sextant::cli {

// With its map loaded. --endpoints must name a compute node of every shard.
absl::StatusOr<std::unique_ptr<ShardedDatabase>> OpenShards(const GlobalOptions& options);
// The same if the database has several shards, and otherwise null. It runs SQL only if the cluster
// or --endpoints have compute nodes for shards.
absl::StatusOr<std::unique_ptr<ShardedDatabase>> OpenIfSharded(const GlobalOptions& options);

// Starts the compute nodes of a new shard on an empty volume.
absl::StatusOr<VolumeId> AddShardVolume(LockedCluster* cluster, ShardedDatabase* database,
                                        size_t number, run::Deadline deadline);

// For `cluster up --shards`. FAILED_PRECONDITION: it has another number of shards, or data.
absl::Status EnsureShards(LockedCluster* cluster, size_t count, run::Deadline deadline);

}  // namespace sextant::cli
