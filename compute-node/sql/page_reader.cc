// See page_reader.h.
#include "compute-node/sql/page_reader.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/run/clock.h"
#include "compute-node/sql/scout/lookahead.h"

namespace sextant::sql {
namespace {

constexpr int kWorkPerPageOfBatch = 16;
// A lookup by an index waits about so often.
constexpr int kTimedWaits = 6;

// It reports the first error of several reads when the last one ends.
class JoinedReads {
 public:
  JoinedReads(size_t count, std::function<void(absl::Status)> done)
      : left_(count), done_(std::move(done)) {}

  void End(const absl::Status& status) {
    std::unique_lock lock(mutex_);
    status_.Update(status);
    if (--left_ > 0) return;
    lock.unlock();
    done_(status_);
  }

 private:
  std::mutex mutex_;
  size_t left_;
  absl::Status status_;
  const std::function<void(absl::Status)> done_;
};

}  // namespace

PageReader::PageReader(compute::PageVolume* volume, ScoutPool* scouts, ReadFailure* failure,
                       std::function<bool()> is_cancelled)
    : volume_(*volume),
      failure_(*failure),
      lookahead_(std::make_unique<Lookahead>(volume, scouts, &costs_, std::move(is_cancelled))) {}

PageReader::~PageReader() = default;

void PageReader::SetOnMiss(OnMiss on_miss) {
  on_miss_ = on_miss;
  work_left_ = kWorkPerWait;  // Repeating more would hold the write lock longer than a wait does.
  lookahead_->Forget();
  if (on_miss != OnMiss::kFailUnderLock) lookahead_->EndRequest();
}

PageCosts PageReader::TakeCosts() {
  if (on_miss_ == OnMiss::kFailUnderLock) lookahead_->AddTakenCosts(costs_);
  return std::exchange(costs_, {});
}

absl::Duration PageReader::TakeReadTime() {
  reads_to_time_ = kTimedWaits;
  return std::exchange(read_time_, absl::ZeroDuration());
}

void PageReader::Adopt(compute::ReadView& view) {
  if (patience_.has_value()) view.SetPatience(*patience_);
  view.SetFetchCounter(&costs_.fetched_pages);
}

absl::StatusOr<compute::PageRef> PageReader::ReadCached(compute::ReadView& view, PageNo page) {
  CountWork(1);
  // For this read alone, because prefetches take their deadline from the view.
  const absl::Duration patience = view.patience();
  view.SetPatience(absl::ZeroDuration());
  absl::StatusOr<compute::PageRef> ref = volume_.ReadPage(view, page);
  view.SetPatience(patience);
  return ref;
}

bool PageReader::FailsOnMiss() const {
  if (on_miss_ != OnMiss::kFailUnderLock) return on_miss_ == OnMiss::kFail;
  return failure_.missed().has_value() ||
         (work_left_ > 0 && lookahead_->HasRoom() && may_fail_write_());
}

absl::StatusOr<compute::PageRef> PageReader::Await(compute::ReadView& view, PageNo page) {
  ++costs_.waits;
  return volume_.ReadPage(view, page);
}

absl::StatusOr<compute::PageRef> PageReader::Read(compute::ReadView& view, PageNo page) {
  absl::StatusOr<compute::PageRef> ref = ReadCached(view, page);
  if (!absl::IsDeadlineExceeded(ref.status())) return ref;
  return FailsOnMiss() ? failure_.NoteMiss(page) : Await(view, page);
}

absl::StatusOr<compute::PageRef> PageReader::ReadLookingAhead(compute::ReadView& view, PageNo page,
                                                              PageNo end, bool is_writing) {
  is_writing &= !reads_once_;
  const Lsn at = view.read_point();
  if (compute::PageRef held = lookahead_->FindHeld(page, at)) {
    CountWork(1);
    List({page, held->lsn});
    return held;
  }
  absl::StatusOr<compute::PageRef> ref = ReadCached(view, page);
  if (!absl::IsDeadlineExceeded(ref.status())) {
    lookahead_->BeforeRead(view, page, /*is_missing=*/false, end, is_writing);
  } else if (FailsOnMiss()) {
    if (on_miss_ == OnMiss::kFailUnderLock) lookahead_->Keep();
    return failure_.NoteMiss(page);
  } else {
    ref = AwaitWithOthers(view, page, end, is_writing);
  }
  if (!ref.ok()) return ref;
  lookahead_->AfterRead(page, at, *ref);
  List({page, (*ref)->lsn});
  return ref;
}

absl::StatusOr<compute::PageRef> PageReader::AwaitWithOthers(compute::ReadView& view, PageNo page,
                                                             PageNo end, bool is_writing) {
  const uint64_t fetched = costs_.fetched_pages;
  const Instant begin = run::Now();
  lookahead_->BeforeRead(view, page, /*is_missing=*/true, end, is_writing);
  lookahead_->BeforeWait(view, page);
  absl::StatusOr<compute::PageRef> ref = Await(view, page);
  const auto batch = static_cast<int64_t>(costs_.fetched_pages - fetched);
  // A statement that gains from batches must not count as quick, because those get no scout.
  if (batch <= 1 && reads_to_time_ > 0) {
    --reads_to_time_;
    read_time_ += run::Now() - begin;
  }
  // A write gives up the lock once its waits have cost as much as running it again would.
  work_left_ =
      std::min<int64_t>(work_left_ + kWorkPerWait + kWorkPerPageOfBatch * batch, kWorkPerWait);
  return ref;
}

// A join reads the same pages again and again. A list that is full means that there were too many.
void PageReader::List(PageVersion version) {
  if (listed_reads_ == nullptr || listed_reads_->size() >= kMaxListedReads) return;
  std::vector<PageVersion>& pages = *listed_reads_;
  pages.push_back(version);
  if (pages.size() < kMaxListedReads) return;
  std::ranges::sort(pages);
  const auto end = std::unique(pages.begin(), pages.end());
  if (2 * static_cast<size_t>(end - pages.begin()) < pages.size()) pages.erase(end, pages.end());
}

void PageReader::Fetch(const compute::ReadView& view, PageNo missed,
                       const std::vector<PageNo>& others, std::function<void(absl::Status)> done) {
  ++costs_.waits;
  if (!others.empty()) volume_.Prefetch(view, others);
  const auto reads = std::make_shared<JoinedReads>(others.size() + 1, std::move(done));
  const auto end = [reads](const absl::StatusOr<compute::PageRef>& read) {
    reads->End(read.status());
  };
  for (const PageNo page : others) volume_.ReadPageAsync(view, page, end);
  volume_.ReadPageAsync(view, missed, end);
}

}  // namespace sextant::sql
