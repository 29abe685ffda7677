// A database out of the archives of its shards, as of one cut. docs/design/shard-commits.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/archive/restore_point.h"
#include "backup/archive/shard_mark.h"
#include "backup/restore/replay.h"
#include "backup/store/archive.h"
#include "common/file/atomic_file.h"

namespace sextant::backup {

// nullopt: it is the archive of a database without shards, or of shard 0.
std::optional<ShardMark> ShardMarkOf(const Archive& archive);

struct ArchivedShards {
  std::shared_ptr<Archive> first;
  std::map<VolumeId, std::shared_ptr<Archive>> others;  // with a mark that names the first
};

struct RestoredShard {
  VolumeId volume = {};
  RestoredDatabase restored;
  std::unique_ptr<file::AtomicFile> scratch;  // its SQLite file; null for shard 0
};

// Restores the shards that the database had at that moment, by their numbers. Shard 0 is written to
// `first`, and the others beside it. A transaction is left out unless all its shards have it by
// then. Errors as RestoreDatabase. INVALID_ARGUMENT: the moment is an LSN, and there were shards.
absl::StatusOr<std::vector<RestoredShard>> RestoreShards(const ArchivedShards& archives,
                                                         const RestorePoint& moment,
                                                         const file::File& first,
                                                         const Progress& progress);

}  // namespace sextant::backup
