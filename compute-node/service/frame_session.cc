// See frame_session.h.
#include "compute-node/service/frame_session.h"

#include <utility>

#include "common/base/check.h"
#include "common/rpc/frame_message.h"

namespace sextant::server {
namespace {

// A larger request is decoded by a worker, because the loop's thread serves other clients too.
constexpr size_t kMaxInlineFrameBytes = 16 << 10;
// The frames that wait for that worker may hold the largest request, and one frame behind it.
constexpr size_t kMaxBacklogBytes = rpc::kMaxPiecedBytes + channel::kMaxPayloadBytes;

}  // namespace

v1::SqlHello HelloOfNode() {
  v1::SqlHello hello;
  // The clients, edges and routers of the previous release fall back to older forms without these.
  hello.set_is_checked(true);
  hello.set_takes_control_fields(true);
  return hello;
}

void FrameSession::Start() {
  self_ = shared_from_this();
  Open();
}

absl::Status FrameSession::Take(std::string_view request) {
  std::unique_lock lock(backlog_mutex_);
  if (backlog_.empty() && !expects_piece_ && request.size() <= kMaxInlineFrameBytes) {
    lock.unlock();
    return Decode(request);
  }
  const size_t bytes = backlog_memory_.bytes() + request.size() + sizeof(std::string);
  if (bytes > kMaxBacklogBytes) return UnexpectedSqlMessage();
  backlog_memory_.Set(bytes);
  backlog_.emplace_back(request);
  if (backlog_.size() == 1) pool().Post([self = shared_from_this()] { self->DecodeBacklog(); });
  return absl::OkStatus();
}

void FrameSession::Ended() {
  OnGone();
  {
    std::lock_guard lock(backlog_mutex_);
    has_ended_ = true;
    if (!backlog_.empty()) return;  // DecodeBacklog reports the end
  }
  OnMessage(false);
}

absl::Status FrameSession::Decode(std::string_view payload) {
  if (!is_reading_.exchange(false)) return UnexpectedSqlMessage();
  if (!rpc::Parse({channel::FrameKind::kSqlRequest, payload}, &incoming())) {
    return absl::InvalidArgumentError("an SQL client sent an invalid request");
  }
  expects_piece_ = incoming().has_more_pieces();
  OnMessage(true);
  return absl::OkStatus();
}

// A frame stays in the backlog while it is decoded, so that later ones queue up behind it.
void FrameSession::DecodeBacklog() {
  std::unique_lock lock(backlog_mutex_);
  for (absl::Status status; !backlog_.empty(); backlog_.pop_front()) {
    const std::string& payload = backlog_.front();
    if (status.ok() && !has_ended_) {
      lock.unlock();
      status = Decode(payload);
      if (!status.ok()) wire_->Cut(status);
      lock.lock();
    }
    backlog_memory_.Set(backlog_memory_.bytes() - payload.size() - sizeof(std::string));
  }
  SEXTANT_CHECK(backlog_memory_.bytes() == 0) << "an empty backlog has reserved memory";
  if (!has_ended_) return;
  lock.unlock();
  OnMessage(false);
}

void FrameSession::Opened() {
  is_reading_ = true;
  wire_->SendHello(HelloOfNode());
}

void FrameSession::Write(const v1::SqlResponse& message) {
  wire_->Send(message, [this](bool is_well) { OnWritten(is_well); });
}

void FrameSession::Finish(const absl::Status& why) {
  wire_->Finish(why);
  // A worker destroys the session, because Leave waits for an event that may be running here.
  pool().Post([self = std::move(self_)] {});
}

}  // namespace sextant::server
