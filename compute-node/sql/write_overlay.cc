// See write_overlay.h.
#include "compute-node/sql/write_overlay.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/page/delta.h"
#include "compute-node/sql/truncation_note.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// Header, links and checksum of one redo record, about.
constexpr uint64_t kRecordOverheadBytes = 24;

// Pages asked for ahead of those that are there: enough to keep storage nodes busy, and little
// enough that another session's page does not wait behind a whole transaction.
constexpr size_t kPagesAhead = 512;

}  // namespace

void WriteOverlay::Open(uint64_t size_pages) {
  SEXTANT_CHECK(!is_open_ && pages_.empty());
  is_open_ = true;
  size_pages_ = size_pages;
}

void WriteOverlay::Put(PageNo page, std::string_view bytes) {
  SEXTANT_CHECK(is_open_) << "page " << page << " written outside a write transaction";
  pages_[page].after.assign(bytes);
  size_pages_ = std::max(size_pages_, page.value() + 1);
}

void WriteOverlay::Truncate(uint64_t size_pages) {
  SEXTANT_CHECK(is_open_);
  size_pages_ = size_pages;
  pages_.erase(pages_.lower_bound(PageNo(size_pages)), pages_.end());
}

void WriteOverlay::Drop() {
  is_open_ = false;
  size_pages_ = 0;
  pages_.clear();
  truncation_note_.clear();
}

const std::string* WriteOverlay::Find(PageNo page) const {
  if (pages_.empty()) return nullptr;
  const auto it = pages_.find(page);
  return it == pages_.end() ? nullptr : &it->second.after;
}

std::optional<PageNo> WriteOverlay::FindIf(
    const std::function<bool(PageNo, std::string_view)>& wanted) const {
  for (const auto& [page, entry] : pages_) {
    if (wanted(page, entry.after)) return page;
  }
  return std::nullopt;
}

compute::PageRef WriteOverlay::BaseOf(PageNo page) const {
  const auto it = pages_.find(page);
  return it == pages_.end() ? nullptr : it->second.base;
}

absl::Status WriteOverlay::ResolveBases(
    compute::PageVolume& volume, const compute::ReadView& head,
    const std::function<absl::StatusOr<compute::PageRef>(PageNo)>& read) {
  std::vector<PageNo> missing;
  for (const auto& [page, entry] : pages_) {
    if (entry.base == nullptr) missing.push_back(page);
  }
  size_t asked = missing.size() > 1 ? 0 : 1;
  for (size_t i = 0; i < missing.size(); ++i) {
    if (asked < missing.size() && asked <= i + kPagesAhead / 2) {
      const auto from = missing.begin() + static_cast<ptrdiff_t>(asked);
      asked = std::min(missing.size(), i + kPagesAhead);
      volume.Prefetch(head, {from, missing.begin() + static_cast<ptrdiff_t>(asked)});
    }
    ASSIGN_OR_RETURN(pages_[missing[i]].base, read(missing[i]));
  }
  const auto page_one = pages_.find(kPageOne);
  if (page_one == pages_.end()) return absl::OkStatus();
  const CutPages cut{PageNo(DatabasePages(page_one->second.after)),
                     PageNo(DatabasePages(page_one->second.base->bytes))};
  ASSIGN_OR_RETURN(truncation_note_, WriteTruncationNote(cut, read));
  return absl::OkStatus();
}

WriteOverlay::Redo WriteOverlay::Estimate() const {
  Redo redo;
  for (const auto& [page, entry] : pages_) {
    SEXTANT_CHECK(entry.base != nullptr) << "page " << page << " has no base";
    redo.bytes += page::DiffPages(entry.base->bytes, entry.after).payload.size();
    redo.bytes += kRecordOverheadBytes;
    redo.pages.push_back(page);
  }
  for (const compute::PageWrite& write : truncation_note_) {
    redo.bytes += page::DiffPages(write.base->bytes, write.after).payload.size();
    redo.bytes += kRecordOverheadBytes;
  }
  return redo;
}

// Page one is written whenever pages are freed, taken or added.
compute::RoomUse WriteOverlay::UseOfRoom() const {
  const auto page_one = pages_.find(kPageOne);
  if (page_one == pages_.end()) return compute::RoomUse::kReuses;
  const std::string& before = page_one->second.base->bytes;
  const std::string& after = page_one->second.after;
  if (DatabasePages(after) > DatabasePages(before)) return compute::RoomUse::kGrows;
  const uint64_t used_before = DatabasePages(before) - CountFreePages(before);
  const uint64_t used_after = DatabasePages(after) - CountFreePages(after);
  return used_after < used_before ? compute::RoomUse::kFrees : compute::RoomUse::kReuses;
}

std::vector<compute::PageWrite> WriteOverlay::Take() {
  std::vector<compute::PageWrite> writes;
  writes.reserve(pages_.size());
  for (auto& [page, entry] : pages_) {
    SEXTANT_CHECK(entry.base != nullptr) << "page " << page << " has no base";
    if (page == kPageOne) ZeroChangeCounter(entry.after.data());
    if (entry.after == entry.base->bytes) continue;
    writes.push_back({page, std::move(entry.base), std::move(entry.after)});
  }
  for (compute::PageWrite& write : truncation_note_) {
    if (!pages_.contains(write.page)) writes.push_back(std::move(write));
  }
  Drop();
  return writes;
}

}  // namespace sextant::sql
