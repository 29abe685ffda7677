// See free_pages.h.
#include "compute-node/sql/free_pages.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// Of one mini-transaction: others wait for the ticket meanwhile.
constexpr size_t kPagesAtOnce = 128;

constexpr absl::Duration kPause = absl::Milliseconds(10);
constexpr absl::Duration kLookInterval = absl::Seconds(1);
constexpr absl::Duration kRest = absl::Seconds(10);

bool IsBlank(std::string_view page) {
  return page.find_first_not_of('\0') == std::string_view::npos;
}

// A page of the list names the next one, and pages that hold nothing at all.
struct Trunk {
  uint64_t next = 0;
  std::vector<PageNo> leaves;
};

absl::StatusOr<Trunk> ReadTrunk(std::string_view page, uint64_t database_pages) {
  Trunk trunk{.next = ReadBigEndian32(page.data())};
  const uint64_t count = ReadBigEndian32(page.data() + 4);
  bool is_sound = trunk.next <= database_pages && count <= page.size() / 4 - 2;
  for (uint64_t i = 0; is_sound && i < count; ++i) {
    const uint64_t number = ReadBigEndian32(page.data() + 8 + 4 * i);
    is_sound = number > 1 && number <= database_pages;
    if (is_sound) trunk.leaves.push_back(PageNo(number - 1));
  }
  if (is_sound) return trunk;
  return absl::DataLossError("the database's list of free pages is damaged");
}

}  // namespace

absl::Status FreePages::Look() {
  ASSIGN_OR_RETURN(const auto head, volume_.OpenView(volume_.head()));
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume_.ReadPage(*head, kPageOne));
  return LookAt(*page_one);
}

absl::Status FreePages::LookAt(const page::PageImage& page_one) {
  RETURN_IF_ERROR(CheckPageOne(page_one.bytes, volume_.geometry().page_bytes));
  const uint64_t pages = DatabasePages(page_one.bytes);
  const uint64_t free = CountFreePages(page_one.bytes);
  if (pages < database_pages_) {
    cut_end_ = std::max(cut_end_, database_pages_);
    cut_at_ = page_one.lsn;
  }
  if (pages != database_pages_ || free < free_pages_) erased_.clear();  // some may be in use again
  database_pages_ = pages;
  free_pages_ = free;
  first_free_ = FirstFreePage(page_one.bytes);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<PageNo>> FreePages::Find(const compute::ReadView& head) {
  std::vector<PageNo> found;
  const auto add = [&](PageNo page) {
    if (found.size() < kPagesAtOnce && !erased_.contains(page)) found.push_back(page);
  };
  uint64_t next = first_free_;
  for (uint64_t trunks = 0; next > 0 && trunks < free_pages_; ++trunks) {
    ASSIGN_OR_RETURN(const compute::PageRef page, volume_.ReadPage(head, PageNo(next - 1)));
    ASSIGN_OR_RETURN(const Trunk trunk, ReadTrunk(page->bytes, database_pages_));
    for (const PageNo leaf : trunk.leaves) add(leaf);
    if (found.size() == kPagesAtOnce) return found;
    next = trunk.next;
  }
  for (uint64_t page = database_pages_; page < cut_end_; ++page) add(PageNo(page));
  return found;
}

bool FreePages::IsFree(PageNo page, const page::PageImage& image) const {
  // SQLite never uses the page of this byte: what lies there is not the database's.
  constexpr uint64_t kLockByte = 1 << 30;
  if (page.value() == kLockByte / image.bytes.size()) return false;
  return page.value() < database_pages_ || image.lsn <= cut_at_;
}

absl::StatusOr<bool> FreePages::Erase() {
  RETURN_IF_ERROR(Look());
  ASSIGN_OR_RETURN(const auto head, volume_.OpenView(volume_.head()));
  const std::string blank(volume_.geometry().page_bytes, '\0');
  std::vector<compute::PageWrite> writes;
  std::vector<PageNo> pages;
  do {
    ASSIGN_OR_RETURN(pages, Find(*head));
    volume_.Prefetch(*head, pages);
    for (const PageNo page : pages) {
      ASSIGN_OR_RETURN(compute::PageRef base, volume_.ReadPage(*head, page));
      erased_.insert(page);
      if (IsFree(page, *base) && !IsBlank(base->bytes)) {
        writes.push_back({page, std::move(base), blank});
      }
    }
  } while (writes.empty() && !pages.empty());
  if (writes.empty()) return false;
  const uint64_t bytes = writes.size() * blank.size();
  absl::Status status = volume_.CheckAppend(bytes, {});
  if (status.ok()) status = volume_.CheckRoom(bytes, compute::RoomUse::kFrees);
  if (status.ok()) status = volume_.Append(std::move(writes)).status();
  if (status.ok()) return true;
  erased_.clear();
  return status;
}

FreePageEraser::FreePageEraser(compute::PageVolume* volume, compute::WriteLock* write_lock)
    : volume_(*volume), write_lock_(*write_lock), pages_(volume) {
  task_.Start(
      "free-pages", [this] { return Step(); }, kLookInterval);
}

absl::Duration FreePageEraser::Step() {
  if (!pages_.Look().ok()) return kLookInterval;  // the volume is not open, or holds no database
  if (volume_.CheckRoom(0, compute::RoomUse::kGrows).ok()) return kLookInterval;
  const absl::StatusOr<compute::WriteLock::Guard> guard =
      write_lock_.AcquireBlocking(kLookInterval);
  if (!guard.ok()) return kLookInterval;
  const absl::StatusOr<bool> has_erased = pages_.Erase();
  if (!has_erased.ok())
    return kLookInterval;  // for want of room, mostly: what was erased makes some
  return *has_erased ? kPause : kRest;
}

}  // namespace sextant::sql
