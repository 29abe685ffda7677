// Taking a snapshot of a volume's pages into its archive, and proving it.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/catalog.h"
#include "backup/restore/replay.h"
#include "backup/store/archive.h"
#include "compute-node/archiver/archived_point.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

// The same pace, whose every step also renews the point. Both must outlive it.
inline Pace Renewing(const ArchivedPoint& point, const Pace& pace) {
  return [&point, &pace](uint64_t bytes) {
    if (bytes > 0) point.Renew();
    return pace(bytes);
  };
}

// How long the database is as of the point. INVALID_ARGUMENT: the volume is another engine's.
absl::StatusOr<uint64_t> CountDatabasePages(compute::WriterVolume* volume,
                                            const ArchivedPoint& point);

// Gives the pages that hold something as of the point to `take`, in order.
using TakeUsed = std::function<absl::Status(uint64_t number, std::string_view page)>;
absl::Status VisitUsedPages(compute::WriterVolume* volume, const ArchivedPoint& point,
                            const Pace& pace, const TakeUsed& take);

// Pages that have not changed since the snapshot before, if that is this writer's and verified, are
// not stored again. `pages`: CountDatabasePages, or nullopt for a sparse snapshot.
absl::Status TakeSnapshot(compute::WriterVolume* volume, Archive* archive, const SnapshotId& id,
                          const ArchivedPoint& point, std::optional<uint64_t> pages,
                          const Pace& pace);

// Restores it into a scratch file, follows the log to the newest `point`, and compares every page
// of the database with the volume at that LSN; then SQLite checks a file that is not sparse, and
// what it finds is a warning about the database, not damage of the snapshot. Before, it follows the
// log from the verified snapshot before to this one, so that every chunk of the log is read once.
// Notes in the archive what came of it, also of others that turn out to be damaged. OK: it was
// tried. An error: it could not be.
absl::Status VerifySnapshot(compute::WriterVolume* volume, Archive* archive,
                            const Snapshot& snapshot, const std::function<ArchivedPoint()>& point,
                            const Pace& pace);

}  // namespace sextant::backup
