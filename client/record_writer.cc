// See record_writer.h. The writer gives each append its position, and the pipe repeats it.
#include "client/record_writer.h"

#include <atomic>
#include <deque>
#include <mutex>
#include <string>
#include <utility>

#include "client/append_link.h"
#include "client/append_pipe.h"
#include "common/run/await.h"
#include "common/run/thread.h"

namespace sextant::client {
namespace {

constexpr size_t kMostUnansweredBytes = 32 << 20;
constexpr size_t kBytesBesideRequest = 256;  // about, while it waits

thread_local bool is_in_append_callback = false;

class PipedWriter final : public RecordWriter {
 public:
  PipedWriter(std::shared_ptr<VolumeCalls> calls, LogFacts opened)
      : opened_(std::move(opened)),
        timeout_(calls->options().append_timeout),
        end_(opened_.end),
        pipe_(std::move(calls), /*repeats=*/true) {}
  ~PipedWriter() override { AwaitAnswers().IgnoreError(); }

  uint64_t term() const override { return opened_.term; }
  uint64_t start() const override { return opened_.start; }
  uint64_t end() const override { return end_; }

  absl::StatusOr<uint64_t> Append(const RecordAppend& append) override {
    return run::Await<absl::StatusOr<uint64_t>>(
        [&](const auto& done) { AppendAsync(append, done); });
  }

  void AppendAsync(const RecordAppend& append, Appended done) override {
    if (!is_in_append_callback) {
      std::unique_lock lock(mutex_);
      answered_.wait(lock, [this] { return unanswered_bytes_ < kMostUnansweredBytes; });
    }
    const absl::Status refusal = Send(append, &done);
    if (!refusal.ok() && done) done(refusal);
  }

  absl::Status Flush() override { return AwaitAnswers(); }

 private:
  struct Unanswered {
    uint64_t position = 0;
    size_t bytes = 0;
    Appended done;
  };

  absl::Status AwaitAnswers() {
    std::unique_lock lock(mutex_);
    answered_.wait(lock, [this] { return unanswered_bytes_ == 0; });
    return failure_.ok() ? refusal_ : failure_;
  }

  // Takes `done` if it succeeds.
  absl::Status Send(const RecordAppend& append, Appended* done) {
    std::lock_guard in_order(order_mutex_);
    absl::StatusOr<std::string> mtr =
        EncodeMtr({opened_.name, opened_.term, end_, append.trim_before, append.records},
                  append.edits, timeout_);
    {
      std::lock_guard lock(mutex_);
      if (!failure_.ok()) return WithInfo(failure_, {});
      refusal_.Update(mtr.status());
      if (!refusal_.ok()) return refusal_;
      const size_t bytes = mtr->size() + kBytesBesideRequest;
      unanswered_.push_back({end_, bytes, std::move(*done)});
      unanswered_bytes_ += bytes;
    }
    end_ += append.records.size();
    pipe_.Append(*std::move(mtr), [this](const auto& lsn) { Answer(lsn.status()); });
    return absl::OkStatus();
  }

  // The appends behind a failed one miss their position, and tell the cause instead.
  void Answer(absl::Status status) {
    std::unique_lock lock(mutex_);
    const Unanswered append = std::move(unanswered_.front());
    unanswered_.pop_front();
    failure_.Update(status);
    if (!failure_.ok()) {
      status = status.ok() || IsOutcomeUnknown(status) ? WithInfo(failure_, {Outcome::kUnknown})
                                                       : WithInfo(failure_, {});
    }
    lock.unlock();
    is_in_append_callback = true;
    if (append.done) append.done(status.ok() ? absl::StatusOr<uint64_t>(append.position) : status);
    is_in_append_callback = false;
    lock.lock();
    // A caller that had to wait then finds room for many appends.
    const size_t before = std::exchange(unanswered_bytes_, unanswered_bytes_ - append.bytes);
    const size_t half = kMostUnansweredBytes / 2;
    if (unanswered_bytes_ == 0 || (before >= half && unanswered_bytes_ < half))
      answered_.notify_all();
  }

  const LogFacts opened_;
  const absl::Duration timeout_;
  std::mutex order_mutex_;  // appends enter the pipe in the order of their positions
  std::atomic<uint64_t> end_;

  std::mutex mutex_;  // of what follows
  run::Condition answered_;
  std::deque<Unanswered> unanswered_;
  size_t unanswered_bytes_ = 0;  // until their callbacks have returned
  absl::Status failure_;         // of the first append that was sent and failed
  absl::Status refusal_;         // of the first append that could not be sent

  AppendPipe pipe_;  // last: its threads use all of the above
};

}  // namespace

std::unique_ptr<RecordWriter> WriteRecords(std::shared_ptr<VolumeCalls> calls, LogFacts opened) {
  return std::make_unique<PipedWriter>(std::move(calls), std::move(opened));
}

}  // namespace sextant::client
