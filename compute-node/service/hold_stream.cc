// See hold_stream.h.
#include "compute-node/service/hold_stream.h"

#include <optional>

#include "common/base/printable.h"
#include "common/rpc/status.h"
#include "common/run/thread.h"

namespace sextant::server {

HoldStream* HoldStream::Start(grpc::CallbackServerContext* context, VolumeUse use,
                              const v1::HoldRequest& request, auth::Login login) {
  constexpr size_t kMaxWorkBytes = 100;  // The name is shown in the status and in events.
  std::shared_ptr<HoldStream> stream(
      new HoldStream(context, std::move(use), Printable(request.work().substr(0, kMaxWorkBytes))));
  stream->self_ = stream;
  stream->use_->calls.Add(stream.get(), std::move(login));
  compute::ServedVolume& volume = stream->use_->volume;
  if (const absl::Status open = volume.CheckOpen(); !open.ok()) {
    stream->Hold(open);
  } else if (request.has_read_point()) {
    stream->HoldNamed(Lsn(request.read_point()));
  } else if (request.has_as_of_lsn()) {
    stream->Hold(volume.AsOfLsn(Lsn(request.as_of_lsn())));
  } else {
    // A writer that was succeeded knows neither the newest commit nor the one of a recent time.
    std::optional<absl::Time> time;
    if (request.has_as_of_time_us()) time = absl::FromUnixMicros(request.as_of_time_us());
    volume.WhenCurrent(stream->use_->options.commit_timeout,
                       [stream, time](const absl::Status& current) {
                         if (!current.ok()) return stream->Hold(current);
                         const compute::ServedVolume& served = stream->use_->volume;
                         stream->Hold(time ? served.AsOfTime(*time) : served.vdl());
                       });
  }
  return stream.get();
}

void HoldStream::Hold(const absl::StatusOr<Lsn>& read_point) {
  if (!read_point.ok()) return End(read_point.status());
  Keep(use_->read_points.Open(*read_point));
}

void HoldStream::HoldNamed(Lsn read_point) {
  if (!use_->read_points.NeedsLog(read_point)) return Hold(read_point);
  // The thread waits for gRPC, so no callback may wait for it. The stream keeps the volume for it.
  run::Thread("hold-check", [stream = self_, read_point] {
    stream->Keep(stream->use_->read_points.OpenWithLog(read_point));
  }).detach();
}

void HoldStream::Keep(absl::StatusOr<std::unique_ptr<compute::ReadView>> view) {
  if (!view.ok()) return End(view.status());
  if (!work_.empty()) (*view)->Renew(work_);
  std::lock_guard lock(mutex_);
  if (is_finished_) return;
  view_ = *std::move(view);
  use_->read_points.AddHold(view_->read_point());
  response_.set_read_point(view_->read_point().value());
  is_writing_ = true;
  StartWrite(&response_);
}

void HoldStream::OnWriteDone(bool ok) {
  absl::Status why;
  {
    std::lock_guard lock(mutex_);
    is_writing_ = false;
    why = ok ? why_ending_ : absl::CancelledError("the client is gone");
  }
  if (!why.ok()) End(why);
}

void HoldStream::End(const absl::Status& why) {
  std::unique_ptr<compute::ReadView> view;
  {
    std::lock_guard lock(mutex_);
    why_ending_ = why;
    if (is_writing_ || is_finished_) return;
    is_finished_ = true;
    view = std::move(view_);
  }
  if (view != nullptr) use_->read_points.RemoveHold(view->read_point());
  view = nullptr;  // it goes before its volume may
  Finish(rpc::ToGrpc(why));
}

void HoldStream::OnDone() {
  use_->calls.Remove(this);
  self_ = nullptr;
}

}  // namespace sextant::server
