// See session_inboxes.h.
#include "client/links/session_inboxes.h"

#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/rpc/frame_message.h"
#include "common/run/clock.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::client {

using channel::CallId;
using channel::FrameKind;

absl::Status SessionInboxes::Take(const channel::Frame& frame) {
  std::unique_lock lock(mutex_);
  ++frames_;
  if (frame.kind == FrameKind::kLifeSign) return absl::OkStatus();
  const std::optional<channel::CallFrame> call = channel::ParseCall(frame);
  const auto found = call.has_value() ? inboxes_.find(call->id) : inboxes_.end();
  if (call.has_value() && (found == inboxes_.end() || !found->second.end.why.ok())) {
    return absl::OkStatus();  // The node does not know yet that the session has ended.
  }
  if (!call.has_value() || !Store(call->body, &found->second)) {
    return absl::UnavailableError("the node sent an unexpected response");
  }
  const std::function<void()> ready = Wake(&found->second);
  lock.unlock();
  if (ready != nullptr) ready();
  return absl::OkStatus();
}

bool SessionInboxes::Store(const channel::Frame& frame, Inbox* inbox) {
  SEXTANT_CHECK(inbox->end.why.ok()) << "a frame would replace the reason of a session's end";
  if (frame.kind == FrameKind::kSessionHello) return inbox->has_hello = true;
  if (frame.kind == FrameKind::kSessionResponse || frame.kind == FrameKind::kCallPart) {
    if (!inbox->next_answer.Add(frame.payload)) return false;
    inbox->memory.Set(inbox->memory.bytes() + frame.payload.size());
    if (frame.kind != FrameKind::kCallPart) inbox->answers.push_back(inbox->next_answer.Take());
    return true;
  }
  v1::SqlEnd end;
  const bool is_end = frame.kind == FrameKind::kSessionEnd && rpc::Parse(frame, &end);
  if (is_end && end.code() != 0) {
    inbox->end = {{static_cast<absl::StatusCode>(end.code()), end.message()}, /*is_orderly=*/true};
    if (!inbox->has_hello) refused_at_ = run::Now();
  } else {
    inbox->end = {absl::UnavailableError("the server ended the session")};
  }
  return is_end || frame.kind == FrameKind::kCallError;
}

std::function<void()> SessionInboxes::Wake(Inbox* inbox) {
  if (inbox->next_answer.is_empty() || !inbox->end.why.ok()) inbox->changed.notify_all();
  if (inbox->ready == nullptr || !inbox->Has(Awaited::kAnswer)) return nullptr;
  SEXTANT_CHECK(waiters_ > 0);
  --waiters_;
  return std::exchange(inbox->ready, nullptr);
}

void SessionInboxes::EndAll(const absl::Status& why) {
  std::vector<CallId> ids;
  {
    std::lock_guard lock(mutex_);
    why_over_ = why;
    for (const auto& [id, inbox] : inboxes_) ids.push_back(id);
  }
  for (const CallId id : ids) EndOne(id, why);
}

CallId SessionInboxes::Add() {
  std::lock_guard lock(mutex_);
  last_id_ = CallId(last_id_.value() + 1);
  inboxes_[last_id_].end.why = why_over_;
  return last_id_;
}

void SessionInboxes::Remove(CallId id) {
  std::lock_guard lock(mutex_);
  SEXTANT_CHECK(inboxes_.at(id).ready == nullptr) << "a session goes while it is waited for";
  inboxes_.erase(id);
}

bool SessionInboxes::EndOne(CallId id, const absl::Status& why) {
  SEXTANT_CHECK(!why.ok()) << "the session would count as open";
  std::unique_lock lock(mutex_);
  const auto found = inboxes_.find(id);
  if (found == inboxes_.end() || !found->second.end.why.ok()) return false;
  found->second.end = {why};
  const std::function<void()> ready = Wake(&found->second);
  lock.unlock();
  if (ready != nullptr) ready();
  return true;
}

bool SessionInboxes::Await(CallId id, Awaited awaited, Instant deadline) {
  std::unique_lock lock(mutex_);
  Inbox& inbox = inboxes_.at(id);
  if (inbox.Has(awaited) || deadline == Instant::Min()) return inbox.Has(awaited);
  ++waiters_;
  inbox.changed.wait_until(lock, deadline, [&] { return inbox.Has(awaited); });
  --waiters_;
  return inbox.Has(awaited);
}

bool SessionInboxes::WhenAnswered(CallId id, const std::function<void()>& ready) {
  std::lock_guard lock(mutex_);
  Inbox& inbox = inboxes_.at(id);
  if (inbox.Has(Awaited::kAnswer)) return false;
  SEXTANT_CHECK(inbox.ready == nullptr) << "a session is waited for twice";
  inbox.ready = ready;
  ++waiters_;
  return true;
}

std::optional<std::string> SessionInboxes::TakeAnswer(CallId id) {
  std::lock_guard lock(mutex_);
  Inbox& inbox = inboxes_.at(id);
  if (inbox.answers.empty()) return std::nullopt;
  std::string answer = std::move(inbox.answers.front());
  inbox.answers.pop_front();
  SEXTANT_CHECK(inbox.memory.bytes() >= answer.size()) << "an answer was not counted";
  inbox.memory.Set(inbox.memory.bytes() - answer.size());
  return answer;
}

SessionInboxes::End SessionInboxes::end(CallId id) {
  std::lock_guard lock(mutex_);
  return inboxes_.at(id).end;
}

SessionInboxes::Facts SessionInboxes::facts() {
  std::lock_guard lock(mutex_);
  return {inboxes_.size(), frames_, waiters_ > 0, !why_over_.ok(), refused_at_};
}

}  // namespace sextant::client
