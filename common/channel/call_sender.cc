// See call_sender.h.
#include "common/channel/call_sender.h"

#include <atomic>

namespace sextant::channel {
namespace {

std::shared_ptr<const std::string> PayloadOfCall(CallId id, std::string_view body) {
  std::string payload = CallPayload(id);
  payload += body;
  return std::make_shared<const std::string>(std::move(payload));
}

}  // namespace

void CallSender::Send(CallId id, FrameKind kind, std::string body, std::function<void()> taken) {
  std::unique_lock lock(mutex_);
  if (body.size() <= kPartBytes && !waiting_.contains(id)) {
    lock.unlock();
    connection_->SendSoon(kind, PayloadOfCall(id, body));
    if (taken != nullptr) taken();
    return;
  }
  std::deque<Waiting>& frames = waiting_[id];
  if (frames.empty()) turns_.push_back(id);
  frames.push_back({kind, std::move(body), std::move(taken)});
  if (std::exchange(is_sending_, true)) return;
  lock.unlock();
  SendParts();
}

// The connection has one part at a time, so a short frame waits for one part at most.
void CallSender::SendParts() {
  for (bool goes_on = true; goes_on;) {
    std::unique_lock lock(mutex_);
    is_sending_ = !turns_.empty();
    if (!is_sending_) return;
    const CallId id = turns_.front();
    turns_.pop_front();
    Waiting* const frame = &waiting_.at(id).front();
    lock.unlock();
    goes_on = SendPart(id, frame);
  }
}

bool CallSender::SendPart(CallId id, Waiting* frame) {
  const std::string_view part = std::string_view(frame->body).substr(frame->sent, kPartBytes);
  frame->sent += part.size();
  const bool is_last = frame->sent == frame->body.size();
  // Whoever comes second goes on: this thread, or the one that says that the part has left.
  const auto has_come = std::make_shared<std::atomic<bool>>(false);
  connection_->Send(is_last ? frame->kind : FrameKind::kCallPart, PayloadOfCall(id, part),
                    [self = shared_from_this(), has_come](bool /*has_left*/) {
                      if (has_come->exchange(true)) self->SendParts();
                    });
  const std::function<void()> taken = is_last ? std::move(frame->taken) : nullptr;
  {
    std::lock_guard lock(mutex_);
    std::deque<Waiting>& frames = waiting_.at(id);
    if (is_last) frames.pop_front();
    if (frames.empty()) {
      waiting_.erase(id);
    } else {
      turns_.push_back(id);
    }
  }
  if (taken != nullptr) taken();
  return has_come->exchange(true);
}

}  // namespace sextant::channel
