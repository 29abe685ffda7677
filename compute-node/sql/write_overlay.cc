// See write_overlay.h.
#include "compute-node/sql/write_overlay.h"

#include <algorithm>
#include <utility>

#include "common/base/byte_size.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/delta.h"
#include "compute-node/sql/truncation_note.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {
namespace {

// Header, links and checksum of one redo record, about.
constexpr uint64_t kRecordOverheadBytes = 24;

// Pages asked for ahead of those that are there: enough to keep storage nodes busy, and little
// enough that another session's page does not wait behind a whole transaction.
constexpr size_t kPagesAhead = 512;

}  // namespace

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
    const bool is_full = is_spilled() || pages_.size() * page_bytes_ >= spill_bytes_;
    if (is_full && !pages_.contains(page)) return PutInFile(page, bytes);
  }
  pages_[page].after.assign(bytes);
  return SQLITE_OK;
}

int WriteOverlay::PutInFile(PageNo page, std::string_view bytes) {
  if (file_ == nullptr) {
    auto file = std::make_shared<SharedTempFile>();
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
  pages_.erase(pages_.lower_bound(PageNo(size_pages)), pages_.end());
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
  pages_.erase(pages_.upper_bound(kPageOne), pages_.end());
  slots_.clear();
  file_.reset();
}

void WriteOverlay::Drop() {
  is_open_ = is_rolling_back_ = false;
  slots_.clear();
  file_.reset();
  size_pages_ = 0;
  pages_.clear();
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
  for (const auto& [page, entry] : pages_) {
    if (wanted(page, entry.after)) return std::optional(page);
  }
  for (const auto& [page, offset] : slots_) {
    ASSIGN_OR_RETURN(const std::string bytes, Read(page));
    if (wanted(page, bytes)) return std::optional(page);
  }
  return std::optional<PageNo>();
}

absl::Status WriteOverlay::LoadSpilled() {
  if (is_spilled() && page_count() * page_bytes_ > max_loaded_bytes_) {
    return absl::InvalidArgumentError(Text("a transaction across shards may change at most ",
                                           FormatByteSize(max_loaded_bytes_),
                                           " of pages on each shard: split the transaction"));
  }
  for (auto slot = slots_.begin(); slot != slots_.end(); slot = slots_.erase(slot)) {
    ASSIGN_OR_RETURN(std::string bytes, Read(slot->first));
    pages_[slot->first].after = std::move(bytes);
  }
  file_.reset();
  return absl::OkStatus();
}

compute::PageRef WriteOverlay::BaseOf(PageNo page) const {
  const auto it = pages_.find(page);
  return it == pages_.end() ? nullptr : it->second.base;
}

absl::Status WriteOverlay::ResolveBases(
    compute::PageVolume& volume, const compute::ReadView& head,
    const std::function<absl::StatusOr<compute::PageRef>(PageNo)>& read) {
  RETURN_IF_ERROR(LoadSpilled());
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
  return CountUsedPages(after) < CountUsedPages(before) ? compute::RoomUse::kFrees
                                                        : compute::RoomUse::kReuses;
}

std::vector<compute::PageWrite> WriteOverlay::Take() {
  SEXTANT_CHECK(!is_spilled()) << "a commit would lack the spilled pages";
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
