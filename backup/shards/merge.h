// The shards of a database as one SQLite file.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "common/file/atomic_file.h"

namespace sextant::backup {

// Writes all rows into the empty `file`. `shards` are in the order of their numbers, and show one
// cut. The result has one shard and keeps the shard keys. Its LSN is that of shard 0. One shard at
// a time lies beside the file.
absl::StatusOr<CopiedDatabase> MergeShards(const std::vector<PageSource>& shards,
                                           const file::AtomicFile& file, const Progress& progress);

// The pages of a file that MergeShards has written.
PageSource PagesOfMerged(const file::AtomicFile& file, const CopiedDatabase& merged);

// FAILED_PRECONDITION: the SQLite file at `path` is one of several shards.
absl::Status CheckIsWholeDatabase(const std::string& path);

}  // namespace sextant::backup
