// `sextant backup restore --dir` and `--into`: makes a new cluster, or a database of a running one,
// from a restored database.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/files/database_scan.h"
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

using WriteDatabase = std::function<absl::StatusOr<backup::CopiedDatabase>(file::AtomicFile*)>;

// Starts the cluster, and imports the database that `write` produces. ALREADY_EXISTS: the folder is
// not empty.
absl::StatusOr<backup::CopiedDatabase> RestoreCluster(const NewCluster& wanted,
                                                      const WriteDatabase& write);

// Creates the database `name` of the cluster that `options` name, unless it exists and is empty,
// and imports likewise. FAILED_PRECONDITION: it holds something.
absl::StatusOr<backup::CopiedDatabase> RestoreInto(GlobalOptions options, const std::string& name,
                                                   absl::Duration timeout,
                                                   const WriteDatabase& write);

}  // namespace sextant::cli
