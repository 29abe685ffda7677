// See batch_append.h.
#include "compute-node/volume/batch_append.h"

#include <algorithm>
#include <atomic>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/status.h"
#include "common/run/clock.h"
#include "common/run/trampoline.h"

namespace sextant::compute {
namespace {

// After so many pages the write lock goes to the next waiter, and the redo leaves. The storage
// nodes then write one part of a long message while the writer works on the next.
constexpr size_t kPagesPerHold = 128;

// The newest versions of pages, as far as they are in memory.
class HeadPages final : public records::PageSource {
 public:
  explicit HeadPages(WriterVolume* volume) : volume_(*volume) {}

  // The cache may have evicted a page that was just fetched.
  absl::StatusOr<PageRef> Get(PageNo page) override {
    if (PageRef cached = volume_.CachedHead(page)) return cached;
    const auto kept = fetched.find(page);
    if (kept != fetched.end() && volume_.IsNewest(page, kept->second->lsn)) return kept->second;
    missing.push_back(page);
    return absl::UnavailableError("");
  }
  void Prefetch(const std::vector<PageNo>& pages) override {
    wanted.insert(wanted.end(), pages.begin(), pages.end());
  }

  absl::flat_hash_map<PageNo, PageRef> fetched;  // for the next mini-transaction
  std::vector<PageNo> missing;                   // that its last plan has asked for
  std::vector<PageNo> wanted;                    // to be prefetched once the lock is released

 private:
  WriterVolume& volume_;
};

// One series under way; kept alive by the callbacks that it waits for.
class BatchAppend : public std::enable_shared_from_this<BatchAppend> {
 public:
  BatchAppend(WriterVolume* volume, WriteLock* write_lock, std::unique_ptr<MtrSeries> series,
              MtrAppender::Progress progress)
      : volume_(*volume),
        write_lock_(*write_lock),
        series_(std::move(series)),
        progress_(std::move(progress)),
        head_before_(volume->head()),
        pages_(volume) {
    results_.reserve(series_->size());
  }

  void Resume() {
    steps_.Run([this] { Step(); });
  }

 private:
  // What the next mini-transaction waits for, or has waited for when a step begins.
  enum class Wait { kNothing, kLock, kGrowth, kPages, kConfirmation };

  size_t next() const { return results_.size(); }
  bool is_done() const { return next() == series_->size(); }
  absl::Duration timeout() const { return series_->TimeoutAt(next()); }

  // Uses what the last wait has brought, and begins the next wait.
  void Step() {
    const Wait wait = Advance();
    // Before the results, after which the volume may be gone.
    if (wait != Wait::kGrowth) PrefetchWanted();
    if (reported_ < results_.size()) {
      progress_(std::span(results_).subspan(std::exchange(reported_, results_.size())));
    }
    wait_ = wait;
    switch (wait) {
      case Wait::kNothing:
        return;
      case Wait::kLock:
        return AskForLock();
      case Wait::kGrowth:
        return volume_.growth().WhenGrown(std::ranges::max(pages_.missing), timeout(), Waited());
      case Wait::kPages:
        return ReadPages();
      case Wait::kConfirmation:
        return volume_.WhenCurrent(timeout(), Waited());
    }
  }

  Wait Advance() {
    view_ = nullptr;
    KeepFetched();
    if (!waited_.ok()) {
      Conclude(std::exchange(waited_, absl::OkStatus()));
    } else if (wait_ == Wait::kGrowth) {
      return Wait::kPages;
    } else if (wait_ == Wait::kConfirmation) {
      is_confirmed_ = true;
      Conclude(unconfirmed_);
    } else if (wait_ == Wait::kLock) {
      const WriteLock::Guard held = std::move(guard_);
      if (const Wait wait = AppendWhileCached(); wait != Wait::kNothing) return wait;
    }
    return SkipInvalid() ? Wait::kLock : Wait::kNothing;
  }

  void KeepFetched() {
    for (size_t i = 0; i < fetched_.size(); ++i) {
      waited_.Update(fetched_[i].status());
      if (fetched_[i].ok()) pages_.fetched[pages_.missing[i]] = *std::move(fetched_[i]);
    }
    fetched_.clear();
  }

  // Refuses mini-transactions up to the next one that can be appended. False: there is none.
  bool SkipInvalid() {
    while (!is_done()) {
      absl::Status valid = volume_.CheckWrites();
      if (valid.ok()) valid = series_->Check(next());
      if (valid.ok()) return true;
      Conclude(valid);
    }
    return false;
  }

  void Conclude(const absl::StatusOr<Lsn>& result) {
    results_.insert(results_.end(), std::exchange(planned_, 1), result);
    pages_.fetched.clear();
    fetch_deadline_ = Instant::Max();
  }

  // --- under the write lock

  // kNothing: the next mini-transaction, if any, has not been tried.
  Wait AppendWhileCached() {
    for (size_t pages = 0; pages < kPagesPerHold && SkipInvalid();) {
      pages_.missing.clear();
      MtrPlan plan = series_->Plan(next(), &pages_);
      planned_ = plan.count;
      if (!pages_.missing.empty()) {
        if (run::Now() < fetch_deadline_) return Wait::kGrowth;
        Conclude(absl::DeadlineExceededError(
            "other writers kept changing the pages while they were read; nothing was written"));
        continue;
      }
      pages += plan.writes.size();
      const absl::StatusOr<Lsn> lsn = Append(&plan);
      // The answer rests on the pages here alone, which must be the newest.
      const bool is_read = lsn.ok() ? *lsn <= head_before_ : plan.reads_logs && !plan.refusal.ok();
      if (is_read && !is_confirmed_) {
        unconfirmed_ = lsn;
        return Wait::kConfirmation;
      }
      Conclude(lsn);
    }
    return Wait::kNothing;
  }

  absl::StatusOr<Lsn> Append(MtrPlan* plan) {
    RETURN_IF_ERROR(plan->refusal);
    if (plan->room.has_value() && !plan->writes.empty()) {
      std::vector<PageNo> pages;
      uint64_t bytes = 0;
      for (const PageWrite& write : plan->writes) {
        pages.push_back(write.page);
        bytes += write.after.size();
      }
      RETURN_IF_ERROR(volume_.MakeRoom(bytes, *plan->room, pages));
    }
    return volume_.AppendGathered(std::move(plan->writes));
  }

  // --- waits, each of which ends with one call of Resume

  PageVolume::DurableCallback Waited() {
    return [self = shared_from_this()](absl::Status status) {
      self->waited_ = std::move(status);
      self->Resume();
    };
  }

  void AskForLock() {
    write_lock_.Acquire(timeout(),
                        [self = shared_from_this()](absl::StatusOr<WriteLock::Guard> guard) {
                          self->waited_ = guard.status();
                          if (guard.ok()) self->guard_ = *std::move(guard);
                          self->Resume();
                        });
  }

  void PrefetchWanted() {
    if (pages_.wanted.empty()) return;
    const auto view = volume_.OpenView(volume_.head());
    if (view.ok()) volume_.Prefetch(**view, pages_.wanted);
    pages_.wanted.clear();
  }

  // Waits for the pages of the next mini-transaction only, so that a later one cannot delay it.
  void ReadPages() {
    auto view = volume_.OpenView(volume_.head());
    if (!view.ok()) return Waited()(view.status());
    view_ = *std::move(view);
    view_->SetPatience(timeout());
    fetch_deadline_ = std::min(fetch_deadline_, run::Now() + timeout());
    const std::vector<PageNo> pages = pages_.missing;
    series_->PrefetchFrom(next());
    if (pages.size() > 1) volume_.Prefetch(*view_, pages);
    fetched_.assign(pages.size(), PageRef());
    unread_ = pages.size();
    for (size_t i = 0; i < pages.size(); ++i) {
      volume_.ReadPageAsync(*view_, pages[i],
                            [self = shared_from_this(), i](absl::StatusOr<PageRef> page) {
                              self->fetched_[i] = std::move(page);
                              if (self->unread_.fetch_sub(1) == 1) self->Resume();
                            });
    }
  }

  WriterVolume& volume_;
  WriteLock& write_lock_;
  const std::unique_ptr<MtrSeries> series_;
  const MtrAppender::Progress progress_;
  const Lsn head_before_;
  run::Trampoline steps_;

  std::vector<absl::StatusOr<Lsn>> results_;
  size_t reported_ = 0;        // of results_
  bool is_confirmed_ = false;  // this node was the writer at some time after the series came

  // Of the next mini-transaction.
  size_t planned_ = 1;  // so many share its result
  Wait wait_ = Wait::kNothing;
  absl::Status waited_;
  WriteLock::Guard guard_;
  HeadPages pages_;
  std::unique_ptr<ReadView> view_;
  std::vector<absl::StatusOr<PageRef>> fetched_;  // as pages_.missing, while they are read
  std::atomic<size_t> unread_{0};
  Instant fetch_deadline_ = Instant::Max();
  absl::StatusOr<Lsn> unconfirmed_;
};

}  // namespace

void AppendSeries(WriterVolume* volume, WriteLock* write_lock, std::unique_ptr<MtrSeries> series,
                  MtrAppender::Progress progress) {
  std::make_shared<BatchAppend>(volume, write_lock, std::move(series), std::move(progress))
      ->Resume();
}

void AddChanges(records::LogSpace space, MtrPlan* plan) {
  for (records::LogSpace::Change& change : std::move(space).TakeChanges()) {
    plan->writes.push_back({change.page, std::move(change.base), std::move(change.after)});
  }
}

}  // namespace sextant::compute
