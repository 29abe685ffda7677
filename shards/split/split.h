// Spreads a database over more shards while it serves (docs/guides/shards.md).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "shards/split/sharded_database.h"

namespace sextant::cli {

// Gives an empty database one shard on its own volume, and one on each of these empty ones. After a
// failure it can be repeated. FAILED_PRECONDITION: the database is not empty.
absl::Status SpreadEmpty(ShardedDatabase* database, const std::vector<VolumeId>& volumes);

// Where the tables differ in the collations of their keys, the newest Unicode collation counts.
absl::StatusOr<std::optional<shard::Slot>> SlotOfKey(ShardedDatabase* database,
                                                     const sql::Value& value);

struct Split {
  shard::ShardNumber source = {};
  std::optional<shard::Slot> slot;  // that moves; unset: the upper half
  // The empty volume of the new shard, and its compute nodes.
  VolumeId volume = {};
  std::vector<std::string> nodes;
  int64_t schema_version = 0;  // when the schema was found to allow shards
  // Checks again, while writes are paused, what has allowed the split outside the database.
  std::function<absl::Status()> check_again;
  // Told of each step that begins, and returns who is told of its bytes.
  std::function<backup::Progress(const std::string& step)> begin_step;
  // Waits until the new shard's writer knows the copied users. That ends its sessions from before.
  std::function<void()> await_users;
  // Called while writes are paused, when the copy is complete and not yet a shard. May be empty.
  std::function<absl::Status()> before_commit;
};

// Copies the source, and makes the copy a shard. Returns how long writes were paused. Nothing has
// changed after an error, unless that is DEADLINE_EXCEEDED.
absl::StatusOr<absl::Duration> SplitShard(ShardedDatabase* database, const Split& split);

// FAILED_PRECONDITION: the map has that shard. Otherwise it is left from a split that failed.
absl::Status CheckIsNoShard(ShardedDatabase* database, VolumeId volume);

// Deletes the rows that shards still have of others, and returns their number. It can be repeated.
absl::StatusOr<int64_t> Sweep(ShardedDatabase* database);

}  // namespace sextant::cli
