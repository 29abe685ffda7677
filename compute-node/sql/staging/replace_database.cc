// See replace_database.h. SQLite's pages: https://www.sqlite.org/fileformat2.html.
#include "compute-node/sql/staging/replace_database.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "backup/files/foreign_page_finder.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/growth_guard.h"
#include "compute-node/sql/space/space_check.h"
#include "compute-node/sql/staging/page_links.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

using compute::RoomUse;

class Replacement {
 public:
  Replacement(StagingTarget* appender, const DatabaseCopy& copy,
              const page::PageImage& old_page_one, std::string new_page_one,
              const std::vector<PageNo>& roots)
      : appender_(*appender),
        copy_(copy),
        page_one_(std::move(new_page_one)),
        old_end_(DatabasePages(old_page_one.bytes)),
        new_end_(DatabasePages(page_one_)),
        roots_(roots.begin(), roots.end()),
        area_(appender, old_page_one.bytes, new_end_) {
    ZeroChangeCounter(page_one_.data());
  }

  // Steps 1 and 2.
  absl::Status MoveBehindEnd() {
    PageImages roots;
    for (const PageNo root : roots_) {
      ASSIGN_OR_RETURN(roots[root], ReadCopy(root));
      RETURN_IF_ERROR(StageTree(root, &roots[root]));
    }
    char* const page_one = roots[kPageOne].data();
    RETURN_IF_ERROR(StageFreeList(page_one));
    RETURN_IF_ERROR(appender_.Flush(RoomUse::kGrows));
    SetDatabasePages(page_one, static_cast<uint32_t>(area_.end().value()));
    SwitchOffAutoVacuum(page_one);
    return appender_.Commit(std::move(roots), RoomUse::kReuses, {});
  }

  // Steps 3 and 4.
  absl::Status MoveToFront() {
    PageImages roots;
    for (PageNo page = kPageOne; page < new_end_; page = page.Next()) {
      if (page == LockBytePage(page_one_.size())) continue;
      ASSIGN_OR_RETURN(std::string bytes, ReadCopy(page));
      if (roots_.contains(page)) {
        roots[page] = std::move(bytes);
      } else {
        RETURN_IF_ERROR(appender_.Put(page, std::move(bytes), RoomUse::kReuses));
      }
    }
    RETURN_IF_ERROR(appender_.Flush(RoomUse::kReuses));
    return appender_.Commit(std::move(roots), RoomUse::kFrees, {new_end_, area_.end()});
  }

 private:
  // A page of the copy whose parent already links to its place in the staging area.
  struct Move {
    PageNo from, to;
    bool is_overflow;
  };

  absl::StatusOr<std::string> ReadCopy(PageNo page) const {
    if (page == kPageOne) return page_one_;
    return copy_.read(page);
  }

  // Stages all pages below the root, and renumbers the root's links.
  absl::Status StageTree(PageNo root, std::string* root_bytes) {
    RETURN_IF_ERROR(Renumber({root, root, false}, root_bytes));
    while (!moves_.empty()) {
      const Move move = moves_.back();
      moves_.pop_back();
      ASSIGN_OR_RETURN(std::string bytes, ReadCopy(move.from));
      RETURN_IF_ERROR(Renumber(move, &bytes));
      RETURN_IF_ERROR(appender_.Put(move.to, std::move(bytes), RoomUse::kGrows));
    }
    return absl::OkStatus();
  }

  absl::Status Renumber(const Move& move, std::string* page) {
    ASSIGN_OR_RETURN(const std::vector<TreeLink> links,
                     LinksOfPage(move.from, *page, move.is_overflow, UsableBytes(page_one_)));
    const auto first = static_cast<ptrdiff_t>(moves_.size());
    for (const TreeLink& link : links) {
      if (link.to >= new_end_ || ++moved_pages_ >= new_end_.value()) {
        return absl::DataLossError("the temporary copy of the database is damaged");
      }
      ASSIGN_OR_RETURN(const PageNo to, area_.Take());
      WritePageLink(page->data() + link.offset, to);
      moves_.push_back({link.to, to, link.is_to_overflow()});
    }
    std::reverse(moves_.begin() + first, moves_.end());  // so that the copy is read in its order
    return absl::OkStatus();
  }

  // Lists all pages that the staged database does not use. The trunks lie in the staging area too.
  absl::Status StageFreeList(char* page_one) {
    const size_t capacity = MaxLeavesOfTrunk(page_one_);
    std::optional<PageNo> first_trunk;
    uint64_t count = 0;
    PageNo old = kPageOne;
    for (bool is_last = false; !is_last;) {
      ASSIGN_OR_RETURN(const PageNo place, area_.Take());
      Trunk trunk{.next = first_trunk};
      const auto add = [&](PageNo page) {
        const bool is_free = !roots_.contains(page) && page != LockBytePage(page_one_.size());
        if (is_free) trunk.leaves.push_back(page);
      };
      for (; old < old_end_ && trunk.leaves.size() < capacity; old = old.Next()) add(old);
      std::deque<PageNo>& skipped = area_.skipped();
      for (; !skipped.empty() && trunk.leaves.size() < capacity; skipped.pop_front()) {
        add(skipped.front());
      }
      is_last = old == old_end_ && skipped.empty() &&
                trunk.leaves.size() + area_.available().size() <= capacity;
      if (is_last) std::ranges::for_each(area_.available(), add);
      count += 1 + trunk.leaves.size();
      first_trunk = place;
      RETURN_IF_ERROR(appender_.Put(place, EncodeTrunk(trunk, page_one_.size()), RoomUse::kGrows));
    }
    SetFreeList(page_one, first_trunk, count);
    return absl::OkStatus();
  }

  StagingTarget& appender_;
  const DatabaseCopy& copy_;
  std::string page_one_;  // of the copy
  const PageNo old_end_, new_end_;
  std::set<PageNo> roots_;  // with page one
  StagingArea area_;
  std::vector<Move> moves_;  // a stack
  uint64_t moved_pages_ = 0;
};

}  // namespace

absl::StatusOr<Lsn> ReplaceDatabase(compute::PageVolume& volume, const DatabaseCopy& copy,
                                    const StagingOptions& options) {
  constexpr size_t kPagesBesideRoots = 31;  // the truncation note
  PageAppender appender(&volume, options);
  ASSIGN_OR_RETURN(const compute::PageRef old_page_one, appender.Read(kPageOne));
  RETURN_IF_ERROR(CheckIsNotRaw(old_page_one->bytes, "run VACUUM"));
  ASSIGN_OR_RETURN(std::string new_page_one, copy.read(kPageOne));
  RETURN_IF_ERROR(CheckPageOne(new_page_one, volume.geometry().page_bytes));
  ASSIGN_OR_RETURN(const std::vector<PageNo> roots, ReadTreeRoots(copy.read));
  if (!appender.FitsOneCommit(roots.size() + kPagesBesideRoots)) {
    return absl::InvalidArgumentError(Text("one page for each of the ", roots.size() - 1,
                                           " tables and indexes exceeds --max-mtr: raise it"));
  }
  const uint64_t pages = DatabasePages(new_page_one);
  // The roots of the copy need no place behind the database.
  const uint64_t end = DatabasePages(old_page_one->bytes) + pages - roots.size();
  RETURN_IF_ERROR(ReserveSpace(
      volume, {.written_pages = pages, .database_pages = end, .use = RoomUse::kGrows}));
  backup::ForeignPageFinder finder(*old_page_one);
  const GrowthGuard guard(*old_page_one, volume.geometry().PageCount(), copy.is_shard);
  appender.SetCheckIsOwn([&](PageNo page, const page::PageImage& image) {
    if (finder.Take(page, image) && !guard.IsForeign(page, image)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        Text("its copy of the database would overwrite page ", page,
             ", which holds data of another engine: move that engine to a volume of its own"));
  });
  appender.BeginStaging(2 * pages);
  Replacement replacement(&appender, copy, *old_page_one, std::move(new_page_one), roots);
  RETURN_IF_ERROR(replacement.MoveBehindEnd());
  RETURN_IF_ERROR(replacement.MoveToFront());
  RETURN_IF_ERROR(appender.Flush(RoomUse::kFrees));
  return volume.head();
}

}  // namespace sextant::sql
