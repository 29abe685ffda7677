// Exports the database straight from the storage nodes, without a compute node.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "cli/operations/cluster/cluster.h"
#include "common/file/atomic_file.h"
#include "common/recovery/stored_volume.h"

namespace sextant::cli {

// The id of the volume itself. UNAVAILABLE: no storage node that answers has it.
absl::StatusOr<VolumeId> IdOfStored(const StoredVolume& stored);

// The best state that the storage nodes hold, if it may lack acknowledged commits.
struct LastResort {
  Lsn lsn;
  compute::PossibleLoss loss;
};
// Nullopt: the copies that answer have every acknowledged commit.
absl::StatusOr<std::optional<LastResort>> FindLastResort(const StoredVolume& stored);

// The pages with every commit that was acknowledged before they are read. It needs three whole
// copies of each protection group and claims no epoch. UNAVAILABLE: too few copies answer.
// FAILED_PRECONDITION: it is a branch whose copy has not ended. With `accepted`, it takes the best
// state that is left, if that reaches this LSN. `progressed` is called for each page.
backup::PageSource PagesOfStorage(const StoredVolume& stored, std::optional<Lsn> accepted,
                                  const std::function<void()>& progressed);
// Writes them to a SQLite or sparse file. Other errors as backup::ExportVolume.
absl::StatusOr<backup::CopiedDatabase> ExportFromStorage(const StoredVolume& stored,
                                                         const std::string& path,
                                                         file::Existing existing);

}  // namespace sextant::cli
