// Exports the database straight from the storage nodes, without a compute node.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "cli/command/context.h"
#include "common/file/atomic_file.h"
#include "common/recovery/stored_volume.h"

namespace sextant::cli {

struct StoredVolume {
  std::vector<std::string> addresses;
  VolumeId volume;  // as the storage nodes are asked for it
  bool is_branch = false;
};

// The storage nodes, members and spares, of the cluster or region in --dir, or those that the
// compute nodes at --endpoints name.
absl::StatusOr<StoredVolume> StorageEndpoints(const GlobalOptions& options);

// The best state that the storage nodes hold, if it may lack acknowledged commits.
struct LastResort {
  Lsn lsn;
  compute::PossibleLoss loss;
};
// Nullopt: the copies that answer have every acknowledged commit.
absl::StatusOr<std::optional<LastResort>> FindLastResort(const StoredVolume& stored);

// Writes a SQLite or sparse file that contains every commit acknowledged before the call. It needs
// three whole copies of each protection group and claims no epoch. UNAVAILABLE: too few copies
// answer. FAILED_PRECONDITION: it is a branch whose copy has not ended. Other errors as
// backup::ExportVolume. With `accepted`, it takes the best state that is left, if that reaches this
// LSN. `progressed` is called for each page.
absl::StatusOr<backup::CopiedDatabase> ExportFromStorage(
    const StoredVolume& stored, const std::string& path, file::Existing existing,
    std::optional<Lsn> accepted = std::nullopt, const std::function<void()>& progressed = [] {});

}  // namespace sextant::cli
