// See foreign_page_finder.h. SQLite's pages: https://www.sqlite.org/fileformat2.html, sections 1.5
// to 1.8.
#include "backup/files/foreign_page_finder.h"

#include <algorithm>
#include <cstdint>

#include "backup/archive/setting.h"
#include "common/base/big_endian.h"
#include "common/base/coding.h"
#include "common/page/scratch.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

// Pages that SQLite frees in the transaction that added them may never be written. But it writes
// one page of the free list for every page_bytes / 4 of them. A gap may span so many of those.
constexpr uint64_t kFreeListPagesPerGap = 8;
// A page links to none that lies further behind it. Text read as a page number is much larger.
constexpr uint32_t kMaxLinkDistance = 1 << 24;

bool IsTreePage(std::string_view page) {
  const bool is_interior = page[0] == 2 || page[0] == 5;
  if (!is_interior && page[0] != 10 && page[0] != 13) return false;
  const uint32_t header_bytes = is_interior ? 12 : 8;
  const uint32_t cells = GetBigEndian(page, 3, 2);
  const uint32_t content = GetBigEndian(page, 5, 2) == 0 ? 65536 : GetBigEndian(page, 5, 2);
  if (content < header_bytes + 2 * cells || content > page.size()) return false;
  for (uint32_t cell = 0; cell < cells; ++cell) {
    const uint32_t offset = GetBigEndian(page, header_bytes + 2 * cell, 2);
    if (offset < content || offset >= page.size()) return false;
  }
  return true;
}

// Overflow pages and the free list begin with the number of the next page, or with zero.
bool MayBeLinkedPage(PageNo number, std::string_view page) {
  return sql::ReadBigEndian32(page.data()) <= number.value() + kMaxLinkDistance;
}

// Entries of five bytes, each with a type of at most 5.
bool MayBePointerMap(std::string_view page) {
  for (size_t entry = 0; entry + 5 <= page.size(); entry += 5) {
    if (static_cast<uint8_t>(page[entry]) > 5) return false;
  }
  return true;
}

// docs/design/formats.md, "Prepared commit".
bool BeginsPreparedCommit(std::string_view page) {
  constexpr uint32_t kShardLimit = 1 << 16;
  uint32_t version = 0, home = 0, shard = 0;
  uint64_t id = 0, home_volume = 0, volume = 0;
  return GetFixed32(&page, &version) && GetFixed64(&page, &id) && GetFixed32(&page, &home) &&
         GetFixed64(&page, &home_volume) && GetFixed32(&page, &shard) &&
         GetFixed64(&page, &volume) && version == 1 && home < kShardLimit && shard < kShardLimit &&
         home_volume > UINT32_MAX && volume > UINT32_MAX;
}

// Zeros, a scratch page, or the archive's setting in its place.
bool HoldsNobodysData(PageNo number, std::string_view page) {
  if (number == SettingPage(static_cast<uint32_t>(page.size()))) return IsFreeForSetting(page);
  return page::IsBlankOrScratch(page);
}

}  // namespace

ForeignPageFinder::ForeignPageFinder(const page::PageImage& page_one)
    : has_database_(sql::IsSqliteDatabase(page_one.bytes)),
      resized_by_(page_one.lsn),
      begin_(std::max<uint64_t>(sql::DatabasePages(page_one.bytes), 1)),
      next_(begin_) {}

bool ForeignPageFinder::LooksOwn(PageNo number, std::string_view page) const {
  if (IsTreePage(page) || HoldsNobodysData(number, page)) return true;
  return !has_database_ && (MayBeLinkedPage(number, page) || MayBePointerMap(page));
}

bool ForeignPageFinder::IsNear(PageNo number, size_t page_bytes) const {
  return number.value() - next_.value() <= kFreeListPagesPerGap * page_bytes / 4;
}

// For a page that does not say what it is.
bool ForeignPageFinder::IsLeftover(PageNo number, const page::PageImage& image) const {
  // SQLite changes page one when it shrinks, and writes nothing behind its end.
  if (has_database_ && image.lsn > resized_by_) return false;
  // What remains of a prepared commit that was partly overwritten can hold any bytes.
  if (has_database_ && number == next_) return true;
  return IsNear(number, image.bytes.size()) &&
         (MayBeLinkedPage(number, image.bytes) || MayBePointerMap(image.bytes));
}

bool ForeignPageFinder::Take(PageNo number, const page::PageImage& image) {
  // One of its pages may be zeros, and never written.
  is_in_prepared_commit_ &= number <= next_.Next();
  if (IsTreePage(image.bytes)) {
    has_seen_tree_ = true;
    unproven_.reset();
  } else if (is_in_prepared_commit_ || (has_database_ && BeginsPreparedCommit(image.bytes))) {
    is_in_prepared_commit_ = true;
  } else if (HoldsNobodysData(number, image.bytes)) {
    if (!IsNear(number, image.bytes.size())) return true;
  } else if (!IsLeftover(number, image)) {
    found_ = number;
    is_import_unfinished_ =
        number == PageNo(kImportNotePage) && ClaimOf(image.bytes) != ImportClaim::kNone;
    return false;
  } else if (!has_database_ && !has_seen_tree_ && !unproven_) {
    unproven_ = number;
  }
  next_ = number.Next();
  return true;
}

}  // namespace sextant::backup
