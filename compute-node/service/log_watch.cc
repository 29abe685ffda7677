// See log_watch.h.
#include "compute-node/service/log_watch.h"

#include <algorithm>

#include "compute-node/volume/reader_volume.h"

namespace sextant::server {
namespace {

// So long the watch may keep the backend after its last consumer has gone.
constexpr absl::Duration kCommitWait = absl::Milliseconds(500);
constexpr absl::Duration kPauseAfterFailure = absl::Milliseconds(50);

}  // namespace

void LogWatch::Await(PageNo page, Lsn seen, const void* consumer, std::function<void()> wake) {
  std::unique_lock lock(mutex_);
  if (is_watching_ && seen < seen_) {
    lock.unlock();
    return wake();
  }
  waiting_[page][consumer] = std::move(wake);
  if (std::exchange(is_watching_, true)) return;
  seen_ = seen;
  lock.unlock();
  WaitForCommit(seen);
}

void LogWatch::Forget(PageNo page, const void* consumer) {
  std::lock_guard lock(mutex_);
  const auto found = waiting_.find(page);
  if (found == waiting_.end()) return;
  found->second.erase(consumer);
  if (found->second.empty()) waiting_.erase(found);
}

void LogWatch::WaitForCommit(Lsn after) {
  use_->volume.WhenDurable(after.Next(), kCommitWait,
                           [self = shared_from_this()](const absl::Status& waited) {
                             const auto wake = [self, waited] { self->WakeConsumers(waited); };
                             if (waited.ok() || absl::IsDeadlineExceeded(waited))
                               return self->pool_.Post(wake);
                             self->pool_.After(kPauseAfterFailure, wake);
                           });
}

std::optional<std::vector<PageNo>> LogWatch::PagesChangedAfter(Lsn after) const {
  std::vector<std::shared_ptr<const compute::AppendedMtr>> mtrs;
  const bool is_held =
      use_->writer != nullptr
          ? use_->writer->RecentRedo(after, UINT64_MAX, &mtrs)
          : use_->reader != nullptr && use_->reader->RecentRedo(after, UINT64_MAX, &mtrs);
  return is_held ? std::optional(compute::PagesChangedBy(mtrs)) : std::nullopt;
}

void LogWatch::WakeConsumers(const absl::Status& waited) {
  std::unique_lock lock(mutex_);
  const Lsn after = seen_;
  lock.unlock();
  const Lsn seen = std::max(after, use_->volume.vdl());
  const bool has_failed = !waited.ok() && !absl::IsDeadlineExceeded(waited);
  const std::optional<std::vector<PageNo>> changed =
      has_failed ? std::nullopt : PagesChangedAfter(after);
  decltype(waiting_) woken;
  lock.lock();
  if (changed.has_value()) {
    for (const PageNo page : *changed) woken.insert(waiting_.extract(page));
  } else {
    woken.swap(waiting_);
  }
  seen_ = seen;
  const bool goes_on = is_watching_ = !waiting_.empty();
  lock.unlock();
  for (const auto& [page, consumers] : woken) {
    for (const auto& [consumer, wake] : consumers) wake();
  }
  if (goes_on) WaitForCommit(seen);
}

}  // namespace sextant::server
