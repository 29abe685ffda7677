// See log_follower.h.
#include "client/log_follower.h"

#include <deque>
#include <utility>

#include "client/resumed_stream.h"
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

  absl::StatusOr<MiniTransaction> Next() override {
    while (ready_.empty()) {
      if (Read()) continue;
      const grpc::Status end = stream_.Drop();
      const absl::Status resumed = calls_->Repeat(
          Preference::kWriter, [this](const VolumeNode& node) { return Open(node); },
          [this] { return stream_.IsCancelled(); });
      RETURN_IF_ERROR(ExplainedByEnd(end, resumed));
    }
    MiniTransaction next = std::move(ready_.front());
    ready_.pop_front();
    return next;
  }
  void Cancel() override { stream_.Cancel(); }

 private:
  // Until the first records are there.
  VolumeCalls::Tried Open(const VolumeNode& node) {
    const Instant begin = run::Now();
    v1::TailRequest request;
    request.set_after_lsn(after_lsn_);
    request.set_physical(node.is_physical);
    request.set_consumer(consumer_.name);
    request.set_with_times(!consumer_.name.empty());
    const auto call = [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      return node.stub->PrepareAsyncTail(context, request, queue);
    };
    if (!stream_.Open(call, [this, node] { return calls_->ShouldLeave(node); })) {
      return {.status = absl::CancelledError("")};
    }
    if (Read()) {
      if (consumer_.name.empty()) return {};
      // A consumer's first response comes before the node has looked at the position. It is no
      // pause, for the next one's records are not told yet.
      ready_.pop_back();
      if (Read()) return {};
    }
    VolumeCalls::Tried tried = TriedRead(stream_.Drop(), node);
    if (tried.status.ok()) tried.status = absl::UnavailableError("the node ended the tail");
    tried.has_progressed = run::Now() - begin > kLasting;
    return tried;
  }

  bool Read() {
    v1::TailResponse response;
    if (!stream_.Read(&response)) return false;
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

  const std::shared_ptr<VolumeCalls> calls_;
  const TailConsumer consumer_;
  uint64_t after_lsn_;
  std::deque<MiniTransaction> ready_;
  ResumedStream<v1::TailResponse> stream_;
};

}  // namespace

std::unique_ptr<LogTail> FollowLog(std::shared_ptr<VolumeCalls> calls, uint64_t after_lsn,
                                   TailConsumer consumer) {
  return std::make_unique<LogFollower>(std::move(calls), after_lsn, std::move(consumer));
}

}  // namespace sextant::client
