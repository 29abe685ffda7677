// See mtr_appender.h.
#include "compute-node/volume/mtr_appender.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/trampoline.h"

namespace sextant::compute {
namespace {

using page::EditBatch;

// After so many pages the write lock goes to the next waiter, and the redo leaves. The storage
// nodes then write one part of a long message while the writer works on the next.
constexpr size_t kPagesPerHold = 128;

std::vector<PageNo> PagesOf(std::span<const EditBatch::Edit> edits) {
  std::vector<PageNo> pages;
  pages.reserve(edits.size());
  for (const EditBatch::Edit& edit : edits) pages.push_back(edit.page);
  return pages;
}

absl::Status CheckEdit(const EditBatch& batch, const EditBatch::Edit& edit, uint32_t page_bytes) {
  for (const EditBatch::Range& range : batch.RangesOf(edit)) {
    if (edit.is_image && range.size != page_bytes) {
      return absl::InvalidArgumentError(
          Text("an image of ", range.size, " bytes for a page of ", page_bytes));
    }
    if (range.offset > page_bytes || range.size > page_bytes - range.offset) {
      return absl::InvalidArgumentError(Text("a range at ", range.offset, " of ", range.size,
                                             " bytes in a page of ", page_bytes));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEdits(const EditBatch& batch, std::span<const EditBatch::Edit> edits,
                        uint32_t page_bytes) {
  if (edits.empty()) return absl::InvalidArgumentError("a mini-transaction without edits");
  for (const EditBatch::Edit& edit : edits) RETURN_IF_ERROR(CheckEdit(batch, edit, page_bytes));
  if (edits.size() == 1) return absl::OkStatus();
  std::vector<PageNo> pages = PagesOf(edits);
  std::ranges::sort(pages);
  if (std::ranges::adjacent_find(pages) == pages.end()) return absl::OkStatus();
  return absl::InvalidArgumentError("a page is edited twice in one mini-transaction");
}

std::string Apply(const EditBatch& batch, const EditBatch::Edit& edit, const std::string& base) {
  if (edit.is_image) return std::string(batch.BytesOf(batch.RangesOf(edit).front()));
  std::string after = base;
  for (const EditBatch::Range& range : batch.RangesOf(edit)) {
    batch.BytesOf(range).copy(after.data() + range.offset, range.size);
  }
  return after;
}

// Starts to fetch the missing pages of `edits`, up to as many as the cache keeps for a while.
// Returns how many of the edits it has looked at.
size_t PrefetchMissing(WriterVolume* volume, std::span<const EditBatch::Edit> edits) {
  const uint64_t window = volume->PrefetchWindow();
  std::vector<PageNo> missing;
  size_t seen = 0;
  for (; seen < edits.size() && missing.size() < window; ++seen) {
    if (!volume->HasHead(edits[seen].page)) missing.push_back(edits[seen].page);
  }
  if (missing.empty()) return seen;
  const auto view = volume->OpenView(volume->head());
  if (view.ok()) volume->Prefetch(**view, missing);
  return seen;
}

// One batch under way; kept alive by the callbacks that it waits for.
class BatchAppend : public std::enable_shared_from_this<BatchAppend> {
 public:
  BatchAppend(WriterVolume* volume, WriteLock* write_lock, std::shared_ptr<const EditBatch> batch,
              absl::Duration timeout, MtrAppender::Progress progress)
      : volume_(*volume),
        write_lock_(*write_lock),
        batch_(std::move(batch)),
        default_timeout_(timeout),
        progress_(std::move(progress)),
        head_before_(volume->head()) {
    results_.reserve(batch_->mtrs().size());
  }

  void Resume() {
    steps_.Run([this] { Step(); });
  }

 private:
  // What the next mini-transaction waits for, or has waited for when a step begins.
  enum class Wait { kNothing, kLock, kGrowth, kPages, kConfirmation };

  bool is_done() const { return results_.size() == batch_->mtrs().size(); }
  const EditBatch::Mtr& next() const { return batch_->mtrs()[results_.size()]; }
  std::span<const EditBatch::Edit> edits() const { return batch_->EditsOf(next()); }
  absl::Duration timeout() const { return TimeoutOf(next(), default_timeout_); }

  // Uses what the last wait has brought, and begins the next wait.
  void Step() {
    const Wait wait = Advance();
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
        return volume_.growth().WhenGrown(std::ranges::max(PagesOf(edits())), timeout(), Waited());
      case Wait::kPages:
        return ReadPages();
      case Wait::kConfirmation:
        return volume_.WhenCurrent(timeout(), Waited());
    }
  }

  Wait Advance() {
    view_ = nullptr;
    for (const absl::StatusOr<PageRef>& page : fetched_) waited_.Update(page.status());
    if (!waited_.ok()) {
      Conclude(std::exchange(waited_, absl::OkStatus()));
    } else if (wait_ == Wait::kGrowth) {
      return Wait::kPages;
    } else if (wait_ == Wait::kPages) {
      return Wait::kLock;
    } else if (wait_ == Wait::kConfirmation) {
      is_confirmed_ = true;
      Conclude(unchanged_at_);
    } else if (wait_ == Wait::kLock) {
      const WriteLock::Guard held = std::move(guard_);
      if (const Wait wait = AppendWhileCached(); wait != Wait::kNothing) return wait;
    }
    if (!SkipInvalid()) return Wait::kNothing;
    const auto is_cached = [this](const auto& edit) { return volume_.HasHead(edit.page); };
    return std::ranges::all_of(edits(), is_cached) ? Wait::kLock : Wait::kGrowth;
  }

  // Refuses mini-transactions up to the next one that can be appended. False: there is none.
  bool SkipInvalid() {
    while (!is_done()) {
      absl::Status valid = volume_.CheckWrites();
      if (valid.ok()) valid = CheckEdits(*batch_, edits(), volume_.growth().geometry().page_bytes);
      if (valid.ok()) return true;
      Conclude(std::move(valid));
    }
    return false;
  }

  void Conclude(absl::StatusOr<Lsn> result) {
    results_.push_back(std::move(result));
    fetched_.clear();
    fetch_deadline_ = Instant::Max();
  }

  // --- under the write lock

  // kNothing: the next mini-transaction, if any, has not been tried.
  Wait AppendWhileCached() {
    for (size_t pages = 0; pages < kPagesPerHold && SkipInvalid();) {
      std::vector<PageWrite> writes;
      if (!TakeBases(&writes)) {
        if (run::Now() < fetch_deadline_) return Wait::kGrowth;
        Conclude(absl::DeadlineExceededError(
            "other writers kept changing the pages while they were read; nothing was written"));
        continue;
      }
      pages += writes.size();
      absl::StatusOr<Lsn> lsn = AppendNext(std::move(writes));
      // Nothing was to be changed, as far as the pages here tell: they must be the newest.
      if (lsn.ok() && *lsn <= head_before_ && !is_confirmed_) {
        unchanged_at_ = *lsn;
        return Wait::kConfirmation;
      }
      Conclude(std::move(lsn));
    }
    return Wait::kNothing;
  }

  // The newest versions are the bases. The cache may have evicted one that was just fetched.
  bool TakeBases(std::vector<PageWrite>* writes) {
    writes->reserve(edits().size());
    for (const EditBatch::Edit& edit : edits()) {
      PageRef base = volume_.CachedHead(edit.page);
      if (base == nullptr) {
        if (fetched_.empty()) return false;
        base = *fetched_[writes->size()];
        if (!volume_.IsNewest(edit.page, base->lsn)) return false;
      }
      writes->push_back({edit.page, std::move(base)});
    }
    return true;
  }

  absl::StatusOr<Lsn> AppendNext(std::vector<PageWrite> writes) {
    for (size_t i = 0; i < writes.size(); ++i) {
      const EditBatch::Edit& edit = edits()[i];
      const page::PageImage& base = *writes[i].base;
      if (edit.base_lsn.value_or(base.lsn) != base.lsn) {
        return absl::AbortedError(Text("page ", edit.page, " is now at lsn ", base.lsn, ", not ",
                                       edit.base_lsn.value_or(Lsn())));
      }
      writes[i].after = Apply(*batch_, edit, base.bytes);
    }
    return volume_.AppendGathered(std::move(writes));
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

  // Waits for the pages of the next mini-transaction only, so that a later one cannot delay it.
  void ReadPages() {
    auto view = volume_.OpenView(volume_.head());
    if (!view.ok()) return Waited()(view.status());
    view_ = *std::move(view);
    view_->SetPatience(timeout());
    fetch_deadline_ = std::min(fetch_deadline_, run::Now() + timeout());
    const std::vector<PageNo> pages = PagesOf(edits());
    if (const size_t first = next().first_edit; first >= prefetched_) {
      prefetched_ = first + PrefetchMissing(&volume_, batch_->edits().subspan(first));
    }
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
  const std::shared_ptr<const EditBatch> batch_;
  const absl::Duration default_timeout_;
  const MtrAppender::Progress progress_;
  const Lsn head_before_;
  run::Trampoline steps_;

  std::vector<absl::StatusOr<Lsn>> results_;
  size_t reported_ = 0;        // of results_
  size_t prefetched_ = 0;      // of the batch's edits
  bool is_confirmed_ = false;  // this node was the writer at some time after the batch came

  // Of the next mini-transaction.
  Wait wait_ = Wait::kNothing;
  absl::Status waited_;
  WriteLock::Guard guard_;
  std::unique_ptr<ReadView> view_;
  std::vector<absl::StatusOr<PageRef>> fetched_;  // by edit; empty: it has not missed
  std::atomic<size_t> unread_{0};
  Instant fetch_deadline_ = Instant::Max();
  Lsn unchanged_at_;
};

}  // namespace

void MtrAppender::Append(const std::vector<PageEdit>& edits, absl::Duration timeout,
                         Appended appended) {
  auto batch = std::make_shared<EditBatch>();
  batch->AddMtr(/*id=*/0, /*timeout_ms=*/0);
  for (const PageEdit& edit : edits) {
    batch->AddEdit(edit.page, edit.base_lsn, edit.is_image);
    if (edit.is_image) {
      batch->AddRange(0, edit.image);
      continue;
    }
    for (const PageEdit::Range& range : edit.ranges) batch->AddRange(range.offset, range.bytes);
  }
  AppendAll(std::move(batch), timeout,
            [appended = std::move(appended)](auto results) { appended(results.front()); });
}

void MtrAppender::AppendAll(std::shared_ptr<const EditBatch> batch, absl::Duration timeout,
                            Progress progress) {
  std::make_shared<BatchAppend>(&volume_, &write_lock_, std::move(batch), timeout,
                                std::move(progress))
      ->Resume();
}

void MtrAppender::Prefetch(const EditBatch& batch) {
  if (volume_.CheckWrites().ok()) PrefetchMissing(&volume_, batch.edits());
}

}  // namespace sextant::compute
