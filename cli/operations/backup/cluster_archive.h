// `sextant backup start` and `stop` for a whole cluster of agents.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "cli/operations/backup/archive_setting.h"

namespace sextant::cli {

// With --database, with --endpoints or without agents, these concern one database.
absl::Status StartClusterArchive(const GlobalOptions& options, const ArchiveFlags& flags);
absl::Status StopClusterArchive(const GlobalOptions& options);

// Waits until a new database can be restored from the cluster's archive, if that has one. The
// caller has released the cluster's lock. A failure is only a warning, because the controller goes
// on trying.
void AwaitArchiveOfNew(const GlobalOptions& options, const std::string& database);

}  // namespace sextant::cli
