// See staging_area.h.
#include "compute-node/sql/staging/staging_area.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/staging/page_links.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

constexpr size_t kLeavesPerGrowth = 1000;
constexpr uint64_t kMaxDatabasePages = UINT32_MAX - 1;

}  // namespace

std::string EmptyDatabaseLike(std::string_view model) {
  constexpr size_t kTreeOffset = 100;
  constexpr char kTableLeaf = 0x0d;
  std::string page(model.substr(0, kChangeCounterOffset));
  page.resize(model.size());
  SetDatabasePages(page.data(), 1);
  page[kTreeOffset] = kTableLeaf;
  // Two bytes count the cells, and two say where they begin.
  WriteBigEndian32(page.data() + kTreeOffset + 3, UsableBytes(model) & 0xffff);
  return page;
}

StagingArea::StagingArea(StagingTarget* target, std::string page_one, PageNo floor)
    : target_(*target), page_one_(std::move(page_one)), floor_(floor), reached_(end()) {}

PageNo StagingArea::end() const { return PageNo(DatabasePages(page_one_)); }

absl::StatusOr<PageNo> StagingArea::Take() {
  while (available_.empty()) RETURN_IF_ERROR(AddTrunk(PageNo(kMaxDatabasePages)));
  const PageNo page = available_.front();
  available_.pop_front();
  return page;
}

absl::Status StagingArea::GrowTo(PageNo limit) {
  // All pages are checked first, because a commit of page one makes a foreign page look older.
  RETURN_IF_ERROR(Reach(limit));
  while (end() < limit) RETURN_IF_ERROR(AddTrunk(limit));
  return absl::OkStatus();
}

absl::Status StagingArea::Reach(PageNo limit) {
  if (limit <= reached_) return absl::OkStatus();
  if (limit.value() > kMaxDatabasePages) {
    return absl::OutOfRangeError("the database and its copy exceed SQLite's number of pages");
  }
  return target_.Reach(std::exchange(reached_, limit), limit);
}

absl::Status StagingArea::AddTrunk(PageNo limit) {
  const size_t most = 1 + std::min(kLeavesPerGrowth, MaxLeavesOfTrunk(page_one_));
  PageImages images;
  std::vector<PageNo> pages;  // the trunk and its leaves
  for (PageNo page = end(); pages.empty() || (pages.size() < most && pages.back().Next() < limit);
       page = page.Next()) {
    if (page == LockBytePage(page_one_.size())) continue;
    const std::optional<PageNo> map = PointerMapOf(page_one_, page);
    const bool is_skipped = page == map || pages.empty() || page < floor_;
    (is_skipped ? skipped_ : available_).push_back(page);
    if (page == map) {
      images[page] = std::string(page_one_.size(), '\0');
      continue;
    }
    pages.push_back(page);
    if (!map) continue;
    if (!images.contains(*map)) {
      ASSIGN_OR_RETURN(const compute::PageRef stored, target_.Read(*map));
      images[*map] = stored->bytes;
    }
    SetMapEntry(*map, page, PageRole::kFree, std::nullopt, &images[*map]);
  }
  RETURN_IF_ERROR(Reach(pages.back().Next()));
  images[pages[0]] =
      EncodeTrunk({FirstTrunk(page_one_), {pages.begin() + 1, pages.end()}}, page_one_.size());
  SetFreeList(page_one_.data(), pages[0], CountFreePages(page_one_) + pages.size());
  SetDatabasePages(page_one_.data(), static_cast<uint32_t>(pages.back().value() + 1));
  images[kPageOne] = page_one_;
  return target_.Commit(std::move(images), compute::RoomUse::kGrows, {});
}

}  // namespace sextant::sql
