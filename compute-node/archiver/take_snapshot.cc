// See snapshot.h. Proving is in verify_snapshot.cc.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "backup/archive/numbered_page.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "compute-node/archiver/foreign_page_check.h"
#include "compute-node/archiver/snapshot.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kPageChunkBytes = 4 << 20;
// For one page; a busy cluster must not cost hours of copying.
constexpr absl::Duration kPageTimeout = absl::Minutes(5);
constexpr absl::Duration kListingPause = absl::Milliseconds(500);

// What may be referred to: of a snapshot that is verified, for a chunk that was damaged there would
// be damaged for ever; and of this writer (backup/archive/page_index.h).
PageIndex IndexBefore(const Archive& archive, const SnapshotId& id) {
  const ArchiveCatalog catalog = archive.catalog();
  if (catalog.snapshots.empty()) return {};
  const Snapshot& last = catalog.snapshots.back();
  if (!last.is_verified || last.id.timeline() != id.timeline()) return {};
  return archive.GetIndex(last.id).value_or(PageIndex());
}

// The pages [first, first + count), and asks for as many that follow.
absl::StatusOr<std::string> ReadPages(compute::WriterVolume* volume, const compute::ReadView& view,
                                      uint64_t first, uint64_t count, uint64_t end) {
  std::vector<PageNo> ahead;
  for (uint64_t page = first + count; page < std::min(end, first + 2 * count); ++page) {
    ahead.push_back(PageNo(page));
  }
  volume->PrefetchScan(view, ahead);
  std::string pages;
  for (uint64_t page = first; page < first + count; ++page) {
    ASSIGN_OR_RETURN(const compute::PageRef image, volume->ReadPage(view, PageNo(page)));
    pages += image->bytes;
  }
  return pages;
}

absl::Status CheckIsKept(const ArchivedPoint& point) {
  if (point.view != nullptr) return absl::OkStatus();
  return absl::UnavailableError(Text("pages as of LSN ", point.lsn, " are not kept"));
}

// Stores the chunks of one snapshot, and lists them in its index.
class SnapshotWriter {
 public:
  SnapshotWriter(Archive* archive, const SnapshotId& id, PageIndex* index)
      : archive_(*archive), id_(id), index_(*index) {
    const PageIndex before = IndexBefore(*archive, id);
    if (before.is_sparse != index->is_sparse) return;
    for (size_t i = 0; i < before.chunks.size(); ++i) {
      before_[before.is_sparse ? before.chunks[i].number : i] = before.chunks[i];
    }
  }

  absl::Status PutChunk(uint64_t number, std::string_view bytes) {
    PageChunk chunk{PagesName(id_, number), DigestOf(bytes), index_.is_sparse ? number : 0};
    const auto same = before_.find(number);
    if (same != before_.end() && same->second.digest == chunk.digest) {
      chunk.name = same->second.name;
    } else {
      RETURN_IF_ERROR(archive_.Put(chunk.name, bytes));
    }
    index_.chunks.push_back(std::move(chunk));
    return absl::OkStatus();
  }

 private:
  Archive& archive_;
  const SnapshotId id_;
  PageIndex& index_;
  std::map<uint64_t, PageChunk> before_;  // by number
};

absl::Status PutDatabase(compute::WriterVolume* volume, const compute::ReadView& view,
                         const PageIndex& index, const Pace& pace, SnapshotWriter* writer) {
  RETURN_IF_ERROR(CheckVolumeHasOnlyDatabase(volume, view));
  for (uint64_t first = 0; first < index.pages; first += index.pages_in_chunk) {
    const uint64_t number = first / index.pages_in_chunk;
    ASSIGN_OR_RETURN(const std::string bytes,
                     ReadPages(volume, view, first, index.PagesIn(number), index.pages));
    RETURN_IF_ERROR(writer->PutChunk(number, bytes));
    RETURN_IF_ERROR(pace(bytes.size()));
  }
  return absl::OkStatus();
}

absl::Status PutUsedPages(compute::WriterVolume* volume, const ArchivedPoint& point,
                          const Pace& pace, PageIndex* index, SnapshotWriter* writer) {
  std::string bytes;
  uint64_t chunk = 0;
  const auto put = [&] {
    return bytes.empty() ? absl::OkStatus() : writer->PutChunk(chunk, std::exchange(bytes, {}));
  };
  const auto take = [&](uint64_t number, std::string_view page) -> absl::Status {
    if (number / index->pages_in_chunk != chunk) RETURN_IF_ERROR(put());
    chunk = number / index->pages_in_chunk;
    PutNumberedPage(&bytes, number, page);
    ++index->pages;
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(VisitUsedPages(volume, point, pace, take));
  return put();
}

}  // namespace

absl::StatusOr<uint64_t> CountDatabasePages(compute::WriterVolume* volume,
                                            const ArchivedPoint& point) {
  RETURN_IF_ERROR(CheckIsKept(point));
  ASSIGN_OR_RETURN(const compute::PageRef first, volume->ReadPage(*point.view, sql::kPageOne));
  RETURN_IF_ERROR(sql::CheckPageOne(first->bytes, volume->geometry().page_bytes));
  return sql::DatabasePages(first->bytes);
}

absl::Status VisitUsedPages(compute::WriterVolume* volume, const ArchivedPoint& point,
                            const Pace& pace, const TakeUsed& take) {
  RETURN_IF_ERROR(CheckIsKept(point));
  uint64_t bytes = 0;  // that `pace` was not told yet
  const auto read = [&](PageNo from) -> absl::StatusOr<compute::WrittenPages> {
    const Instant deadline = run::Now() + kPageTimeout;
    while (true) {
      RETURN_IF_ERROR(pace(std::exchange(bytes, 0)));
      absl::StatusOr<compute::WrittenPages> written = volume->ReadWritten(*point.view, from);
      const bool may_pass = absl::IsUnavailable(written.status()) && volume->CheckOpen().ok();
      if (!may_pass || run::Now() >= deadline) return written;
      run::Pause(kListingPause);
    }
  };
  absl::Status taken;
  const auto take_one = [&](uint64_t number, std::string_view page) {
    bytes += page.size();
    taken = take(number, page);
    return taken.ok();
  };
  RETURN_IF_ERROR(ScanUsedPages(volume->geometry().PageCount(), read, take_one));
  return taken;
}

absl::Status TakeSnapshot(compute::WriterVolume* volume, Archive* archive, const SnapshotId& id,
                          const ArchivedPoint& point, std::optional<uint64_t> pages,
                          const Pace& pace) {
  RETURN_IF_ERROR(CheckIsKept(point));
  point.view->SetPatience(kPageTimeout);
  PageIndex index{.page_bytes = volume->geometry().page_bytes,
                  .pages = pages.value_or(0),
                  .is_sparse = !pages.has_value()};
  index.pages_in_chunk = kPageChunkBytes / index.page_bytes;
  SnapshotWriter writer(archive, id, &index);
  const Pace renewing = Renewing(point, pace);
  RETURN_IF_ERROR(index.is_sparse ? PutUsedPages(volume, point, renewing, &index, &writer)
                                  : PutDatabase(volume, *point.view, index, renewing, &writer));
  return archive->PutIndex(id, index);
}

}  // namespace sextant::backup
