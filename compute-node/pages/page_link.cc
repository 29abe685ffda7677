// See page_link.h.
#include "compute-node/pages/page_link.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/channel/page_hello.h"
#include "common/rpc/dial.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "common/rpc/storage_wire.h"
#include "common/run/clock.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr int kPausesAfterRefusal = 10;
// Requests are small, but those that have timed out may still wait for the socket.
constexpr uint64_t kMaxQueuedRequestBytes = 8 << 20;

}  // namespace

PageLink::PageLink(Options options, Grpc grpc, PeerCalls* calls, run::TimerQueue* timers)
    : options_(std::move(options)),
      grpc_(std::move(grpc)),
      calls_(*calls),
      timers_(*timers),
      // Not the thread of the redo channels, so that no acknowledgement waits behind a scan.
      loop_(channel::Loop::Shared("page-channel")) {}

void PageLink::Read(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                    Done<protocol::ReadPagesReply> done) {
  const Instant now = run::Now();
  std::unique_lock lock(mutex_);
  if (state_ != State::kOpen) {
    const bool connects = state_ == State::kDown && now >= next_attempt_;
    if (connects) state_ = State::kConnecting;
    lock.unlock();
    if (connects) {
      grpc_.find_channel([this](const absl::StatusOr<std::string>& address) { Connect(address); });
    }
    return grpc_.read(request, timeout, std::move(done));
  }
  if (pending_.size() >= options_.max_reads) {
    lock.unlock();
    return done(absl::ResourceExhaustedError(
        Text(calls_.peer(), ": ", options_.max_reads, " reads are waiting, try elsewhere")));
  }
  const channel::CallId id = last_id_ = last_id_.Next();
  pending_.emplace(id, Pending{request, now + timeout, std::move(done)});
  silent_since_ = std::min(silent_since_, now);
  ArmTimerLocked(now + timeout);
  const std::shared_ptr<channel::Connection> connection = connection_;
  lock.unlock();
  v1::ReadPagesRequest wire;
  rpc::ToProto(request, &wire);
  connection->SendSoon(channel::FrameKind::kPageRequest, rpc::Payload(id, wire));
}

void PageLink::MoveTo(std::string host) {
  std::lock_guard lock(mutex_);
  host_ = std::move(host);
}

void PageLink::Connect(const absl::StatusOr<std::string>& address) {
  if (!address.ok()) return Down(address.status(), absl::IsUnimplemented(address.status()));
  std::unique_lock lock(mutex_);  // so that Close finds the connection, if it was counted
  if (!calls_.Begin()) return;
  const auto ended = [this](const absl::Status& why) {
    Down(why, /*is_refused=*/true);
    calls_.End();
  };
  const auto take = [this](channel::Connection*, const channel::Frame& frame) {
    return frame.kind == channel::FrameKind::kHello ? TakeHello(frame.payload) : TakeAnswer(frame);
  };
  const auto dialled = rpc::DialFrames(
      loop_.get(), *address, host_,
      {.peer = calls_.peer(), .max_queued_bytes = kMaxQueuedRequestBytes}, {take, ended});
  if (!dialled.ok()) {
    lock.unlock();
    return ended(dialled.status());
  }
  connection_ = *dialled;
  connection_->Send(channel::FrameKind::kHello,
                    std::make_shared<const std::string>(channel::kPageHello));
}

absl::Status PageLink::TakeHello(std::string_view payload) {
  const std::optional<std::string_view> node = channel::ParsePageHelloAnswer(payload);
  if (!node) return absl::UnimplementedError("the node has no page channels");
  if (*node != options_.node) {
    return absl::FailedPreconditionError(
        Text(calls_.peer(), " has another name on its page channel: ", *node));
  }
  std::lock_guard lock(mutex_);
  state_ = State::kOpen;
  has_warned_ = false;
  return absl::OkStatus();
}

absl::Status PageLink::TakeAnswer(const channel::Frame& frame) {
  const std::optional<channel::CallFrame> call = channel::ParseCall(frame);
  v1::ReadPagesResponse response;
  std::optional<absl::Status> error;
  if (call && frame.kind == channel::FrameKind::kCallError) {
    error = channel::ParseCallError(call->body.payload);
  }
  const bool is_reply = frame.kind == channel::FrameKind::kPageReply;
  if (!call || !(is_reply ? rpc::Parse(call->body, &response) : error.has_value())) {
    return absl::DataLossError(Text(calls_.peer(), " sent a malformed answer to a page read"));
  }
  std::unique_lock lock(mutex_);
  const auto answered = pending_.extract(call->id);
  silent_since_ = pending_.empty() ? Instant::Max() : run::Now();
  lock.unlock();
  if (answered.empty()) return absl::OkStatus();  // it has timed out
  const Pending& read = answered.mapped();
  if (error.has_value()) {
    read.done(absl::Status(error->code(), Text(calls_.peer(), ": ", View(error->message()))));
  } else {
    read.done(rpc::FromProto(std::move(response), read.request));
  }
  return absl::OkStatus();
}

void PageLink::Down(const absl::Status& why, bool is_refused) {
  const Instant now = run::Now();
  std::unique_lock lock(mutex_);
  is_refused &= std::exchange(state_, State::kDown) != State::kOpen;
  next_attempt_ = now + options_.reconnect_pause * (is_refused ? kPausesAfterRefusal : 1);
  const bool is_expected = absl::IsUnimplemented(why) || absl::IsCancelled(why);
  const bool is_fault = (is_refused && !is_expected) || absl::IsDataLoss(why);
  const bool warns = is_fault && !std::exchange(has_warned_, true);
  connection_ = nullptr;
  silent_since_ = Instant::Max();
  auto unanswered = std::exchange(pending_, {});
  lock.unlock();
  if (warns) {
    spdlog::warn("no page channel to a storage node; reading pages by gRPC{}",
                 rpc::Fields("node", options_.node, "error", why));
  }
  for (auto& [id, read] : unanswered) {
    grpc_.read(read.request, read.deadline - now, std::move(read.done));
  }
}

void PageLink::ArmTimerLocked(Instant due) {
  if (due >= timer_due_ || !calls_.Begin()) return;
  if (timers_.Cancel(timer_)) calls_.End();
  timer_due_ = due;
  timer_ = timers_.After(due - run::Now(), [this, due] {
    Expire(due);
    calls_.End();
  });
}

void PageLink::Expire(Instant due) {
  std::vector<Done<protocol::ReadPagesReply>> late;
  {
    std::lock_guard lock(mutex_);
    if (timer_due_ == due) timer_due_ = Instant::Max();
    const Instant now = run::Now();
    Instant next = Instant::Max();
    for (auto it = pending_.begin(); it != pending_.end();) {
      if (it->second.deadline > now) {
        next = std::min(next, it++->second.deadline);
        continue;
      }
      late.push_back(std::move(it->second.done));
      it = pending_.erase(it);
    }
    ArmTimerLocked(next);
    // TCP would take a minute to notice that the node has moved to another address.
    if (!late.empty() && now >= silent_since_ + options_.max_silence) {
      connection_->End(absl::DeadlineExceededError(Text(calls_.peer(), " does not answer")));
    }
  }
  for (const auto& done : late) {
    done(absl::DeadlineExceededError(Text(calls_.peer(), ": no answer in time")));
  }
}

void PageLink::Disconnect() {
  std::lock_guard lock(mutex_);
  if (connection_ != nullptr) connection_->End(absl::CancelledError("closed by this side"));
}

void PageLink::Close() {
  Disconnect();
  std::lock_guard lock(mutex_);
  if (timer_ != 0 && timers_.Cancel(std::exchange(timer_, 0))) calls_.End();
}

}  // namespace sextant::compute
