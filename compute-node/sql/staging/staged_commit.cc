// See staged_commit.h.
#include "compute-node/sql/staging/staged_commit.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/staging/page_moves.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

absl::Status ReadWholeFreeList(std::string_view page_one, const ReadBytesFunction& read,
                               PageSet* trunks, PageSet* leaves) {
  const auto read_trunk = [&](PageNo page) -> absl::StatusOr<compute::PageRef> {
    trunks->Add(page);
    ASSIGN_OR_RETURN(std::string bytes, read(page));
    return std::make_shared<const page::PageImage>(page::PageImage{Lsn(), std::move(bytes)});
  };
  for (TrunkCursor cursor;;) {
    ASSIGN_OR_RETURN(const auto trunk, cursor.Next({page_one, read_trunk}));
    if (!trunk) break;
    for (const PageNo leaf : trunk->leaves) leaves->Add(leaf);
  }
  for (const PageNo trunk : *trunks) leaves->Remove(trunk);
  if (trunks->size() + leaves->size() == CountFreePages(page_one)) return absl::OkStatus();
  return DamagedAt(kPageOne, "its count of free pages is wrong");
}

class StagedCommit {
 public:
  StagedCommit(const LargeTransaction& transaction, StagingTarget* target, std::string old_page_one,
               std::string new_page_one)
      : transaction_(transaction),
        target_(*target),
        old_page_one_(std::move(old_page_one)),
        new_page_one_(std::move(new_page_one)),
        use_(CountUsedPages(new_page_one_) < CountUsedPages(old_page_one_)
                 ? compute::RoomUse::kFrees
                 : compute::RoomUse::kReuses),
        sqlite_end_(DatabasePages(new_page_one_)),
        end_(sqlite_end_),
        area_(target, old_page_one_, kPageOne) {}

  absl::Status Run() {
    RETURN_IF_ERROR(SortPages());
    const uint64_t in_place = std::min(to_write_.size(), transaction_.max_in_place);
    RETURN_IF_ERROR(CheckFits(to_write_.size() - in_place, end_));
    RETURN_IF_ERROR(GrowTo(end_));
    RETURN_IF_ERROR(CheckTakenPagesAreWritten());
    uint64_t in_use = 0;
    for (const PageNo page : to_write_) in_use += stageable_.Has(page) ? 0 : 1;
    const bool rearranges = in_use > transaction_.max_in_place;
    if (rearranges) RETURN_IF_ERROR(PlanMoves());
    transaction_.on_staging(to_write_.size());
    RETURN_IF_ERROR(WritePages());
    if (rearranges) RETURN_IF_ERROR(WriteFreeList());
    RETURN_IF_ERROR(target_.Flush(UseUpTo(end_)));
    return Switch();
  }

 private:
  static constexpr size_t kPrefetchedPages = 256;

  bool IsMap(PageNo page) const { return page == PointerMapOf(new_page_one_, page); }

  // The use of space by a write that makes the database reach `end`.
  compute::RoomUse UseUpTo(PageNo end) const {
    return end.value() > DatabasePages(old_page_one_) ? compute::RoomUse::kGrows : use_;
  }
  absl::Status CheckFits(uint64_t pages, PageNo end) const {
    return transaction_.check_fits(pages, end, UseUpTo(end));
  }

  absl::StatusOr<std::string> ReadOld(PageNo page) {
    ASSIGN_OR_RETURN(const compute::PageRef stored, target_.Read(page));
    return stored->bytes;
  }
  absl::StatusOr<std::string> ReadNew(PageNo page) {
    return transaction_.pages.Has(page) ? transaction_.read(page) : ReadOld(page);
  }
  absl::Status AddToSwitch(PageNo page) {
    if (switch_.contains(page)) return absl::OkStatus();
    ASSIGN_OR_RETURN(switch_[page], ReadNew(page));
    return absl::OkStatus();
  }

  absl::Status SortPages() {
    PageSet old_trunks;
    RETURN_IF_ERROR(ReadWholeFreeList(old_page_one_, std::bind_front(&StagedCommit::ReadOld, this),
                                      &old_trunks, &stageable_));
    RETURN_IF_ERROR(ReadWholeFreeList(new_page_one_, std::bind_front(&StagedCommit::ReadNew, this),
                                      &sqlite_trunks_, &free_));
    for (const PageNo page : transaction_.pages) {
      if (page >= end_) break;
      if (page == kPageOne || page == transaction_.pinned || IsMap(page)) {
        RETURN_IF_ERROR(AddToSwitch(page));
      }
      if (page != kPageOne && !IsMap(page) && !free_.Has(page)) to_write_.Add(page);
    }
    // Growth overwrites the entries behind the old end. SQLite has not written their page if it
    // found the right ones there, left over from a longer database.
    const std::optional<PageNo> last_map = PointerMapOf(new_page_one_, area_.end());
    return last_map && *last_map < end_ ? AddToSwitch(*last_map) : absl::OkStatus();
  }

  absl::Status GrowTo(PageNo limit) {
    RETURN_IF_ERROR(area_.GrowTo(limit));
    for (const PageNo page : std::exchange(area_.available(), {})) stageable_.Add(page);
    return absl::OkStatus();
  }

  absl::Status CheckTakenPagesAreWritten() const {
    for (const PageNo page : stageable_) {
      if (page < end_ && !free_.Has(page) && !transaction_.pages.Has(page)) {
        return DamagedAt(page, "it has left the free list without being written");
      }
    }
    return absl::OkStatus();
  }

  absl::Status PlanMoves() {
    // The free list is written again, so that its trunks can be staged too.
    for (const PageNo trunk : sqlite_trunks_) {
      to_write_.Remove(trunk);
      free_.Add(trunk);
    }
    ASSIGN_OR_RETURN(moves_,
                     ChooseMoves({.read = std::bind_front(&StagedCommit::ReadNew, this),
                                  .prefetch = std::bind_front(&StagingTarget::Prefetch, &target_),
                                  .changed = to_write_,
                                  .free = free_,
                                  .stageable = stageable_,
                                  .pinned = transaction_.pinned,
                                  .max_in_place = transaction_.max_in_place}));
    for (const PageNo page : moves_.relinked) to_write_.Add(page);
    uint64_t lacking = moves_.moved.size();
    for (const PageNo page : stageable_) lacking -= lacking > 0 && IsSpare(page) ? 1 : 0;
    RETURN_IF_ERROR(CheckFits(to_write_.size(), area_.end() + lacking));
    // The pages keep their order, on which the read-ahead of a scan depends.
    for (const PageNo page : moves_.moved) {
      ASSIGN_OR_RETURN(const PageNo place, TakePlace(moves_.moved.size() - places_.size()));
      places_.emplace(page, place);
      RETURN_IF_ERROR(Free(page));
    }
    return absl::OkStatus();
  }

  // Whether the new state has no use for a page.
  bool IsSpare(PageNo page) const {
    return (page >= end_ || free_.Has(page)) && page != transaction_.pinned && !IsMap(page);
  }

  // The lowest page that neither state uses. The caller needs `wanted` of them, with this one.
  absl::StatusOr<PageNo> TakePlace(uint64_t wanted) {
    std::optional<PageNo> place;
    while (!place || !IsSpare(*place)) {
      place = stageable_.First(next_place_);
      if (place) {
        next_place_ = place->Next();
      } else {
        RETURN_IF_ERROR(GrowTo(area_.end() + (wanted + 1)));  // one becomes a trunk
      }
    }
    for (; end_ <= *place; end_ = end_.Next()) {
      if (IsMap(end_)) {
        switch_[end_] = std::string(new_page_one_.size(), '\0');
      } else if (end_ != LockBytePage(new_page_one_.size())) {
        RETURN_IF_ERROR(Free(end_));
      }
    }
    free_.Remove(*place);
    return *place;
  }

  absl::Status Free(PageNo page) {
    free_.Add(page);
    return Map(page, PageRole::kFree, std::nullopt);
  }

  absl::Status Map(PageNo page, PageRole role, std::optional<PageNo> parent) {
    const std::optional<PageNo> map = PointerMapOf(new_page_one_, page);
    if (!map) return absl::OkStatus();
    RETURN_IF_ERROR(AddToSwitch(*map));
    SetMapEntry(*map, page, role, parent, &switch_[*map]);
    return absl::OkStatus();
  }

  PageNo PlaceOf(PageNo page) const {
    const auto place = places_.find(page);
    return place == places_.end() ? page : place->second;
  }

  absl::Status WritePages() {
    for (PageSet::Iterator next = to_write_.begin(); next != to_write_.end();) {
      std::vector<PageNo> pages, stored;
      for (; next != to_write_.end() && pages.size() < kPrefetchedPages; ++next) {
        pages.push_back(*next);
        if (!transaction_.pages.Has(*next)) stored.push_back(*next);
      }
      target_.Prefetch(stored);
      for (const PageNo page : pages) RETURN_IF_ERROR(WritePage(page));
    }
    return absl::OkStatus();
  }

  absl::Status WritePage(PageNo page) {
    ASSIGN_OR_RETURN(std::string bytes, ReadNew(page));
    if (moves_.relinked.Has(page)) RETURN_IF_ERROR(Relink(page, &bytes));
    const PageNo place = PlaceOf(page);
    if (stageable_.Has(place) && !switch_.contains(place)) {
      return target_.Put(place, std::move(bytes), UseUpTo(end_));
    }
    switch_[place] = std::move(bytes);
    return absl::OkStatus();
  }

  absl::Status Relink(PageNo page, std::string* bytes) {
    ASSIGN_OR_RETURN(const auto links, LinksOfPage(page, *bytes, moves_.overflow.Has(page),
                                                   UsableBytes(new_page_one_)));
    const PageNo parent = PlaceOf(page);
    for (const TreeLink& link : links) {
      const PageNo child = PlaceOf(link.to);
      WritePageLink(bytes->data() + link.offset, child);
      if (child != link.to) ++changed_links_;
      if (child != link.to || parent != page) RETURN_IF_ERROR(Map(child, link.role, parent));
    }
    return absl::OkStatus();
  }

  absl::Status WriteFreeList() {
    const size_t capacity = MaxLeavesOfTrunk(new_page_one_);
    std::vector<PageNo> trunks;
    while (trunks.size() * capacity < free_.size()) {
      ASSIGN_OR_RETURN(const PageNo place,
                       TakePlace((free_.size() - 1) / capacity + 1 - trunks.size()));
      trunks.push_back(place);
    }
    PageSet::Iterator leaf = free_.begin();
    for (size_t i = 0; i < trunks.size(); ++i) {
      Trunk trunk;
      if (i + 1 < trunks.size()) trunk.next = trunks[i + 1];
      for (; leaf != free_.end() && trunk.leaves.size() < capacity; ++leaf) {
        trunk.leaves.push_back(*leaf);
      }
      RETURN_IF_ERROR(
          target_.Put(trunks[i], EncodeTrunk(trunk, new_page_one_.size()), UseUpTo(end_)));
    }
    SetFreeList(switch_[kPageOne].data(), trunks.empty() ? std::nullopt : std::optional(trunks[0]),
                trunks.size() + free_.size());
    return absl::OkStatus();
  }

  absl::Status Switch() {
    std::string& page_one = switch_[kPageOne];
    ZeroChangeCounter(page_one.data());
    SetDatabasePages(page_one.data(), static_cast<uint32_t>(end_.value()));
    uint64_t expected = CountUsedPages(new_page_one_);
    for (PageNo page = sqlite_end_; page < end_; page = page.Next()) {
      if (IsMap(page) || page == LockBytePage(page_one.size())) ++expected;
    }
    if (CountUsedPages(page_one) != expected || changed_links_ != places_.size()) {
      return absl::InternalError(Text("the staged commit uses ", CountUsedPages(page_one), " of ",
                                      expected, " pages, and has changed ", changed_links_, " of ",
                                      places_.size(), " links: run PRAGMA integrity_check"));
    }
    return target_.Commit(std::move(switch_), use_, {end_, area_.end()});
  }

  const LargeTransaction& transaction_;
  StagingTarget& target_;
  const std::string old_page_one_, new_page_one_;
  const compute::RoomUse use_;  // of the pages that the old state has
  const PageNo sqlite_end_;
  PageNo end_;  // of the new state, with the moved pages
  StagingArea area_;
  PageSet stageable_;      // the leaves of the old state's free list
  PageSet free_;           // those of the new state's
  PageSet sqlite_trunks_;  // of the free list that SQLite has made
  PageSet to_write_;       // by the numbers that SQLite has given them
  PageMoves moves_;
  absl::btree_map<PageNo, PageNo> places_;
  PageNo next_place_;
  uint64_t changed_links_ = 0;
  PageImages switch_;
};

}  // namespace

absl::Status CommitInStages(const LargeTransaction& transaction, StagingTarget* target) {
  if (!transaction.pages.Has(kPageOne)) {
    return absl::InternalError("SQLite has committed without writing its change counter");
  }
  ASSIGN_OR_RETURN(std::string new_page_one, transaction.read(kPageOne));
  ASSIGN_OR_RETURN(const compute::PageRef stored, target->Read(kPageOne));
  std::string old_page_one = stored->bytes;
  if (!IsSqliteDatabase(old_page_one)) {  // only a database can have free pages
    old_page_one = EmptyDatabaseLike(new_page_one);
    RETURN_IF_ERROR(target->Commit({{kPageOne, old_page_one}}, compute::RoomUse::kGrows, {}));
  }
  return StagedCommit(transaction, target, std::move(old_page_one), std::move(new_page_one)).Run();
}

}  // namespace sextant::sql
