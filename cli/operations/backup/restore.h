// `sextant backup restore --dir` and `--into`: makes a new cluster, or a database of a running one,
// from a restored database.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/files/database_scan.h"
#include "backup/shards/archived_shards.h"
#include "cli/command/context.h"
#include "common/file/atomic_file.h"

namespace sextant::cli {

struct NewCluster {
  std::string dir;
  // Unset: it is not known whether the original was secure. The cluster is then secure if the
  // database has users, because users of a secure cluster need not include an admin.
  std::optional<bool> is_secure;
  absl::Duration timeout;  // for the cluster to serve
};

// What a restore has written into the file that it was given.
struct WrittenDatabase {
  backup::CopiedDatabase first;  // the whole database, or shard 0
  VolumeId original = {};        // of which it is a copy
  // Scratch files with the further shards, by their numbers.
  std::vector<std::unique_ptr<file::AtomicFile>> others = {};
  size_t merged = 0;  // further shards whose rows were added to the first

  uint64_t bytes() const;
};
using WriteDatabase = std::function<absl::StatusOr<WrittenDatabase>(file::AtomicFile*)>;

// Prints what the integrity check has found, if anything.
void WarnOfDatabase(const std::string& fault);
// Writes shard 0 into `file`, and the further shards beside it.
absl::StatusOr<WrittenDatabase> WriteFromArchive(const backup::ArchivedShards& archives,
                                                 const backup::RestorePoint& moment,
                                                 const file::AtomicFile& file);

// Whether it has no tables and no users, and is no raw volume.
absl::StatusOr<bool> IsEmptyDatabase(const GlobalOptions& options);

// Makes `file` the whole database, on one shard.
absl::Status MergeWrittenShards(const file::AtomicFile& file, WrittenDatabase* database);

// Starts the cluster, and imports the database that `write` produces. ALREADY_EXISTS: the folder is
// not empty.
absl::StatusOr<WrittenDatabase> RestoreCluster(const NewCluster& wanted,
                                               const WriteDatabase& write);

// Creates the database `name` of the cluster that `options` name, unless it exists and is empty,
// and imports likewise. Only main gets shards. FAILED_PRECONDITION: it holds something.
// If its original serves in this cluster, the copy takes the present users of that.
// `record` is called when the volume has all its data, before a new database is revealed.
absl::StatusOr<WrittenDatabase> RestoreInto(const GlobalOptions& options, const std::string& name,
                                            absl::Duration timeout, const WriteDatabase& write,
                                            std::optional<uint32_t> readers = {},
                                            const std::function<absl::Status()>& record = nullptr);

}  // namespace sextant::cli
