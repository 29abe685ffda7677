// See snapshot.h. Proving is in verify_snapshot.cc.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/sqlite/page_one.h"
#include "compute-node/archiver/foreign_page_check.h"
#include "compute-node/archiver/snapshot.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kPageChunkBytes = 4 << 20;
// For one page; a busy cluster must not cost hours of copying.
constexpr absl::Duration kPageTimeout = absl::Minutes(5);

// What may be referred to: of a snapshot that is verified, for a chunk that was damaged there would
// be damaged for ever; and of this writer (moments/page_index.h).
std::optional<PageIndex> IndexBefore(const Archive& archive, const SnapshotId& id) {
  const Catalog catalog = archive.catalog();
  if (catalog.snapshots.empty()) return std::nullopt;
  const Snapshot& last = catalog.snapshots.back();
  if (!last.is_verified || last.id.timeline() != id.timeline()) return std::nullopt;
  absl::StatusOr<PageIndex> index = archive.GetIndex(last.id);
  if (!index.ok()) return std::nullopt;
  return *std::move(index);
}

// The pages [first, first + count), and asks for as many that follow.
absl::StatusOr<std::string> ReadPages(compute::WriterVolume* volume, const compute::ReadView& view,
                                      uint64_t first, uint64_t count, uint64_t end) {
  std::vector<PageNo> ahead;
  for (uint64_t page = first + count; page < std::min(end, first + 2 * count); ++page) {
    ahead.push_back(PageNo(page));
  }
  volume->Prefetch(view, ahead);
  std::string pages;
  for (uint64_t page = first; page < first + count; ++page) {
    ASSIGN_OR_RETURN(const compute::PageRef image, volume->ReadPage(view, PageNo(page)));
    pages += image->bytes;
  }
  return pages;
}

}  // namespace

absl::StatusOr<uint64_t> CountDatabasePages(compute::WriterVolume* volume,
                                            const ArchivedPoint& point) {
  if (point.view == nullptr) {
    return absl::UnavailableError(Text("pages as of LSN ", point.lsn, " are not kept"));
  }
  ASSIGN_OR_RETURN(const compute::PageRef first, volume->ReadPage(*point.view, sql::kPageOne));
  RETURN_IF_ERROR(sql::CheckPageOne(first->bytes, volume->geometry().page_bytes));
  return sql::DatabasePages(first->bytes);
}

absl::Status TakeSnapshot(compute::WriterVolume* volume, Archive* archive, const SnapshotId& id,
                          const ArchivedPoint& point, uint64_t pages, const Pace& pace) {
  point.view->SetPatience(kPageTimeout);
  RETURN_IF_ERROR(CheckVolumeHasOnlyDatabase(volume, *point.view));
  PageIndex index{.page_bytes = volume->geometry().page_bytes, .pages = pages};
  index.pages_in_chunk = kPageChunkBytes / index.page_bytes;
  const std::optional<PageIndex> before = IndexBefore(*archive, id);
  for (uint64_t first = 0; first < pages; first += index.pages_in_chunk) {
    const size_t number = index.chunks.size();
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadPages(volume, *point.view, first, index.PagesIn(number), pages));
    PageChunk chunk{PagesName(id, number), DigestOf(bytes)};
    if (before && number < before->chunks.size() && before->chunks[number].digest == chunk.digest) {
      chunk.name = before->chunks[number].name;
    } else {
      RETURN_IF_ERROR(archive->Put(chunk.name, bytes));
    }
    index.chunks.push_back(std::move(chunk));
    RETURN_IF_ERROR(pace(bytes.size()));
  }
  return archive->Put(FolderOf(id) + kIndex, EncodePageIndex(index));
}

}  // namespace sextant::backup
