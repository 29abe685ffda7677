// The content of a volume as of one moment, as a SQLite file or a sparse file (sparse_file.h).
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
#include "common/recovery/written_pages.h"

namespace sextant::backup {

// Told of bytes that are done, and of how many there are; 0: that is not known.
using Progress = std::function<void(uint64_t bytes, uint64_t of)>;

struct CopiedDatabase {
  uint32_t page_bytes = 0;
  uint64_t pages = 0;
  Lsn lsn;                 // the commit that it shows; of an import, its last
  bool is_sparse = false;  // then `pages` counts those that are in use

  uint64_t bytes() const { return pages * page_bytes; }
};

// Receives the file piece by piece, a SQLite file in whole pages; an error ends the scan with it.
using TakePages = std::function<absl::Status(std::string_view pages)>;

// Gives a volume's pages to `take`, from the first on, until that returns false or the volume ends.
// Returns the read point that they are of. If the first page says that the volume is copied
// sparsely, unused pages may be skipped.
using TakePage = std::function<bool(uint64_t number, std::string_view page)>;
using PageSource = std::function<absl::StatusOr<Lsn>(const TakePage& take)>;
// The pages that the compute node at `address` has as of `moment`.
PageSource PagesOfNode(const std::string& address, const RestorePoint& moment);
// The same through a client of the caller's, which must be physical for a raw volume.
absl::StatusOr<Lsn> ScanOnlyDatabase(client::Volume* volume, client::Moment moment,
                                     const TakePage& take);
// `read` gives the next written pages of a volume with `page_count` pages.
using ReadWritten = std::function<absl::StatusOr<compute::WrittenPages>(PageNo from)>;
// Gives those to `take` that hold something, until it returns false.
absl::Status ScanUsedPages(uint64_t page_count, const ReadWritten& read, const TakePage& take);
// A volume without a database has no pages. OUT_OF_RANGE: the moment is too long ago, or yet to
// come; FAILED_PRECONDITION: another engine has pages beside the database (foreign_pages.h).
absl::StatusOr<CopiedDatabase> ScanPages(const PageSource& source, const Progress& progress,
                                         const TakePages& take);

}  // namespace sextant::backup
