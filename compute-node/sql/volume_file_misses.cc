// What VolumeFile does about a page that is not in memory: it waits, or fails the statement, so
// that its request can wait outside SQLite.
#include <algorithm>
#include <mutex>
#include <utility>

#include "common/base/check.h"
#include "common/run/clock.h"
#include "compute-node/sql/scout/lookahead.h"
#include "compute-node/sql/volume_file.h"
#include "sql/sqlite/page_one.h"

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

void VolumeFile::SetOnMiss(OnMiss on_miss) {
  on_miss_ = on_miss;
  work_left_ = kWorkPerWait;  // Repeating more would hold the write lock longer than a wait does.
  missed_ = std::nullopt;
  lookahead_->Forget();
  if (on_miss != OnMiss::kFailUnderLock) lookahead_->EndRequest();
}

PageCosts VolumeFile::TakePageCosts() {
  if (on_miss_ == OnMiss::kFailUnderLock) lookahead_->AddTakenCosts(costs_);
  return std::exchange(costs_, {});
}

absl::Duration VolumeFile::TakeReadTime() {
  reads_to_time_ = kTimedWaits;
  return std::exchange(read_time_, absl::ZeroDuration());
}

absl::StatusOr<compute::PageRef> VolumeFile::ReadCached(PageNo page) {
  CountWork(1);
  // For this read alone, because prefetches take their deadline from the view.
  const absl::Duration patience = view_->patience();
  view_->SetPatience(absl::ZeroDuration());
  absl::StatusOr<compute::PageRef> ref = volume_.ReadPage(*view_, page);
  view_->SetPatience(patience);
  return ref;
}

bool VolumeFile::FailsOnMiss() const {
  if (on_miss_ != OnMiss::kFailUnderLock) return on_miss_ == OnMiss::kFail;
  if (!holds_write_lock_) return false;
  return missed_.has_value() || (work_left_ > 0 && lookahead_->HasRoom() && may_restart_());
}

absl::StatusOr<compute::PageRef> VolumeFile::ReadMissing(PageNo page) {
  if (FailsOnMiss()) {
    missed_ = missed_.value_or(page);
    return absl::DeadlineExceededError("a page was not in memory");
  }
  ++costs_.waits;
  return volume_.ReadPage(*view_, page);
}

absl::StatusOr<compute::PageRef> VolumeFile::ReadAtView(PageNo page) {
  absl::StatusOr<compute::PageRef> ref = ReadCached(page);
  return absl::IsDeadlineExceeded(ref.status()) ? ReadMissing(page) : std::move(ref);
}

absl::StatusOr<compute::PageRef> VolumeFile::ReadLookingAhead(PageNo page) {
  if (page_one_ == nullptr || page == kPageOne) return ReadAtView(page);
  const Lsn at = view_->read_point();
  if (compute::PageRef held = lookahead_->FindHeld(page, at)) {
    CountWork(1);
    return held;
  }
  absl::StatusOr<compute::PageRef> ref = ReadCached(page);
  const bool is_missing = absl::IsDeadlineExceeded(ref.status());
  const uint64_t fetched = costs_.fetched_pages;
  if (is_missing && FailsOnMiss()) {
    if (on_miss_ == OnMiss::kFailUnderLock) lookahead_->Keep();
    return ReadMissing(page);
  }
  const Instant begin = is_missing ? run::Now() : Instant();
  lookahead_->BeforeRead(*view_, page, is_missing, PageNo(DatabasePages(page_one_->bytes)),
                         overlay_.is_open());
  if (is_missing) {
    lookahead_->BeforeWait(*view_, page);
    ref = ReadMissing(page);
    const auto batch = static_cast<int64_t>(costs_.fetched_pages - fetched);
    // A statement that gains from batches must not count as quick, because those get no scout.
    if (batch <= 1 && reads_to_time_ > 0) {
      --reads_to_time_;
      read_time_ += run::Now() - begin;
    }
    // A write gives up the lock once its waits have cost as much as running it again would.
    work_left_ =
        std::min<int64_t>(work_left_ + kWorkPerWait + kWorkPerPageOfBatch * batch, kWorkPerWait);
  }
  if (ref.ok()) lookahead_->AfterRead(page, at, *ref);
  return ref;
}

// A write will run at the head, whose pages may differ from the durable ones.
absl::StatusOr<std::unique_ptr<compute::ReadView>> VolumeFile::OpenViewOfNextRun() {
  auto view =
      volume_.OpenView(on_miss_ == OnMiss::kFailUnderLock ? volume_.head() : ChooseReadPoint());
  if (view.ok()) (*view)->SetFetchCounter(&costs_.fetched_pages);
  if (view.ok() && patience_.has_value()) (*view)->SetPatience(*patience_);
  return view;
}

ScoutReport VolumeFile::ScoutMissed(const std::function<bool()>& is_cancelled) {
  const auto view = OpenViewOfNextRun();
  return view.ok() ? lookahead_->ScoutWrite(**view, is_cancelled) : ScoutReport();
}

void VolumeFile::FetchMissed(const std::vector<PageNo>& others, absl::Duration timeout,
                             std::function<void(absl::Status)> done) {
  SEXTANT_CHECK(missed_.has_value());
  const auto view = OpenViewOfNextRun();
  if (!view.ok()) return done(view.status());
  (*view)->SetPatience(timeout);
  ++costs_.waits;
  if (!others.empty()) volume_.Prefetch(**view, others);
  const auto reads = std::make_shared<JoinedReads>(others.size() + 1, std::move(done));
  const auto end = [reads](const absl::StatusOr<compute::PageRef>& read) {
    reads->End(read.status());
  };
  for (const PageNo page : others) volume_.ReadPageAsync(**view, page, end);
  volume_.ReadPageAsync(**view, *missed_, end);
}

}  // namespace sextant::sql
