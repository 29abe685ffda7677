// The shards of a database as one SQLite file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "common/file/atomic_file.h"
#include "sql/request/types.h"
#include "sql/shard/shard_map.h"

namespace sextant::backup {

// Writes all rows into the empty `file`. `shards` are in the order of their numbers, and show one
// cut. The result has one shard and keeps the shard keys. Its LSN is that of shard 0. One shard at
// a time lies beside the file.
absl::StatusOr<CopiedDatabase> MergeShards(const std::vector<PageSource>& shards,
                                           const file::AtomicFile& file, const Progress& progress);

// The same for shards that are SQLite files. The rows of `others` are added to the file `first`.
// Returns its pages.
absl::StatusOr<uint64_t> MergeShardFiles(const std::string& first,
                                         const std::vector<std::string>& others);

// Makes the SQLite file of a shard that of the same shard in a database on other `volumes`. It is
// swept, and `also` run on it.
absl::Status MoveShardFile(const std::string& path, size_t number,
                           const std::vector<VolumeId>& volumes,
                           const std::vector<sql::Statement>& also);

// At a cut, a prepare that a shard shows is undecided, and counts as rolled back.
bool ShowsPrepare(std::string_view page_one);
absl::Status ForgetPrepare(const file::File& shard);

// Of a SQLite file. Most have no map, and a damaged one counts as one shard too.
shard::ShardMap MapOfFile(const std::string& path);

// The pages of a file that MergeShards has written.
PageSource PagesOfMerged(const file::AtomicFile& file, const CopiedDatabase& merged);

// FAILED_PRECONDITION: the SQLite file at `path` is one of several shards.
absl::Status CheckIsWholeDatabase(const std::string& path);

}  // namespace sextant::backup
