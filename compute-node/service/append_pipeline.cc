// See append_pipeline.h.
#include "compute-node/service/append_pipeline.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"

namespace sextant::server {
namespace {

// The pages of more would evict each other before their turn.
constexpr size_t kPrefetchedMessages = 4;

}  // namespace

void AppendPipeline::End(const absl::Status& why) {
  std::lock_guard lock(mutex_);
  if (std::exchange(is_ending_, true)) return;
  why_ending_ = why;
  for (const Message& message : waiting_) unappended_ -= message.batch->mtrs().size();
  waiting_.clear();
  waiting_bytes_ = 0;
  Changed();
}

void AppendPipeline::Take(page::EditBatch batch, size_t bytes) {
  const std::shared_ptr<AppendPipeline> self = shared_from_this();
  const auto shared = std::make_shared<const page::EditBatch>(std::move(batch));
  std::unique_lock lock(mutex_);
  if (is_ending_ || shared->mtrs().empty()) return;
  waiting_.push_back({shared, bytes});
  waiting_bytes_ += bytes;
  unappended_ += shared->mtrs().size();
  const bool must_wait = std::exchange(is_busy_, true);
  const bool is_due_soon = waiting_.size() <= kPrefetchedMessages;
  lock.unlock();
  if (must_wait && is_due_soon) use_->appender->Prefetch(*shared);
  if (must_wait) return;
  messages_.Run([this] { AppendNextMessage(); });
}

void AppendPipeline::AppendNextMessage() {
  std::unique_lock lock(mutex_);
  if (waiting_.empty()) {
    is_busy_ = false;
    return;
  }
  const Message message = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= message.bytes;
  current_ = message.batch;
  next_ = 0;
  lock.unlock();
  use_->appender->AppendAll(message.batch, use_->options.commit_timeout,
                            [self = shared_from_this()](auto results) { self->Appended(results); });
}

void AppendPipeline::Appended(std::span<const absl::StatusOr<Lsn>> results) {
  absl::InlinedVector<Run, 1> runs;
  std::unique_lock lock(mutex_);
  for (const absl::StatusOr<Lsn>& lsn : results) {
    const page::EditBatch::Mtr& mtr = current_->mtrs()[next_++];
    const uint64_t number = first_ + answers_.size();
    answers_.push_back({{mtr.id, lsn.status(), lsn.value_or(Lsn())}, /*is_ready=*/!lsn.ok()});
    if (!lsn.ok()) continue;
    // What waits for one LSN waits for one time.
    const absl::Duration timeout = compute::TimeoutOf(mtr, use_->options.commit_timeout);
    if (runs.empty() || runs.back().timeout != timeout) {
      runs.push_back({.begin = number, .timeout = timeout});
    }
    runs.back().end = number + 1;
    runs.back().last = *lsn;
  }
  unappended_ -= results.size();
  const bool is_last = next_ == current_->mtrs().size();
  if (is_last) current_ = nullptr;
  lock.unlock();
  // The batch of redo leaves here, so nothing else comes first.
  for (const Run& run : runs) {
    use_->volume.WhenDurable(
        run.last, run.timeout,
        [self = shared_from_this(), run](const auto& durable) { self->Answered(run, durable); });
  }
  lock.lock();
  Changed();
  lock.unlock();
  if (is_last) messages_.Run([this] { AppendNextMessage(); });
}

void AppendPipeline::Answered(const Run& run, const absl::Status& status) {
  std::lock_guard lock(mutex_);
  // What was refused in between is answered, and may be gone.
  for (uint64_t number = std::max(run.begin, first_); number < run.end; ++number) {
    Slot& slot = answers_[number - first_];
    if (std::exchange(slot.is_ready, true) || status.ok()) continue;
    // What is not known to be durable gets no LSN: a client would wait for it, or read at it.
    slot.answer = {.id = slot.answer.id, .status = status, .is_unknown = true};
  }
  Changed();
}

void AppendPipeline::TakeReady(size_t limit, std::vector<page::AppendAnswer>* answers) {
  answers->clear();
  while (!answers_.empty() && answers_.front().is_ready && answers->size() < limit) {
    answers->push_back(std::move(answers_.front().answer));
    answers_.pop_front();
    ++first_;
  }
}

}  // namespace sextant::server
