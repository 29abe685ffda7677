// RocksDbStore: page versions. See rocksdb_store_impl.h.
#include <algorithm>
#include <array>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "storage-node/store/rocksdb_cursor.h"
#include "storage-node/store/rocksdb_manifest.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

constexpr Lsn kMaxLsn{UINT64_MAX};
constexpr PageNo kMaxPage{UINT64_MAX};
constexpr size_t kReadAheadBytesPerPage = 512, kMostPagesAhead = 256;
constexpr uint64_t kStoredBytesOfZeros = 512;  // at most, of a compressed page with its key

// For so many close pages, one walk over all tables costs less than a lookup of each page, which
// can skip tables.
constexpr size_t kMinPagesOfWalk = 8;

// The first pages that ascend in small steps on average. A raw volume leaves every other extent
// out.
std::span<const PageNo> DenseBeginning(std::span<const PageNo> pages) {
  constexpr uint64_t kMaxMeanStep = 4, kMaxFirstStep = 64;
  size_t count = 1;
  while (count < pages.size() && pages[count - 1] < pages[count] &&
         pages[count] - pages.front() <= kMaxMeanStep * count + kMaxFirstStep) {
    ++count;
  }
  return pages.first(count);
}

absl::StatusOr<std::optional<PageNo>> ScanVersions(
    Cursor& it, SegmentId segment, PageNo from, const PageRange& range, size_t limit,
    const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit) {
  PageNo page = from;
  std::optional<PageNo> visited;  // the last one, to count pages and not versions
  size_t pages = 0;
  it.Seek(PageKey(segment, page, kMaxLsn));
  while (true) {
    Lsn lsn;
    absl::StatusOr<page::PageImage> image;
    const bool is_found = it.Valid();
    if (is_found) {
      if (!ParsePageKey(it.key(), segment, &page, &lsn)) return std::nullopt;
      image = DecodePage(segment, page, lsn, it.value());
    } else if (IsDamage(it.status())) {
      if (page > range.last) return std::nullopt;
      page = std::max(page, range.first);
      image = FromRocks(it.status(), Text("scan page ", page));
    } else {
      RETURN_IF_ERROR(FromRocks(it.status(), "scan pages"));
      return std::nullopt;
    }
    if (visited != page && pages++ == limit) return page;
    visited = page;
    visit(page, lsn, image);
    if (is_found) {
      it.Next();
    } else {  // on to the first page behind the damaged block, number by number
      page = page.Next();
      it.Seek(PageKey(segment, page, kMaxLsn));
    }
  }
}

}  // namespace

std::unique_ptr<Cursor> RocksDbStore::OpenPages(SegmentId segment,
                                                const rocksdb::ReadOptions& how) {
  const auto open = [&](Cursor::Tombstones tombstones) {
    return std::make_unique<Cursor>(db_, family(kPages), SegmentEndKey(segment), how, tombstones);
  };
  if (!replaced_->MayHaveDroppedPages(segment)) {
    std::unique_ptr<Cursor> it = open(Cursor::Tombstones::kNone);
    if (!replaced_->MayHaveDroppedPages(segment)) return it;  // no drop came in between
  }
  return open(Cursor::Tombstones::kMayChange);
}

FoundPage RocksDbStore::VersionAt(const Cursor& it, SegmentId segment, PageNo page) {
  if (!it.status().ok()) return Read(it.status(), Text("read page ", page));
  Lsn lsn;
  if (!it.Valid() || !ParsePageKey(it.key(), segment, page, &lsn)) {
    return std::optional<page::PageImage>();
  }
  ASSIGN_OR_RETURN(page::PageImage image, DecodePage(segment, page, lsn, it.value()));
  return std::optional<page::PageImage>(std::move(image));
}

FoundPage RocksDbStore::ReadPage(SegmentId segment, PageNo page, Lsn at_or_below) {
  rocksdb::ReadOptions read;
  read.prefix_same_as_start = true;
  const std::unique_ptr<Cursor> it = OpenPages(segment, read);
  it->Seek(PageKey(segment, page, at_or_below));
  return VersionAt(*it, segment, page);
}

std::vector<FoundPage> RocksDbStore::ReadPages(SegmentId segment, std::span<const PageNo> pages,
                                               Lsn at_or_below) {
  std::vector<std::span<const PageNo>> parts;
  for (size_t at = 0; at < pages.size(); at += parts.back().size()) {
    const std::span<const PageNo> dense = DenseBeginning(pages.subspan(at));
    parts.push_back(dense.first(dense.size() >= kMinPagesOfWalk ? dense.size() : 1));
  }
  std::vector<FoundPage> found(pages.size());
  parallel_reads_.Run(parts.size(), [&](size_t index) {
    const std::span<const PageNo> part = parts[index];
    FoundPage& first = found[part.data() - pages.data()];
    if (part.size() > 1) return WalkPages(segment, part, at_or_below, &first);
    first = ReadPage(segment, part.front(), at_or_below);
  });
  return found;
}

void RocksDbStore::WalkPages(SegmentId segment, std::span<const PageNo> pages, Lsn at_or_below,
                             FoundPage* found) {
  rocksdb::ReadOptions walk = walk_;
  // Each version is a block, and would be a system call. What is read past the run is wasted.
  walk.readahead_size = std::min(pages.size(), kMostPagesAhead) * kReadAheadBytesPerPage;
  const std::unique_ptr<Cursor> it = OpenPages(segment, walk);
  for (const PageNo page : pages) {
    it->Advance(PageKey(segment, page, at_or_below));
    // The damage that a walk meets may be that of another page.
    *found++ =
        it->status().ok() ? VersionAt(*it, segment, page) : ReadPage(segment, page, at_or_below);
  }
}

absl::Status RocksDbStore::WritePage(SegmentId segment, PageNo page, const page::PageImage& image) {
  RETURN_IF_ERROR(first_error_->Get());
  const bool is_erased = page::IsBlank(image.bytes);
  const uint64_t stored_bytes = is_erased ? kStoredBytesOfZeros : image.bytes.size();
  RETURN_IF_ERROR(room_->CheckUpkeep(stored_bytes));
  if (room_->NotePageVersion(stored_bytes)) RETURN_IF_ERROR(FlushPages());
  dropper_->AwaitSegment(segment);
  const std::string key = PageKey(segment, page, image.lsn);
  const std::string crc = EncodePageCrc(segment, page, image);
  const rocksdb::Slice key_part(key);
  const std::array<rocksdb::Slice, 2> value_parts = {AsSlice(crc), AsSlice(image.bytes)};
  rocksdb::WriteBatch batch;
  batch.Put(family(kPages), rocksdb::SliceParts(&key_part, 1),
            rocksdb::SliceParts(value_parts.data(), static_cast<int>(value_parts.size())));
  if (is_erased) reclaimer_->PageErased(segment, page, image);
  return Written(db_->Write(no_wal_, &batch), "store page version");
}

absl::Status RocksDbStore::FlushPages() {
  RETURN_IF_ERROR(first_error_->Get());
  RETURN_IF_ERROR(Written(db_->Flush({}, family(kPages)), "flush page versions"));
  Surroundings seen;
  absl::Status status = NoteManifest(db_, &seen);
  if (status.ok()) status = witness_->SaveManifest(seen.manifest_number, seen.manifest_bytes);
  return status.ok() ? status : first_error_->Set(std::move(status));
}

uint64_t RocksDbStore::EstimatePageBytes(SegmentId segment) const {
  const std::string begin = SegmentKey(segment), end = SegmentEndKey(segment);
  const rocksdb::Range range(begin, end);
  rocksdb::SizeApproximationOptions how;
  how.include_memtables = true;
  uint64_t bytes = 0;
  return db_->GetApproximateSizes(how, family(kPages), &range, 1, &bytes).ok() ? bytes : 0;
}

bool RocksDbStore::MayHaveUnflushedPages() {
  return HasMemtableEntries(db_, family(kPages)) || repair_mark_->has_lost_flush();
}

absl::StatusOr<std::optional<page::PageImage>> RocksDbStore::ReadFlushedPage(SegmentId segment,
                                                                             PageNo page, Lsn lsn) {
  rocksdb::ReadOptions read;
  read.read_tier = rocksdb::kPersistedTier;  // not the memtables, where no WAL has what they hold
  rocksdb::PinnableSlice value;
  const rocksdb::Status status =
      db_->Get(read, family(kPages), PageKey(segment, page, lsn), &value);
  if (repair_mark_->has_lost_flush()) {
    return absl::DataLossError(
        "the disk has lost a table of page versions, which the next start repairs");
  }
  if (status.IsNotFound()) return std::optional<page::PageImage>();
  RETURN_IF_ERROR(Read(status, Text("read flushed page ", page)));
  ASSIGN_OR_RETURN(page::PageImage image, DecodePage(segment, page, lsn, AsView(value)));
  return std::optional<page::PageImage>(std::move(image));
}

PageRange PagesOf(const SegmentState& state) {
  const uint64_t first = state.segment.pg.value() * state.descriptor.geometry.pages_per_pg;
  return {PageNo(first), PageNo(first + state.descriptor.geometry.pages_per_pg - 1)};
}

// Where a walk through damage begins and ends.
PageRange RocksDbStore::PagesOfSegment(SegmentId segment) const {
  const std::optional<SegmentState> state = witness_->State(segment);
  return state ? PagesOf(*state) : PageRange{PageNo(0), kMaxPage};
}

absl::StatusOr<std::vector<PageNo>> RocksDbStore::ListPages(SegmentId segment, PageNo from,
                                                            size_t limit) {
  const std::unique_ptr<Cursor> cursor = OpenPages(segment, walk_);
  Cursor& it = *cursor;
  const PageRange range = PagesOfSegment(segment);
  std::vector<PageNo> pages;
  for (PageNo next = from; pages.size() < limit;) {
    it.Seek(PageKey(segment, next, kMaxLsn));
    PageNo page = next;
    Lsn lsn;
    if (IsDamage(it.status())) {
      repair_mark_->SetVerify();
      if (next > range.last) break;
      page = std::max(next, range.first);  // a damaged block: it may hold this page
    } else {
      RETURN_IF_ERROR(FromRocks(it.status(), "list pages"));
      if (!it.Valid() || !ParsePageKey(it.key(), segment, &page, &lsn)) break;
    }
    pages.push_back(page);
    next = page.Next();
  }
  return pages;
}

absl::StatusOr<std::optional<PageNo>> ScanPageFamily(
    rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, SegmentId segment, PageNo from,
    const PageRange& range, size_t limit,
    const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit) {
  rocksdb::ReadOptions walk;
  walk.total_order_seek = true;
  walk.fill_cache = false;
  Cursor it(db, family, SegmentEndKey(segment), walk, Cursor::Tombstones::kMayChange);
  return ScanVersions(it, segment, from, range, limit, visit);
}

absl::StatusOr<std::optional<PageNo>> RocksDbStore::ScanPages(
    SegmentId segment, PageNo from, size_t limit,
    const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit) {
  return ScanVersions(*OpenPages(segment, walk_), segment, from, PagesOfSegment(segment), limit,
                      [&](PageNo page, Lsn lsn, const absl::StatusOr<page::PageImage>& image) {
                        if (lsn == Lsn() && absl::IsDataLoss(image.status()))
                          repair_mark_->SetVerify();
                        visit(page, lsn, image);
                      });
}

absl::Status RocksDbStore::DropPageVersion(SegmentId segment, PageNo page, Lsn lsn) {
  RETURN_IF_ERROR(first_error_->Get());
  return Written(db_->Delete(no_wal_, family(kPages), PageKey(segment, page, lsn)),
                 "drop a page version");
}

absl::Status RocksDbStore::DropPageVersions(SegmentId segment, PageNo page, Lsn below) {
  RETURN_IF_ERROR(first_error_->Get());
  if (below == Lsn()) return absl::OkStatus();
  const std::unique_ptr<Cursor> it = OpenPages(segment, walk_);
  it->Seek(PageKey(segment, page, Lsn(below.value() - 1)));
  for (Lsn lsn; it->Valid() && ParsePageKey(it->key(), segment, page, &lsn); it->Next())
    RETURN_IF_ERROR(DropPageVersion(segment, page, lsn));
  // What cannot be read, and what lies behind it, stays until the table is rewritten.
  const absl::Status read = Read(it->status(), Text("drop versions of page ", page));
  return absl::IsDataLoss(read) ? absl::OkStatus() : read;
}

absl::Status RocksDbStore::DropOlderVersions(SegmentId segment, std::span<const PageVersion> kept) {
  const std::optional<SegmentState> state = witness_->State(segment);
  if (!kept.empty() && state.has_value()) {
    replaced_->RaiseFloor(segment, std::ranges::max(kept, {}, &PageVersion::lsn).lsn);
    reclaimer_->VersionsReplaced(segment, kept.size() * state->descriptor.geometry.page_bytes);
  }
  return first_error_->Get();
}

}  // namespace sextant::storage
