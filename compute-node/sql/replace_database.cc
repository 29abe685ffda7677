// See replace_database.h. SQLite's pages: https://www.sqlite.org/fileformat2.html.
#include "compute-node/sql/replace_database.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "backup/files/foreign_page_finder.h"
#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/outcome.h"
#include "common/run/thread.h"
#include "compute-node/sql/free_list.h"
#include "compute-node/sql/growth_guard.h"
#include "compute-node/sql/raw_rules.h"
#include "compute-node/sql/truncation_note.h"
#include "sql/changes/btree.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

using compute::RoomUse;
using PageImages = std::map<PageNo, std::string>;

constexpr uint64_t kBytesPerCommit = 1 << 20;
constexpr uint64_t kRedoBytesBesidePage = 64;  // at most
constexpr size_t kLeavesPerGrowth = 1000;
constexpr uint64_t kMaxDatabasePages = UINT32_MAX - 1;
constexpr absl::Duration kBackPressurePause = absl::Milliseconds(5);

// Both are zero without auto_vacuum.
constexpr size_t kLargestRootOffset = 52;
constexpr size_t kIncrementalVacuumOffset = 64;
constexpr size_t kPointerMapEntryBytes = 5;
constexpr char kMappedAsFree = 2;

// Appends mini-transactions one after another, with at most two that are not durable.
class PageAppender {
 public:
  PageAppender(compute::PageVolume* volume, const ReplaceOptions& options)
      : volume_(*volume), options_(options), page_bytes_(volume->geometry().page_bytes) {
    while (pages_per_commit_ > 1 && !FitsOneCommit(pages_per_commit_)) pages_per_commit_ /= 2;
  }

  bool FitsOneCommit(size_t pages) const {
    return !absl::IsInvalidArgument(volume_.CheckAppend(RedoOf(pages), {}));
  }

  uint64_t volume_pages() const { return volume_.geometry().PageCount(); }

  absl::StatusOr<compute::PageRef> Read(PageNo page) {
    ASSIGN_OR_RETURN(const auto head, OpenHead());
    return volume_.ReadPage(*head, page);
  }

  // Waits until the volume has grown to hold the pages, and fails if another engine uses one.
  absl::Status Reach(std::span<const PageNo> pages, backup::ForeignPageFinder* finder,
                     const GrowthGuard& guard) {
    RETURN_IF_ERROR(AwaitAdmission(0, {pages.back()}));
    ASSIGN_OR_RETURN(const auto head, OpenHead());
    for (size_t i = 0; i < pages.size(); ++i) {
      if (i % pages_per_commit_ == 0) {
        const auto ahead = pages.subspan(i, std::min(pages_per_commit_, pages.size() - i));
        volume_.Prefetch(*head, {ahead.begin(), ahead.end()});
      }
      ASSIGN_OR_RETURN(const compute::PageRef image, volume_.ReadPage(*head, pages[i]));
      if (image->lsn == Lsn()) continue;
      if (finder->Take(pages[i], *image) && !guard.IsForeign(pages[i], *image)) continue;
      return absl::FailedPreconditionError(
          Text("its copy of the database would overwrite page ", pages[i],
               ", which holds data of another engine: move that engine to a volume of its own"));
    }
    return absl::OkStatus();
  }

  // Writes a leaf of the free list, with the next Flush at the latest.
  absl::Status Put(PageNo page, std::string bytes, RoomUse use) {
    pending_[page] = std::move(bytes);
    return pending_.size() < pages_per_commit_ ? absl::OkStatus() : Flush(use);
  }
  absl::Status Flush(RoomUse use) { return Commit(std::exchange(pending_, {}), use); }

  // Appends the pages and `writes` as one mini-transaction.
  absl::Status Commit(PageImages&& images, RoomUse use,
                      std::vector<compute::PageWrite> writes = {}) {
    if (images.empty()) return absl::OkStatus();
    std::vector<PageNo> pages;
    for (const auto& [page, bytes] : images) pages.push_back(page);
    ASSIGN_OR_RETURN(const auto head, OpenHead());
    volume_.Prefetch(*head, pages);
    for (auto& [page, bytes] : images) {
      ASSIGN_OR_RETURN(compute::PageRef base, volume_.ReadPage(*head, page));
      writes.push_back({page, std::move(base), std::move(bytes)});
    }
    std::ranges::sort(writes, {}, &compute::PageWrite::page);
    RETURN_IF_ERROR(AwaitAdmission(RedoOf(writes.size()), pages));
    std::vector<PageNo> written;
    for (const compute::PageWrite& write : writes) written.push_back(write.page);
    RETURN_IF_ERROR(volume_.CheckRoom(RedoOf(writes.size()), use, written));
    RETURN_IF_ERROR(volume_.Append(std::move(writes)).status());
    volume_.EndCommitGroup();  // those who wait for the write lock will not join it
    return AwaitDurable(head->read_point());
  }

  absl::Status AwaitDurable(Lsn lsn) {
    const run::Outcome<absl::Status> durable;
    volume_.WhenDurable(lsn, options_.timeout,
                        [durable](absl::Status status) { durable.Set(std::move(status)); });
    return durable.Take();
  }

 private:
  uint64_t RedoOf(size_t pages) const { return pages * (page_bytes_ + kRedoBytesBesidePage); }

  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenHead() {
    ASSIGN_OR_RETURN(auto head, volume_.OpenView(volume_.head()));
    head->SetPatience(options_.timeout);
    return head;
  }

  absl::Status AwaitAdmission(uint64_t bytes, const std::vector<PageNo>& pages) {
    const Instant deadline = run::Now() + options_.timeout;
    for (;; run::Pause(kBackPressurePause)) {
      RETURN_IF_ERROR(options_.check_stopped());
      absl::Status status = volume_.CheckAppend(bytes, pages);
      if (!absl::IsResourceExhausted(status) || run::Now() >= deadline) return status;
    }
  }

  compute::PageVolume& volume_;
  const ReplaceOptions& options_;
  const uint32_t page_bytes_;
  size_t pages_per_commit_ = kBytesPerCommit / page_bytes_;
  PageImages pending_;
};

// Grows the database by free pages, and hands out the leaves among them.
class StagingArea {
 public:
  // It hands out no page below `floor`.
  StagingArea(PageAppender* appender, const page::PageImage& page_one, PageNo floor, bool is_shard)
      : appender_(*appender),
        page_one_(page_one.bytes),
        floor_(floor),
        finder_(page_one),
        guard_(page_one, appender->volume_pages(), is_shard) {}

  PageNo end() const { return PageNo(DatabasePages(page_one_)); }
  // The new pages that it will never hand out, and those that it has not handed out yet.
  std::deque<PageNo>& skipped() { return skipped_; }
  const std::deque<PageNo>& available() const { return available_; }

  absl::StatusOr<PageNo> Take() {
    while (available_.empty()) RETURN_IF_ERROR(Grow());
    const PageNo page = available_.front();
    available_.pop_front();
    return page;
  }

 private:
  // The page of the pointer map that describes `page`, or is `page`.
  std::optional<PageNo> MapOf(PageNo page) const {
    if (ReadBigEndian32(page_one_.data() + kLargestRootOffset) == 0) return std::nullopt;
    const uint64_t span = UsableBytes(page_one_) / kPointerMapEntryBytes + 1;
    const PageNo map((page.value() - 1) / span * span + 1);
    return map == LockBytePage(page_one_.size()) ? map.Next() : map;
  }

  absl::Status MapAsFree(PageNo page, PageNo map, PageImages* images) {
    if (!images->contains(map)) {
      ASSIGN_OR_RETURN(const compute::PageRef stored, appender_.Read(map));
      (*images)[map] = stored->bytes;
    }
    char* const entry = (*images)[map].data() + kPointerMapEntryBytes * (page - map - 1);
    entry[0] = kMappedAsFree;
    WritePageLink(entry + 1, std::nullopt);
    return absl::OkStatus();
  }

  // Adds a trunk and its leaves.
  absl::Status Grow() {
    const size_t count = 1 + std::min(kLeavesPerGrowth, MaxLeavesOfTrunk(page_one_));
    PageImages images;
    std::vector<PageNo> added;  // with those of the pointer map
    std::vector<PageNo> pages;
    for (PageNo page = end(); pages.size() < count; page = page.Next()) {
      if (page == LockBytePage(page_one_.size())) continue;
      added.push_back(page);
      const std::optional<PageNo> map = MapOf(page);
      const bool is_skipped = page == map || pages.empty() || page < floor_;
      (is_skipped ? skipped_ : available_).push_back(page);
      if (page == map) {
        images[page] = std::string(page_one_.size(), '\0');
        continue;
      }
      if (map) RETURN_IF_ERROR(MapAsFree(page, *map, &images));
      pages.push_back(page);
    }
    if (pages.back().value() >= kMaxDatabasePages) {
      return absl::OutOfRangeError("the database and its copy exceed SQLite's number of pages");
    }
    RETURN_IF_ERROR(appender_.Reach(added, &finder_, guard_));
    images[pages[0]] =
        EncodeTrunk({FirstTrunk(page_one_), {pages.begin() + 1, pages.end()}}, page_one_.size());
    SetFreeList(page_one_.data(), pages[0], CountFreePages(page_one_) + count);
    SetDatabasePages(page_one_.data(), static_cast<uint32_t>(pages.back().value() + 1));
    images[kPageOne] = page_one_;
    return appender_.Commit(std::move(images), RoomUse::kGrows);
  }

  PageAppender& appender_;
  std::string page_one_;
  const PageNo floor_;
  backup::ForeignPageFinder finder_;
  const GrowthGuard guard_;
  std::deque<PageNo> skipped_, available_;
};

// A place in a page that holds the number of another page.
struct LinkPlace {
  size_t offset;
  bool is_to_overflow;
};

absl::StatusOr<std::vector<LinkPlace>> LinksOfNode(PageNo number, const std::string& page,
                                                   uint32_t usable) {
  const auto sqlite_number = static_cast<changes::PageNumber>(number.value() + 1);
  const auto bytes = std::make_shared<const std::string>(page);
  ASSIGN_OR_RETURN(const changes::Node node, changes::Node::Parse(sqlite_number, bytes, usable));
  std::vector<LinkPlace> links;
  for (uint32_t i = 0; i <= node.cell_count(); ++i) {
    if (!node.is_leaf()) {
      if (node.ChildAt(i) == 0) return changes::DamagedPage(sqlite_number, "a child is invalid");
      links.push_back({node.OffsetOfChild(i), false});
    }
    if (i == node.cell_count() || !node.has_rows()) continue;
    const std::optional<changes::Cell> cell = node.CellAt(i);
    if (!cell) return changes::DamagedPage(sqlite_number, "a cell is malformed");
    const auto offset = static_cast<size_t>(cell->local.data() - bytes->data());
    if (cell->overflow != 0) links.push_back({offset + cell->local.size(), true});
  }
  return links;
}

class Replacement {
 public:
  Replacement(PageAppender* appender, const DatabaseCopy& copy, const page::PageImage& old_page_one,
              std::string new_page_one)
      : appender_(*appender),
        copy_(copy),
        page_one_(std::move(new_page_one)),
        old_end_(DatabasePages(old_page_one.bytes)),
        new_end_(DatabasePages(page_one_)),
        roots_(copy.roots.begin(), copy.roots.end()),
        area_(appender, old_page_one, new_end_, copy.is_shard) {
    ZeroChangeCounter(page_one_.data());
    roots_.insert(kPageOne);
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
    WriteBigEndian32(page_one + kLargestRootOffset, 0);
    WriteBigEndian32(page_one + kIncrementalVacuumOffset, 0);
    return appender_.Commit(std::move(roots), RoomUse::kReuses);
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
    ASSIGN_OR_RETURN(std::vector<compute::PageWrite> note,
                     WriteTruncationNote({new_end_, area_.end()},
                                         [this](PageNo page) { return appender_.Read(page); }));
    return appender_.Commit(std::move(roots), RoomUse::kFrees, std::move(note));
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
    std::vector<LinkPlace> links = {{0, true}};
    if (!move.is_overflow) {
      ASSIGN_OR_RETURN(links, LinksOfNode(move.from, *page, UsableBytes(page_one_)));
    }
    const auto first = static_cast<ptrdiff_t>(moves_.size());
    for (const LinkPlace& link : links) {
      const std::optional<PageNo> from = ReadPageLink(page->data() + link.offset);
      if (!from) continue;  // the end of an overflow chain
      if (*from >= new_end_ || ++moved_pages_ >= new_end_.value()) {
        return absl::DataLossError("the temporary copy of the database is damaged");
      }
      ASSIGN_OR_RETURN(const PageNo to, area_.Take());
      WritePageLink(page->data() + link.offset, to);
      moves_.push_back({*from, to, link.is_to_overflow});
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

  PageAppender& appender_;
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
                                    const ReplaceOptions& options) {
  constexpr size_t kPagesBesideRoots = 32;  // page one and the truncation note
  PageAppender appender(&volume, options);
  ASSIGN_OR_RETURN(const compute::PageRef old_page_one, appender.Read(kPageOne));
  RETURN_IF_ERROR(CheckIsNotRaw(old_page_one->bytes, "run VACUUM"));
  ASSIGN_OR_RETURN(std::string new_page_one, copy.read(kPageOne));
  RETURN_IF_ERROR(CheckPageOne(new_page_one, volume.geometry().page_bytes));
  if (!appender.FitsOneCommit(copy.roots.size() + kPagesBesideRoots)) {
    return absl::InvalidArgumentError(Text("one page for each of the ", copy.roots.size(),
                                           " tables and indexes exceeds --max-mtr: raise it"));
  }
  const uint64_t bytes = DatabasePages(new_page_one) * new_page_one.size();
  if (const absl::Status room = volume.CheckRoom(bytes, RoomUse::kGrows, {}); !room.ok()) {
    return absl::Status(room.code(),
                        Text("the storage nodes need space for at least two more copies of ",
                             FormatByteSize(bytes), "; ", View(room.message())));
  }
  Replacement replacement(&appender, copy, *old_page_one, std::move(new_page_one));
  RETURN_IF_ERROR(replacement.MoveBehindEnd());
  RETURN_IF_ERROR(replacement.MoveToFront());
  RETURN_IF_ERROR(appender.AwaitDurable(volume.head()));
  return volume.head();
}

}  // namespace sextant::sql
