// See log_follower.h.
#include "client/log_follower.h"

#include <deque>
#include <mutex>
#include <utility>

#include "common/base/status.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

// The log may be quiet for long: a node that was followed for so long was no failure.
constexpr absl::Duration kLasting = absl::Seconds(1);

LogRecord RecordOf(v1::TailRecord* record) {
  return {.lsn = record->lsn(),
          .page = record->page(),
          .prev_page_lsn = record->prev_page_lsn(),
          .epoch = record->epoch(),
          .is_image = record->is_full_image(),
          .payload = std::move(*record->mutable_payload())};
}

class LogFollower final : public LogTail {
 public:
  LogFollower(std::shared_ptr<VolumeCalls> calls, uint64_t after_lsn, TailConsumer consumer)
      : calls_(std::move(calls)), consumer_(std::move(consumer)), after_lsn_(after_lsn) {}
  ~LogFollower() override {
    Cancel();
    Drop();
  }

  absl::StatusOr<MiniTransaction> Next() override {
    while (ready_.empty()) {
      if (stream_ != nullptr && Read()) continue;
      Drop();
      RETURN_IF_ERROR(calls_->Repeat(
          Preference::kWriter, [this](const VolumeNode& node) { return Open(node); },
          [this] { return IsCancelled(); }));
    }
    MiniTransaction next = std::move(ready_.front());
    ready_.pop_front();
    return next;
  }
  void Cancel() override {
    std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    if (context_ != nullptr) context_->TryCancel();
  }

 private:
  bool IsCancelled() const {
    std::lock_guard lock(mutex_);
    return is_cancelled_;
  }

  // Until the first records are there.
  VolumeCalls::Tried Open(const VolumeNode& node) {
    const Instant begin = run::Now();
    v1::TailRequest request;
    request.set_after_lsn(after_lsn_);
    request.set_consumer(consumer_.name);
    request.set_with_times(!consumer_.name.empty());
    {
      std::lock_guard lock(mutex_);
      if (is_cancelled_) return {.status = absl::CancelledError("")};
      context_ = std::make_unique<grpc::ClientContext>();
    }
    stream_ = node.stub->Tail(context_.get(), request);
    if (Read()) {
      if (consumer_.name.empty()) return {};
      // A consumer's first response comes before the node has looked at the position. It is no
      // pause, for the next one's records are not told yet.
      ready_.pop_back();
      if (Read()) return {};
    }
    VolumeCalls::Tried tried = TriedRead(Drop(), node);
    if (tried.status.ok()) tried.status = absl::UnavailableError("the node ended the tail");
    tried.has_progressed = run::Now() - begin > kLasting;
    return tried;
  }

  bool Read() {
    v1::TailResponse response;
    has_ended_ = !stream_->Read(&response);
    if (has_ended_) return false;
    MiniTransaction next;
    for (v1::TailRecord& record : *response.mutable_records()) {
      next.records.push_back(RecordOf(&record));
      if (!record.is_cpl()) continue;
      next.lsn = after_lsn_ = record.lsn();
      ready_.push_back(std::exchange(next, {}));
    }
    if (consumer_.name.empty()) return true;
    consumer_.on_response(response);
    ready_.emplace_back();
    return true;
  }

  grpc::Status Drop() {
    if (stream_ == nullptr) return grpc::Status::OK;
    // Cancelling a stream that has ended would replace the node's error by CANCELLED.
    if (!has_ended_) context_->TryCancel();
    const grpc::Status end = stream_->Finish();
    stream_ = nullptr;
    std::lock_guard lock(mutex_);
    context_ = nullptr;
    return end;
  }

  const std::shared_ptr<VolumeCalls> calls_;
  const TailConsumer consumer_;
  uint64_t after_lsn_;
  std::deque<MiniTransaction> ready_;
  std::unique_ptr<grpc::ClientReader<v1::TailResponse>> stream_;
  bool has_ended_ = false;  // the last read of stream_ failed

  mutable std::mutex mutex_;  // of what follows; context_ is changed by Next alone
  std::unique_ptr<grpc::ClientContext> context_;
  bool is_cancelled_ = false;
};

}  // namespace

std::unique_ptr<LogTail> FollowLog(std::shared_ptr<VolumeCalls> calls, uint64_t after_lsn,
                                   TailConsumer consumer) {
  return std::make_unique<LogFollower>(std::move(calls), after_lsn, std::move(consumer));
}

}  // namespace sextant::client
