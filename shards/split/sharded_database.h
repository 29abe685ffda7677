// ShardedDatabase is how commands reach the single shards of a database, past its routers.
//
// Thread-safety: one thread at a time.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "backup/shards/volume_access.h"
#include "client/shards/cluster_shards.h"
#include "common/file/atomic_file.h"
#include "sql/shard/shard_map.h"

namespace sextant::cli {

class ShardedDatabase {
 public:
  explicit ShardedDatabase(const client::ShardDirectory::FindNodes& find_nodes);
  // Reaches the nodes in other ways than over the network, except in Export.
  ShardedDatabase(client::ShardDirectory::FindNodes find_nodes,
                  client::ShardDirectory::MakeFinder make_finder, backup::OpenVolume open_volume);

  // Reads the map from shard 0, and uses it from then on.
  absl::Status LoadMap();
  // Shard 0 has the id of its volume, also where the stored map has 0.
  const shard::ShardMap& map() const { return map_; }
  absl::StatusOr<std::vector<std::string>> NodesOf(shard::ShardNumber shard) const;
  const backup::OpenVolume& open_volume() const { return open_volume_; }

  // In a transaction of their own on that shard. Returns the result of the last one.
  absl::StatusOr<sql::StatementResult> RunOn(shard::ShardNumber shard,
                                             std::vector<sql::Statement> statements);
  absl::StatusOr<int64_t> IntegerOn(shard::ShardNumber shard, std::string query);

  // Begins a transaction with the write locks of all shards, and reads the map again. No shard is
  // prepared then. ABORTED: the map has other shards now.
  absl::Status LockAll();
  // Runs `query` on shard 0, in the transaction of LockAll, and returns its one integer.
  absl::StatusOr<int64_t> LockedInteger(std::string query);
  // Stores `map` on all its shards, and commits the transaction of LockAll. DEADLINE_EXCEEDED: the
  // outcome is unknown.
  absl::Status CommitMap(const shard::ShardMap& map);
  void Unlock() { shards_.Rollback(); }

  // All rows as of one cut, into the empty `file` (backup/shards/merge.h).
  absl::StatusOr<backup::CopiedDatabase> Export(const file::AtomicFile& file,
                                                const backup::Progress& progress);

 private:
  absl::StatusOr<sql::StatementResult> Run(shard::Scope scope, shard::ShardNumber shard,
                                           std::vector<sql::Statement> statements);
  absl::Status RunOnAll(size_t shards, const std::vector<sql::Statement>& statements);
  // The statements that raise every AUTOINCREMENT counter to the highest id of all shards.
  absl::StatusOr<std::vector<sql::Statement>> RaisingIds();
  // The statements that set all counts of commits between so many shards to one higher value.
  absl::StatusOr<std::vector<sql::Statement>> LevellingCounts(size_t shards);
  absl::StatusOr<shard::ShardMap> ReadMap(shard::Scope scope);

  const client::ShardDirectory::FindNodes find_nodes_;
  const backup::OpenVolume open_volume_;
  client::ShardDirectory directory_;
  client::ClusterShards shards_{&directory_};
  const sql::Request request_{.timeout = absl::Seconds(60),
                              .max_execution_time = absl::ZeroDuration()};
  VolumeId first_volume_;
  shard::ShardMap map_;
};

}  // namespace sextant::cli
