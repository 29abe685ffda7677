// See foreign_page_check.h.
#include "compute-node/archiver/foreign_page_check.h"

#include <memory>
#include <set>

#include "backup/files/foreign_pages.h"
#include "backup/files/sparse_file.h"
#include "common/base/status.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {

absl::Status CheckVolumeHasOnlyDatabase(compute::WriterVolume* volume,
                                        const compute::ReadView& view) {
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume->ReadPage(view, sql::kPageOne));
  return CheckOnlyDatabase(*page_one, volume->geometry().PageCount(),
                           [&](PageNo from) { return volume->ReadWritten(view, from); });
}

absl::Status CheckLogHasOnlyDatabase(compute::WriterVolume* volume,
                                     const std::vector<log::RedoRecord>& records, bool is_sparse) {
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view, volume->OpenView(volume->vdl()));
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume->ReadPage(*view, sql::kPageOne));
  if (IsCopiedSparsely(page_one->bytes) != is_sparse) {
    return absl::OutOfRangeError("another engine has taken the first page of the volume");
  }
  if (is_sparse) return absl::OkStatus();
  const ForeignPageFinder finder(*page_one);
  std::set<PageNo> behind;
  bool is_own = false;  // a commit that begins with page one, as the prepare of a shard does
  for (const log::RedoRecord& record : records) {
    is_own |= record.header.page == sql::kPageOne;
    if (!is_own && record.header.page >= finder.begin()) behind.insert(record.header.page);
    is_own &= !record.header.is_cpl;
  }
  for (const PageNo number : behind) {
    ASSIGN_OR_RETURN(const compute::PageRef page, volume->ReadPage(*view, number));
    // The archive takes the log of an import as it comes, and a restore checks the note.
    if (ClaimOf(page->bytes) == ImportClaim::kSqlPages) continue;
    if (!finder.LooksOwn(number, page->bytes)) return CheckVolumeHasOnlyDatabase(volume, *view);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> NeedsSparseSnapshots(compute::WriterVolume* volume) {
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view, volume->OpenView(volume->vdl()));
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume->ReadPage(*view, sql::kPageOne));
  return IsCopiedSparsely(page_one->bytes);
}

}  // namespace sextant::backup
