// `sextant backup start` and `stop`, for a whole cluster or for the database that the options name.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "cli/operations/backup/archive_setting.h"

namespace sextant::cli {

struct StartedArchive {
  backup::ArchiveSetting setting;
  bool is_restorable = false;
  size_t shards = 1;                        // of main, or of the named database
  std::vector<std::string> databases = {};  // empty: one was named
  bool has_catalog = false;
};
absl::StatusOr<StartedArchive> StartClusterArchive(const GlobalOptions& options,
                                                   const ArchiveFlags& flags);
absl::StatusOr<StoppedArchive> StopClusterArchive(const GlobalOptions& options);

// Waits until a new database can be restored from the cluster's archive, if that has one. The
// caller has released the cluster's lock. A failure is only a warning, because the database serves.
void AwaitArchiveOfNew(const GlobalOptions& options, const std::string& database);

}  // namespace sextant::cli
