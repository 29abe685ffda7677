// See write_overlay.h.
#include "compute-node/sql/write_overlay.h"

#include <algorithm>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/delta.h"
#include "compute-node/pages/parent_volume.h"
#include "compute-node/pages/redo_bytes.h"
#include "compute-node/sql/space/truncation_note.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {
namespace {

// Pages asked for ahead of those that are there: enough to keep storage nodes busy, and little
// enough that another session's page does not wait behind a whole transaction.
constexpr size_t kPagesAhead = 512;

// A branch writes an inherited page whole.
uint64_t RedoBytesOf(const page::PageImage& base, std::string_view after) {
  return compute::RedoBytesOfRecord(compute::IsInherited(base)
                                        ? after.size()
                                        : page::DiffPages(base.bytes, after).payload.size());
}

}  // namespace

WriteOverlay::WriteOverlay() = default;
WriteOverlay::~WriteOverlay() = default;

void WriteOverlay::Open(uint64_t size_pages) {
  SEXTANT_CHECK(!is_open_ && is_empty());
  is_open_ = true;
  old_pages_ = size_pages_ = size_pages;
}

int WriteOverlay::Put(PageNo page, std::string_view bytes) {
  SEXTANT_CHECK(is_open_) << "page " << page << " written outside a write transaction";
  page_bytes_ = bytes.size();
  size_pages_ = std::max(size_pages_, page.value() + 1);
  if (page != kPageOne) {
    if (is_rolling_back_) return SQLITE_OK;
    const bool spills = !pages_.contains(page) && (slots_.contains(page) || !HasMemoryForAPage());
    if (spills) return PutInFile(page, bytes);
  }
  Entry& entry = pages_[page];
  entry.after.assign(bytes);
  entry.base = nullptr;
  CountMemory();
  return SQLITE_OK;
}

// A transaction that is not large needs no file, however little memory is free.
bool WriteOverlay::HasMemoryForAPage() const {
  const uint64_t held = pages_.size() * page_bytes_;
  return held < limits_.large_bytes() ||
         (held < limits_.spill_bytes && memory_.bytes() < MemoryShare(memory_.bytes()));
}

void WriteOverlay::CountMemory() {
  const uint64_t held = pages_.size() * page_bytes_;
  memory_.Set(held - std::min(held, limits_.large_bytes()));
}

std::vector<PageNo> WriteOverlay::SortedPagesInMemory() const {
  std::vector<PageNo> pages;
  pages.reserve(pages_.size());
  for (const auto& [page, entry] : pages_) pages.push_back(page);
  std::ranges::sort(pages);
  return pages;
}

int WriteOverlay::PutInFile(PageNo page, std::string_view bytes) {
  if (file_ == nullptr) {
    auto file = std::make_unique<SharedTempFile>();
    if (const int rc = file->Create(); rc != SQLITE_OK) return rc;
    file_ = std::move(file);
    file_bytes_ = 0;
  }
  if (const auto slot = slots_.find(page); slot != slots_.end()) {
    return file_->Write(slot->second, bytes);
  }
  if (const int rc = file_->Write(file_bytes_, bytes); rc != SQLITE_OK) return rc;
  slots_[page] = file_bytes_;
  file_bytes_ += bytes.size();
  return SQLITE_OK;
}

void WriteOverlay::Truncate(uint64_t size_pages) {
  SEXTANT_CHECK(is_open_);
  size_pages_ = size_pages;
  absl::erase_if(pages_, [&](const auto& page) { return page.first.value() >= size_pages; });
  CountMemory();
  slots_.erase(slots_.lower_bound(PageNo(size_pages)), slots_.end());
}

void WriteOverlay::ForgetPagesBehindEnd() {
  const std::string* const page_one = Find(kPageOne);
  if (page_one == nullptr) return;
  const uint64_t end = DatabasePages(*page_one), before = size_pages_;
  Truncate(end);
  // The commit may still fail, so the old pages must stay readable. If the file were shorter than
  // the database, SQLite would write the last page after its sync.
  size_pages_ = std::max(end, std::min(before, old_pages_));
}

void WriteOverlay::BeginRollback() {
  is_rolling_back_ = is_open_;
  absl::erase_if(pages_, [](const auto& page) { return page.first != kPageOne; });
  CountMemory();
  slots_.clear();
  file_.reset();
}

void WriteOverlay::Drop() {
  is_open_ = is_rolling_back_ = false;
  slots_.clear();
  file_.reset();
  size_pages_ = journal_bytes_ = 0;
  pages_.clear();
  CountMemory();
  truncation_note_.clear();
}

PageSet WriteOverlay::Pages() const {
  PageSet pages;
  for (const auto& [page, entry] : pages_) pages.Add(page);
  for (const auto& [page, offset] : slots_) pages.Add(page);
  return pages;
}

absl::StatusOr<std::string> WriteOverlay::Read(PageNo page) const {
  if (const auto it = pages_.find(page); it != pages_.end()) return it->second.after;
  std::string bytes(page_bytes_, '\0');
  const auto slot = slots_.find(page);
  const int rc = slot == slots_.end() ? SQLITE_OK : file_->Read(slot->second, &bytes);
  if (rc == SQLITE_OK) return bytes;
  return absl::UnavailableError(Text("cannot read the transaction's temporary file (",
                                     sqlite3_errstr(rc), "): check this node's TMPDIR"));
}

const std::string* WriteOverlay::Find(PageNo page) const {
  SEXTANT_CHECK(!slots_.contains(page)) << "page " << page << " is not in memory";
  if (pages_.empty()) return nullptr;
  const auto it = pages_.find(page);
  return it == pages_.end() ? nullptr : &it->second.after;
}

absl::StatusOr<std::optional<PageNo>> WriteOverlay::FindIf(
    const std::function<bool(PageNo, std::string_view)>& wanted) const {
  for (const PageNo page : SortedPagesInMemory()) {
    if (wanted(page, *Find(page))) return std::optional(page);
  }
  for (const auto& [page, offset] : slots_) {
    ASSIGN_OR_RETURN(const std::string bytes, Read(page));
    if (wanted(page, bytes)) return std::optional(page);
  }
  return std::optional<PageNo>();
}

bool WriteOverlay::FitsMemory(uint64_t redo_bytes) const {
  const uint64_t bytes = page_count() * page_bytes_;
  const uint64_t needed = slots_.size() * page_bytes_ + bytes + redo_bytes;
  return bytes <= limits_.max_unstaged_bytes &&
         HeapBudget().HasRoom(static_cast<int64_t>(needed - std::min(needed, journal_bytes_)));
}

absl::Status WriteOverlay::Load(PageNo page) {
  if (!slots_.contains(page)) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::string bytes, Read(page));
  pages_[page].after = std::move(bytes);
  slots_.erase(page);
  CountMemory();
  return absl::OkStatus();
}

compute::PageRef WriteOverlay::BaseOf(PageNo page) const {
  const auto it = pages_.find(page);
  return it == pages_.end() ? nullptr : it->second.base;
}

absl::Status WriteOverlay::ResolveBases(compute::PageVolume& volume, const compute::ReadView& head,
                                        const ReadBase& read) {
  if (is_large() && page_count() * page_bytes_ > limits_.max_unstaged_bytes) {
    return absl::InvalidArgumentError(Text("a transaction across shards may change at most ",
                                           FormatByteSize(limits_.max_unstaged_bytes),
                                           " of pages on each shard: split the transaction"));
  }
  std::vector<PageNo> missing;
  for (const auto& [page, entry] : pages_) {
    if (entry.base == nullptr) missing.push_back(page);
  }
  for (const auto& [page, offset] : slots_) missing.push_back(page);
  std::ranges::sort(missing);
  uint64_t redo_bytes = 0;
  size_t asked = missing.size() > 1 ? 0 : 1;
  for (size_t i = 0; i < missing.size(); ++i) {
    if (asked < missing.size() && asked <= i + kPagesAhead / 2) {
      const auto from = missing.begin() + static_cast<ptrdiff_t>(asked);
      asked = std::min(missing.size(), i + kPagesAhead);
      volume.Prefetch(head, {from, missing.begin() + static_cast<ptrdiff_t>(asked)});
    }
    RETURN_IF_ERROR(Load(missing[i]));
    Entry& entry = pages_.at(missing[i]);
    ASSIGN_OR_RETURN(entry.base, read(missing[i], redo_bytes));
    entry.redo_bytes = RedoBytesOf(*entry.base, entry.after);
    redo_bytes += entry.redo_bytes;
  }
  const auto page_one = pages_.find(kPageOne);
  if (page_one == pages_.end()) return absl::OkStatus();
  const CutPages cut{PageNo(DatabasePages(page_one->second.after)),
                     PageNo(DatabasePages(page_one->second.base->bytes))};
  const auto read_place = [&](PageNo page) { return read(page, redo_bytes); };
  ASSIGN_OR_RETURN(truncation_note_, WriteTruncationNote(cut, read_place));
  return absl::OkStatus();
}

void WriteOverlay::ForgetBases() {
  for (auto& [page, entry] : pages_) entry.base = nullptr;
}

WriteOverlay::Redo WriteOverlay::Estimate() const {
  Redo redo{.pages = SortedPagesInMemory()};
  for (const auto& [page, entry] : pages_) {
    SEXTANT_CHECK(entry.base != nullptr) << "page " << page << " has no base";
    redo.bytes += entry.redo_bytes;
  }
  for (const compute::PageWrite& write : truncation_note_) {
    redo.bytes += RedoBytesOf(*write.base, write.after);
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
  return CountUsedPages(after) < CountUsedPages(before) ? compute::RoomUse::kFrees
                                                        : compute::RoomUse::kReuses;
}

std::vector<compute::PageWrite> WriteOverlay::Take() {
  SEXTANT_CHECK(!is_spilled()) << "a commit would lack the spilled pages";
  std::vector<compute::PageWrite> writes;
  writes.reserve(pages_.size());
  for (const PageNo page : SortedPagesInMemory()) {
    Entry& entry = pages_.at(page);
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

std::vector<compute::PageWrite> WriteOverlay::Copy() const {
  SEXTANT_CHECK(!is_spilled()) << "a commit would lack the spilled pages";
  WriteOverlay copy;
  copy.pages_ = pages_;
  copy.truncation_note_ = truncation_note_;
  return copy.Take();
}

}  // namespace sextant::sql
