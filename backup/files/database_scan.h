// The database of a volume as of one moment, page after page, as a SQLite file has them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/restore_point.h"
#include "client/volume.h"
#include "common/log/lsn.h"

namespace sextant::backup {

// Told of bytes that are done, and of how many there are.
using Progress = std::function<void(uint64_t bytes, uint64_t of)>;

struct CopiedDatabase {
  uint32_t page_bytes = 0;
  uint64_t pages = 0;
  Lsn lsn;  // the commit that it shows; of an import, its last

  uint64_t bytes() const { return pages * page_bytes; }
};

// Receives whole pages; an error ends the scan with it.
using TakePages = std::function<absl::Status(std::string_view pages)>;

// `address`: of a compute node. A volume without a database has no pages. OUT_OF_RANGE: the moment
// is too long ago, or yet to come; INVALID_ARGUMENT: the volume is another engine's; UNIMPLEMENTED:
// the node is of a release that cannot do it; FAILED_PRECONDITION: another engine has pages beside
// the database (foreign_pages.h).
absl::StatusOr<CopiedDatabase> ScanDatabase(const std::string& address, const RestorePoint& moment,
                                            const Progress& progress, const TakePages& take);

// Gives a volume's pages to `take`, from the first on, until that returns false or the volume ends.
// Returns the read point that they are of.
using TakePage = std::function<bool(std::string_view page)>;
using PageSource = std::function<absl::StatusOr<Lsn>(const TakePage& take)>;
// The pages that the compute node at `address` has as of `moment`.
PageSource PagesOfNode(const std::string& address, const RestorePoint& moment);
// The same through a client of the caller's.
absl::StatusOr<Lsn> ScanOnlyDatabase(client::Volume* volume, client::Moment moment,
                                     const TakePage& take);
// As ScanDatabase, from any source.
absl::StatusOr<CopiedDatabase> ScanPages(const PageSource& source, const Progress& progress,
                                         const TakePages& take);

}  // namespace sextant::backup
