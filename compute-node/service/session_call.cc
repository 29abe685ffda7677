// See session_call.h.
#include "compute-node/service/session_call.h"

#include <algorithm>
#include <utility>

#include "common/sql/wire.h"

namespace sextant::server {
namespace {

// Requests read ahead of the one under way; a client that sends more is not read from for a while.
constexpr size_t kMaxQueuedRequests = 16;

}  // namespace

// What a request holds; it may outlive the call by the length of a timer.
class SessionCall::Sink : public sql::ResponseSink {
 public:
  explicit Sink(SessionCall* call) : call_(call) {}
  void Send(sql::Response response, std::function<void(bool)> sent) override {
    const bool is_over = response.is_last && !response.in_transaction;
    DatabaseUsers* const users = call_->origin_.users;
    if (users == nullptr || !is_over || !call_->has_managed_users_) {
      return call_->Answer(std::move(response), std::move(sent));
    }
    // What was changed counts from the answer on.
    call_->has_managed_users_ = false;
    auto shared = std::make_shared<sql::Response>(std::move(response));
    users->WhenCurrent([call = call_, shared, sent = std::move(sent)]() mutable {
      call->Answer(std::move(*shared), std::move(sent));
    });
  }
  bool is_one_shot() const override { return false; }
  void Abort() override {
    std::lock_guard lock(mutex_);
    if (call_ != nullptr) call_->Cancel();
  }
  void Leave() {
    std::lock_guard lock(mutex_);
    call_ = nullptr;
  }

 private:
  std::mutex mutex_;
  SessionCall* call_;
};

SessionCall::SessionCall(SessionOrigin origin)
    : origin_(std::move(origin)), role_(origin_.login.role), sink_(std::make_shared<Sink>(this)) {}

void SessionCall::Leave() {
  origin_.sessions->Remove(this);
  sink_->Leave();
  if (session_ != nullptr) session_->Close();
}

void SessionCall::Open() {
  origin_.sessions->Add(this, std::move(origin_.login));
  pool().Post([this] { OpenHere(); });
}

void SessionCall::OpenHere() {
  absl::StatusOr<std::shared_ptr<sql::Session>> session = origin_.use->OpenSession(origin_.client);
  bool is_cancelled = false;
  {
    std::lock_guard lock(mutex_);
    is_finished_ = !session.ok();
    if (session.ok()) session_ = *session;
    is_cancelled = is_cancelled_;
  }
  if (!session.ok()) return Finish(session.status());
  if (is_cancelled) session_->Cancel();
  Opened();
  RunNext(/*is_turn_over=*/true);  // ends it, if that is wanted already
}

void SessionCall::OnMessage(bool is_there) {
  bool is_paused = false;
  const bool is_large = is_there && !incoming_.piece().empty();
  if (is_large) {
    bool is_whole = false;
    if (const absl::Status joined = incoming_pieces_.Add(&incoming_, &is_whole); !joined.ok()) {
      return End(joined);
    }
    if (!is_whole) return ReadNext();
  }
  {
    std::lock_guard lock(mutex_);
    if (is_there) {
      queue_.push_back(sql::FromProto(&incoming_));
      queue_.back().role = std::min(role_, queue_.back().role);
      is_paused = is_read_paused_ = queue_.size() >= kMaxQueuedRequests || is_large;
    } else {
      has_read_all_ = true;
    }
  }
  if (is_there && !is_paused) ReadNext();
  RunNext();
}

void SessionCall::OnWritten(bool is_well) {
  if (is_well && outgoing_pieces_.has_value() && !outgoing_pieces_->is_done()) return WritePiece();
  outgoing_pieces_.reset();
  std::exchange(sent_, nullptr)(is_well);
}

void SessionCall::OnGone() {
  std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (session_ != nullptr) session_->Cancel();
}

void SessionCall::End(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    why_ending_ = why;
  }
  RunNext();
}

void SessionCall::Revoke(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    if (session_ != nullptr) session_->Cancel();
  }
  End(why);
}

void SessionCall::Answer(sql::Response response, std::function<void(bool)> sent) {
  sql::ToProto(std::move(response), &outgoing_);
  sent_ = std::move(sent);
  if (!rpc::NeedsPieces(outgoing_)) return Write(outgoing_);
  outgoing_pieces_.emplace(outgoing_);
  WritePiece();
}

void SessionCall::WritePiece() {
  outgoing_pieces_->Next(&outgoing_);
  Write(outgoing_);
}

// Starts the next request if none is under way, or ends the call if none will come. Whoever was
// busy says so here, with its turn, and does nothing after it: as soon as nobody is busy any thread
// may end the call, and with it this object.
void SessionCall::RunNext(bool is_turn_over) {
  sql::Request request;
  bool must_read = false;
  bool is_end = false;
  absl::Status why;
  {
    std::lock_guard lock(mutex_);
    if (is_turn_over) is_busy_ = false;
    if (is_busy_ || is_finished_) return;
    why = why_ending_;
    if (is_cancelled_ || !why.ok()) queue_.clear();
    if (queue_.empty() && !has_read_all_ && !is_cancelled_ && why.ok()) return;
    if (queue_.empty()) {
      is_end = is_finished_ = true;
    } else {
      is_busy_ = true;
      request = std::move(queue_.front());
      queue_.pop_front();
      must_read = std::exchange(is_read_paused_, false);
    }
  }
  if (is_end) return Finish(why);  // every request that was begun is answered
  if (must_read) ReadNext();
  has_managed_users_ |= request.manages_users;
  session_->Execute(std::move(request), sink_, [this] { RunNext(/*is_turn_over=*/true); });
}

}  // namespace sextant::server
