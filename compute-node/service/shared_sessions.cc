// See shared_sessions.h.
#include "compute-node/service/shared_sessions.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/rpc/frame_message.h"
#include "compute-node/service/channel_end.h"

namespace sextant::server {

using channel::CallId;
using channel::FrameKind;

// A response counts as sent when the connection has taken it and the session has credit left. A
// client that takes no rows therefore stops its own statement, and no other.
class SharedSessions::Wire final : public SessionWire, public std::enable_shared_from_this<Wire> {
 public:
  Wire(std::shared_ptr<SharedSessions> shared, CallId id, run::WorkerPool* pool)
      : shared_(std::move(shared)), id_(id), pool_(*pool) {}

  void SendHello(const v1::SqlHello& /*hello*/) override {
    shared_->sender_->Send(id_, FrameKind::kSessionHello, "");
  }
  void Send(const v1::SqlResponse& response, std::function<void(bool)> sent) override {
    std::string body = response.SerializeAsString();
    std::unique_lock lock(mutex_);
    if (is_closed_) {
      lock.unlock();
      return sent(false);
    }
    credit_ -= std::ssize(body);
    sent_ = std::move(sent);
    is_taken_ = false;
    lock.unlock();
    shared_->sender_->Send(
        id_, FrameKind::kSessionResponse, std::move(body),
        [self = shared_from_this()] { self->Change([&] { self->is_taken_ = true; }); });
  }
  void Finish(const absl::Status& why) override {
    if (shared_->Remove(id_) == nullptr) return;
    shared_->sender_->Send(id_, FrameKind::kSessionEnd, EndOf(why).SerializeAsString());
  }
  // A worker closes the session, because the caller may hold the session's mutexes.
  void Cut(const absl::Status& why) override {
    SEXTANT_CHECK(!why.ok()) << "the frame of a cut must carry an error";
    shared_->sender_->Send(id_, FrameKind::kCallError, channel::CallErrorBody(why));
    pool_.Post([shared = shared_, id = id_] { shared->Close(id); });
  }

  void AddCredit(uint64_t bytes) {
    Change([&] {
      credit_ = std::min(kMostCredit,
                         credit_ + static_cast<int64_t>(std::min<uint64_t>(bytes, kMostCredit)));
    });
  }
  void Close() {
    Change([this] { is_closed_ = true; });
  }

 private:
  // The client chooses its credit. This limit keeps the sum from overflowing, and bounds the bytes
  // that one session can have under way.
  static constexpr int64_t kMostCredit = 64 << 20;

  // Applies `change` under the mutex, and then reports the pending response if its wait is over.
  template <typename Changer>
  void Change(const Changer& change) {
    std::unique_lock lock(mutex_);
    change();
    const bool is_open = !is_closed_;
    const bool may_send_more = is_taken_ && credit_ > 0;
    if (sent_ == nullptr || (is_open && !may_send_more)) return;
    const std::function<void(bool)> sent = std::exchange(sent_, nullptr);
    lock.unlock();
    sent(is_open);
  }

  const std::shared_ptr<SharedSessions> shared_;
  const CallId id_;
  run::WorkerPool& pool_;
  std::mutex mutex_;                        // The mutex guards the members below.
  int64_t credit_ = channel::kFirstCredit;  // A response is sent whole, so this can be negative.
  std::function<void(bool)> sent_;          // This is set while a response is pending.
  bool is_taken_ = false;                   // The connection has taken all of that response.
  bool is_closed_ = false;
};

SharedSessions::SharedSessions(SqlService* service, channel::Connection* connection,
                               std::string address)
    : service_(*service),
      address_(std::move(address)),
      has_certificate_(connection->has_certificate()),
      sender_(std::make_shared<channel::CallSender>(connection->shared_from_this())) {}

absl::Status SharedSessions::Take(const channel::Frame& frame) {
  const std::optional<channel::CallFrame> call = channel::ParseCall(frame);
  if (!call.has_value()) return UnexpectedSqlMessage();
  if (frame.kind == FrameKind::kSessionHello) return Open(*call);
  const std::shared_ptr<Entry> entry = Find(call->id);
  if (entry == nullptr) return absl::OkStatus();  // The client may not know of the end yet.
  std::string_view body = call->body.payload;
  if (frame.kind == FrameKind::kSessionRequest || frame.kind == FrameKind::kCallPart) {
    const absl::Status taken = TakeRequest(call->body, entry.get());
    // A session that has just finished reads no more, which is not its client's fault.
    if (!taken.ok() && Find(call->id) != nullptr) entry->wire->Cut(taken);
  } else if (uint64_t bytes = 0;
             frame.kind == FrameKind::kSessionCredit && GetVarint(&body, &bytes)) {
    entry->wire->AddCredit(bytes);
  } else if (frame.kind == FrameKind::kSessionEnd) {
    Close(call->id);
  } else {
    return UnexpectedSqlMessage();
  }
  return absl::OkStatus();
}

absl::Status SharedSessions::Open(const channel::CallFrame& call) {
  v1::SqlHello hello;
  if (!rpc::Parse(call.body, &hello) || Find(call.id) != nullptr) return UnexpectedSqlMessage();
  absl::StatusOr<SessionOrigin> origin = service_.AdmitSession(
      address_, {hello.authorization(), has_certificate_}, {.needs_writer = hello.needs_writer()});
  if (!origin.ok()) {
    sender_->Send(call.id, FrameKind::kSessionEnd, EndOf(origin.status()).SerializeAsString());
    return absl::OkStatus();
  }
  const auto wire = std::make_shared<Wire>(shared_from_this(), call.id, &origin->use->pool());
  const auto session = std::make_shared<FrameSession>(wire, *std::move(origin));
  {
    std::lock_guard lock(mutex_);
    const bool is_new =
        entries_.emplace(call.id, std::make_shared<Entry>(Entry{wire, session})).second;
    SEXTANT_CHECK(is_new) << "two threads open sessions on one connection";
  }
  session->Start();
  return absl::OkStatus();
}

absl::Status SharedSessions::TakeRequest(const channel::Frame& frame, Entry* entry) {
  const bool is_last = frame.kind != FrameKind::kCallPart;
  if (is_last && entry->request.is_empty()) return entry->session->Take(frame.payload);
  if (!entry->request.Add(frame.payload)) return UnexpectedSqlMessage();
  entry->memory.Set(is_last ? 0 : entry->memory.bytes() + frame.payload.size());
  return is_last ? entry->session->Take(entry->request.Take()) : absl::OkStatus();
}

std::shared_ptr<SharedSessions::Entry> SharedSessions::Find(CallId id) {
  std::lock_guard lock(mutex_);
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : found->second;
}

std::shared_ptr<SharedSessions::Entry> SharedSessions::Remove(CallId id) {
  std::lock_guard lock(mutex_);
  const auto removed = entries_.extract(id);
  return removed.empty() ? nullptr : std::move(removed.mapped());
}

void SharedSessions::Close(CallId id) {
  const std::shared_ptr<Entry> entry = Remove(id);
  if (entry == nullptr) return;
  entry->wire->Close();
  entry->session->Ended();
}

void SharedSessions::Ended() {
  for (;;) {
    std::unique_lock lock(mutex_);
    if (entries_.empty()) return;
    const CallId id = entries_.begin()->first;
    lock.unlock();
    Close(id);
  }
}

}  // namespace sextant::server
