// ClusterRestore: the part of `sextant cluster restore` that reads the archive, and fills a new
// cluster of agents with its databases.
//
// The catalog records the restore until it has finished. A repeated command keeps the databases
// that it records as complete, and begins the others again.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/creation.h"
#include "backup/archive/restore_point.h"
#include "backup/shards/archived_shards.h"
#include "cli/command/context.h"
#include "cli/operations/backup/archive_list.h"

namespace sextant::cli {

struct ClusterRestoreFlags {
  std::string from, key_file;
  std::string cluster;  // 16 hex digits; empty: the only one in the target
  backup::RestorePoint as_of;
  std::vector<std::string> skip;  // databases
};

class ClusterRestore {
 public:
  // Checks that the archive covers the time for every database. It needs no cluster.
  static absl::StatusOr<ClusterRestore> Prepare(const ClusterRestoreFlags& flags);

  // What the new cluster is to be set up with.
  fleet::NewDatabase main() const;
  uint64_t original() const { return archived_.stamp().cluster(); }
  // `timeout`: for each database to serve. FAILED_PRECONDITION: the cluster is not new.
  absl::Status Run(const GlobalOptions& options, absl::Duration timeout) const;

 private:
  explicit ClusterRestore(ClusterRestoreFlags flags) : flags_(std::move(flags)) {}

  absl::Status ReadCatalog();
  absl::Status FindArchives();
  void FindEnds();
  absl::Status Begin(const GlobalOptions& options) const;
  absl::Status RestoreOne(const GlobalOptions& options, const fleet::DatabaseRecord& database,
                          absl::Duration timeout) const;
  absl::Status ApplySettings(fleet::RemoteCluster* cluster, absl::Duration timeout) const;

  ClusterRestoreFlags flags_;
  fleet::Catalog archived_;
  std::map<std::string, backup::ArchivedShards> archives_;  // of the databases to restore
  std::map<std::string, ArchiveEnd> ends_;                  // of those archives
};

}  // namespace sextant::cli
