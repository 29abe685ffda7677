// Where a full backup or an export reads a database that has no shards.
//
// A reader is never the source of the present state, because it may lack acknowledged commits.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "backup/archive/restore_point.h"
#include "backup/files/database_scan.h"
#include "cli/operations/cluster/cluster.h"

namespace sextant::cli {

struct CopyRequest {
  backup::RestorePoint as_of = {};
  bool from_storage = false;
  std::optional<Lsn> accepted = {};  // as in PagesOfStorage
};

struct CopySource {
  std::string node = {};        // its address; empty: the storage nodes
  VolumeId volume = {};         // as that node knows it
  std::string old_region = {};  // Unless it is empty, the copy is of this region, and possibly old.
};

// The writer, else the storage nodes. In a region that the user has named, the mirror counts as
// the writer. UNAVAILABLE: no source is known to be current.
absl::StatusOr<CopySource> ChooseCopySource(const Cluster& cluster, const CopyRequest& request);

// Calls `copy` with the pages of that source, and again with those of the storage nodes if the
// writer is lost meanwhile. Standard error tells of any source but the writer.
using CopyPages = std::function<absl::Status(const backup::PageSource& pages, VolumeId volume)>;
absl::Status CopyDatabase(const GlobalOptions& options, const CopyRequest& request,
                          const CopyPages& copy);

bool IsOutage(const absl::Status& status);

}  // namespace sextant::cli
