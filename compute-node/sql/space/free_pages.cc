// See free_pages.h.
#include "compute-node/sql/space/free_pages.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "common/run/clock.h"
#include "compute-node/pages/background_pace.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// The pages of one step.
constexpr size_t kErasedBytesPerStep = 512 << 10;
constexpr size_t kRedoBytesPerErasedPage = 48;
constexpr size_t kTrunksPerStep = 64;
constexpr uint64_t kPagesPerSweepStep = 1024;
// A sample tells whether pages are erased already, for example by an earlier writer. It includes
// the last leaf of a trunk, which SQLite has freed last.
constexpr size_t kProbeStride = 32;

constexpr uint64_t kWorthErasingBytes = 4 << 20;
constexpr absl::Duration kSettleTime = absl::Seconds(5);
// The pauses limit the erasure to 42 MiB/s, and to 10 MiB/s while others commit. Nothing else does:
// its log is too small for storage nodes to push back, but they still store a version of each page.
constexpr compute::BackgroundPace kErasePace{.without_load = absl::Milliseconds(12),
                                             .shortest = absl::Milliseconds(48)};
constexpr absl::Duration kLookInterval = absl::Seconds(1);
constexpr absl::Duration kFindTimeout = absl::Seconds(10);

// The last record is a whole page, because it carries the commit's time.
uint64_t RedoBytesOfErasure(size_t pages, size_t page_bytes) {
  return pages * kRedoBytesPerErasedPage + page_bytes;
}

size_t PagesPerStep(const compute::PageVolume& volume, size_t page_bytes) {
  size_t pages = kErasedBytesPerStep / page_bytes;
  // --max-mtr may be smaller.
  while (pages > 1 &&
         absl::IsInvalidArgument(volume.CheckAppend(RedoBytesOfErasure(pages, page_bytes), {}))) {
    pages /= 2;
  }
  return pages;
}

}  // namespace

struct FreePages::Head {
  std::unique_ptr<compute::ReadView> view;
  compute::PageRef page_one;
  DatabaseState state;
  PageNo limit;  // of all pages that can be the database's

  PageNo end() const { return PageNo(DatabasePages(state.page_one)); }
  size_t page_bytes() const { return state.page_one.size(); }
};

FreePages::FreePages(compute::PageVolume* volume, ChangedPages changed_pages)
    : volume_(*volume), changed_pages_(std::move(changed_pages)) {}

absl::StatusOr<FreePages::Head> FreePages::CatchUp(absl::Duration patience) {
  Head head;
  ASSIGN_OR_RETURN(head.view, volume_.OpenView(volume_.head()));
  head.view->SetPatience(patience);
  head.state.read = [this, view = head.view.get()](PageNo page) {
    return volume_.ReadPage(*view, page);
  };
  ASSIGN_OR_RETURN(head.page_one, head.state.read(kPageOne));
  head.state.page_one = head.page_one->bytes;
  RETURN_IF_ERROR(CheckPageOne(head.state.page_one, volume_.geometry().page_bytes));
  head.limit = EndOfSqlPages(head.state.page_one, volume_.geometry().PageCount());
  // An import writes page one last.
  if (!IsSqliteDatabase(head.state.page_one)) return absl::NotFoundError("there is no database");

  const Lsn before = std::exchange(position_, head.view->read_point());
  if (before == position_ || (cursor_.is_at_start() && batch_.empty())) return head;
  if (const std::optional<std::vector<PageNo>> pages = changed_pages_(before)) {
    const std::set<PageNo> changed(pages->begin(), pages->end());
    cursor_.Follow(head.state, changed);
    std::erase_if(batch_, [&](const auto& write) { return changed.contains(write.page); });
  } else {
    cursor_.Restart();
    batch_.clear();
  }
  if (!sweep_ && cursor_.is_at_start()) {
    queue_.clear();
    batch_.clear();
  }
  return head;
}

absl::StatusOr<FreePages::Found> FreePages::Find(const Policy& policy) {
  batch_.clear();
  ASSIGN_OR_RETURN(const Head head, CatchUp(kFindTimeout));
  if (queue_.empty()) {
    ASSIGN_OR_RETURN(bool is_busy, AdvanceSweep(head, policy));
    if (!is_busy) {
      ASSIGN_OR_RETURN(is_busy, AdvancePass(head, policy));
    }
    if (!is_busy) return Found::kNothing;
  }
  const auto count =
      static_cast<ptrdiff_t>(std::min(queue_.size(), PagesPerStep(volume_, head.page_bytes())));
  ASSIGN_OR_RETURN(batch_, ReadErasable(head, {queue_.begin(), queue_.begin() + count}));
  if (!batch_.empty()) return Found::kPages;
  queue_.erase(queue_.begin(), queue_.begin() + count);
  return Found::kNothingYet;
}

absl::Status FreePages::Erase() {
  ASSIGN_OR_RETURN(const Head head, CatchUp(absl::ZeroDuration()));
  std::vector<compute::PageWrite> writes = std::exchange(batch_, {});
  std::erase_if(writes,
                [&](const auto& write) { return !IsErasable(head, write.page, *write.base); });
  if (writes.empty()) return absl::OkStatus();
  std::vector<PageNo> pages;
  for (const compute::PageWrite& write : writes) pages.push_back(write.page);
  const uint64_t bytes = RedoBytesOfErasure(writes.size(), head.page_bytes());
  RETURN_IF_ERROR(volume_.CheckRoom(bytes, compute::RoomUse::kFrees, pages));
  RETURN_IF_ERROR(volume_.CheckAppend(bytes, {}));
  RETURN_IF_ERROR(volume_.Append(std::move(writes)).status());
  queue_.erase(queue_.begin(), std::ranges::find(queue_, pages.back()) + 1);
  return absl::OkStatus();
}

absl::StatusOr<bool> FreePages::AdvanceSweep(const Head& head, const Policy& policy) {
  if (sweep_ && sweep_->is_at_notes) sweep_.reset();
  if (!sweep_) {
    if (without_note_ == head.page_one->lsn) return false;
    ASSIGN_OR_RETURN(const std::optional<TruncationNote> note,
                     FindTruncationNote(head.end(), head.limit, head.state.read));
    if (!note) without_note_ = head.page_one->lsn;
    if (!note || note->lsn > policy.settled) return false;
    sweep_ = Sweep{.note = *note, .next = note->cut.begin};
  }
  Sweep& sweep = *sweep_;
  const PageNo first = std::max(sweep.next, head.end());
  const PageNo end = std::min(first + kPagesPerSweepStep, sweep.note.cut.end);
  if (first >= end) {
    sweep.is_at_notes = true;
    std::ranges::copy(PlacesOfNote(sweep.note.cut), std::back_inserter(queue_));
    return true;
  }
  std::vector<PageNo> pages;
  for (PageNo page = first; page < end; page = page.Next()) pages.push_back(page);
  RETURN_IF_ERROR(Probe(head, pages));
  sweep.next = end;
  return true;
}

bool FreePages::BeginPassIfDue(const Head& head, const Policy& policy) {
  if (std::exchange(large_commits_, policy.large_commits) != policy.large_commits) {
    erased_pages_ = 0;
    erased_through_ = Lsn();
  }
  const uint64_t free = CountFreePages(head.state.page_one);
  erased_pages_ = std::min(erased_pages_, free);
  if ((free - erased_pages_) * head.page_bytes() < policy.min_bytes) {
    pass_due_.reset();
    return false;
  }
  pass_due_ = pass_due_.value_or(position_);
  if (*pass_due_ > policy.settled) return false;
  pass_due_.reset();
  erased_pages_ = free;
  return true;
}

absl::StatusOr<bool> FreePages::AdvancePass(const Head& head, const Policy& policy) {
  if (!pass_) {
    if (!BeginPassIfDue(head, policy)) return false;
    pass_ = Pass{.settled = std::min(policy.settled, position_)};
  }
  Pass& pass = *pass_;
  if (cursor_.is_at_start()) pass.unsettled_pages = 0;
  for (size_t trunks = 0; trunks < kTrunksPerStep; ++trunks) {
    ASSIGN_OR_RETURN(const std::optional<TrunkCursor::Found> trunk, cursor_.Next(head.state));
    if (!trunk) {
      erased_pages_ -= std::min(erased_pages_, pass.unsettled_pages);
      erased_through_ = std::max(erased_through_, pass.settled);
      cursor_.Restart();
      pass_.reset();
      break;
    }
    if (trunk->lsn > pass.settled) {
      pass.unsettled_pages += trunk->leaves.size();
    } else if (trunk->lsn > erased_through_) {
      const absl::Status probed = Probe(head, trunk->leaves);
      if (probed.ok()) break;
      cursor_.Restart();
      return probed;
    }
  }
  return true;
}

absl::Status FreePages::Probe(const Head& head, const std::vector<PageNo>& pages) {
  std::vector<PageNo> sample;
  for (size_t i = 0; i < pages.size(); ++i) {
    if (i % kProbeStride == 0 || i + 1 == pages.size()) sample.push_back(pages[i]);
  }
  ASSIGN_OR_RETURN(const std::vector<compute::PageWrite> erasable, ReadErasable(head, sample));
  if (erasable.empty()) return absl::OkStatus();
  const std::set<PageNo> ordered(pages.begin(), pages.end());
  queue_.assign(ordered.begin(), ordered.end());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<compute::PageWrite>> FreePages::ReadErasable(
    const Head& head, const std::vector<PageNo>& pages) {
  std::vector<compute::PageWrite> writes;
  if (pages.size() > 1) volume_.PrefetchScan(*head.view, pages);
  for (const PageNo page : pages) {
    absl::StatusOr<compute::PageRef> base = head.state.read(page);
    if (absl::IsDataLoss(base.status())) continue;  // it must not hold up the other pages
    RETURN_IF_ERROR(base.status());
    if (!IsErasable(head, page, **base)) continue;
    writes.push_back({page, *std::move(base), /*after=*/{}});
  }
  return writes;
}

bool FreePages::IsErasable(const Head& head, PageNo page, const page::PageImage& image) const {
  const bool is_blank = page::IsBlank(image.bytes);
  if (is_blank || page >= head.limit || page == LockBytePage(head.page_bytes())) return false;
  if (!sweep_) return true;
  if (page < head.end()) return false;
  if (DecodeTruncationNote(page, image.bytes) == sweep_->note.cut) return sweep_->is_at_notes;
  return image.lsn <= sweep_->note.lsn;
}

FreePageEraser::FreePageEraser(compute::PageVolume* volume, compute::WriteLock* write_lock,
                               ChangedPages changed_pages)
    : volume_(*volume), write_lock_(*write_lock), pages_(volume, std::move(changed_pages)) {
  task_.Start(
      "free-pages", [this] { return Step(); }, kLookInterval);
}

FreePages::Policy FreePageEraser::ChoosePolicy() {
  if (const Instant now = run::Now(); now >= next_sample_) {
    settled_ = std::exchange(settling_, volume_.head());
    next_sample_ = now + kSettleTime;
  }
  const bool are_disks_full =
      absl::IsResourceExhausted(volume_.CheckRoom(0, compute::RoomUse::kGrows, {}));
  return {.settled = are_disks_full ? volume_.head() : settled_,
          .min_bytes = are_disks_full ? 1 : kWorthErasingBytes,
          .large_commits = write_lock_.progress().large_commits()};
}

// Errors pass: the volume is not open, holds no database, or has no space for the redo yet.
absl::Duration FreePageEraser::Step() {
  if (volume_.vdl() < erased_at_) return kErasePace.shortest;
  const absl::StatusOr<FreePages::Found> found = pages_.Find(ChoosePolicy());
  if (!found.ok() || *found == FreePages::Found::kNothing) return kLookInterval;
  if (*found == FreePages::Found::kNothingYet) return kErasePace.without_load;
  const absl::StatusOr<compute::WriteLock::Guard> guard =
      write_lock_.AcquireBlocking(kLookInterval);
  if (!guard.ok()) return kLookInterval;
  const bool is_under_load = volume_.head() != erased_at_;
  if (!pages_.Erase().ok()) return kLookInterval;
  erased_at_ = volume_.head();
  return kErasePace.RestAfter(/*worked=*/{}, is_under_load);
}

}  // namespace sextant::sql
