// See held_point.h.
#include "client/held_point.h"

#include <mutex>
#include <utility>

#include "common/base/status.h"
#include "common/run/outcome.h"
#include "common/run/thread.h"

namespace sextant::client {
namespace {

v1::HoldRequest HoldRequestOf(const Moment& moment) {
  v1::HoldRequest request;
  if (moment.lsn.has_value()) request.set_as_of_lsn(*moment.lsn);
  if (moment.time.has_value()) request.set_as_of_time_us(absl::ToUnixMicros(*moment.time));
  return request;
}

class HeldPoint final : public ReadPoint {
 public:
  HeldPoint(std::shared_ptr<VolumeCalls> calls, Preference preference, v1::HoldRequest request)
      : calls_(std::move(calls)), preference_(preference), request_(std::move(request)) {}
  ~HeldPoint() override {
    {
      std::lock_guard lock(mutex_);
      is_over_ = true;
      if (context_ != nullptr) context_->TryCancel();
    }
    if (thread_.joinable()) thread_.join();
  }

  // Returns once it is held, or cannot be.
  absl::Status Begin() {
    thread_ = run::Thread("sextant-hold", [this] { Run(); });
    ASSIGN_OR_RETURN(lsn_, first_.Take());
    return absl::OkStatus();
  }

  uint64_t lsn() const override { return lsn_; }
  absl::Status status() const override {
    std::lock_guard lock(mutex_);
    return lost_;
  }

 private:
  void Run() {
    const absl::Status status = calls_->Repeat(
        preference_, [this](const VolumeNode& node) { return Hold(node); },
        [this] { return IsOver(); });
    first_.Set(status);
    std::lock_guard lock(mutex_);
    lost_ = status;
  }
  bool IsOver() const {
    std::lock_guard lock(mutex_);
    return is_over_;
  }

  // Returns when the hold is over, or is to begin anew.
  VolumeCalls::Tried Hold(const VolumeNode& node) {
    grpc::ClientContext context;
    {
      std::lock_guard lock(mutex_);
      if (is_over_) return {.status = absl::CancelledError("")};
      context_ = &context;
    }
    const auto stream = node.stub->Hold(&context, request_);
    v1::HoldResponse response;
    const bool is_held = stream->Read(&response);
    if (is_held) {
      request_.Clear();
      request_.set_read_point(response.read_point());
      first_.Set(response.read_point());
      while (stream->Read(&response)) {
      }
    }
    const grpc::Status end = stream->Finish();
    {
      std::lock_guard lock(mutex_);
      context_ = nullptr;
      if (is_over_) return {.status = absl::CancelledError("")};
    }
    VolumeCalls::Tried tried = TriedRead(end, node);
    if (tried.status.ok()) tried.status = absl::UnavailableError("the node ended the hold");
    tried.has_progressed = is_held;
    return tried;
  }

  const std::shared_ptr<VolumeCalls> calls_;
  const Preference preference_;
  v1::HoldRequest request_;  // the thread's
  const run::Outcome<absl::StatusOr<uint64_t>> first_;
  uint64_t lsn_ = 0;
  run::Thread thread_;

  mutable std::mutex mutex_;  // of what follows
  grpc::ClientContext* context_ = nullptr;
  bool is_over_ = false;
  absl::Status lost_;
};

absl::StatusOr<std::unique_ptr<ReadPoint>> HoldAt(const std::shared_ptr<VolumeCalls>& calls,
                                                  Preference preference,
                                                  const v1::HoldRequest& request) {
  auto held = std::make_unique<HeldPoint>(calls, preference, request);
  RETURN_IF_ERROR(held->Begin());
  return held;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ReadPoint>> HoldMoment(const std::shared_ptr<VolumeCalls>& calls,
                                                      const Moment& moment) {
  const Preference preference = calls->options().preference;
  const bool is_newest = !moment.lsn.has_value() && !moment.time.has_value();
  const uint64_t token = is_newest ? calls->token() : 0;
  absl::StatusOr<std::unique_ptr<ReadPoint>> held =
      HoldAt(calls, preference, HoldRequestOf(moment));
  const bool may_lag = preference == Preference::kAny || preference == Preference::kReader;
  // A reader may not have it yet; the writer has.
  const bool is_behind = held.ok() ? (*held)->lsn() < token : absl::IsOutOfRange(held.status());
  if (may_lag && is_behind) return HoldAt(calls, Preference::kWriter, HoldRequestOf(moment));
  return held;
}

absl::StatusOr<std::unique_ptr<ReadPoint>> HoldReadPoint(const std::shared_ptr<VolumeCalls>& calls,
                                                         uint64_t read_point) {
  v1::HoldRequest request;
  request.set_read_point(read_point);
  return HoldAt(calls, Preference::kWriter, request);
}

}  // namespace sextant::client
