// See cursor_call.h.
#include "frontend/http/cursor_call.h"

#include <utility>

#include "common/base/text.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {
namespace {

// Of the lines that are kept for a client which has sent its next request.
constexpr size_t kMaxUnreadBytes = 64 << 20;

bool MayKeepMore(size_t kept_bytes) {
  if (kept_bytes <= sql::MemoryReservation::kUncountedBytes) return true;
  // Like every reservation, it leaves a quarter of the budget to running statements.
  return kept_bytes < kMaxUnreadBytes && sql::HeapBudget().HasRoom(sql::HeapBudget().limit() / 4);
}

}  // namespace

CursorCall::CursorCall(std::vector<hrana::Step> steps, HranaStreams* streams,
                       std::unique_ptr<OpenStream> stream, std::shared_ptr<HttpAnswer> answer)
    : HranaCall(streams, std::move(stream), std::move(answer)),
      baton_(NewBaton()),
      cursor_(std::move(steps), &stream_->state) {}

std::optional<sql::Request> CursorCall::Next() {
  std::lock_guard lock(mutex_);
  return cursor_.Next();
}

// A statement whose rows nobody wants is interrupted and not refused, so that its last response
// tells what has become of the transaction.
void CursorCall::Send(sql::Response response, std::function<void(bool)> sent) {
  Lock lock(mutex_);
  // An interruption may have come before the statement had begun.
  bool must_stop = cursor_.is_dropped() && !cursor_.has_begun();
  if (next_request_ != nullptr && !cursor_.is_dropped() && !MayKeepMore(unsent_memory_.bytes())) {
    cursor_.Drop(absl::ResourceExhaustedError(
        Text("the next request came before the rows were read, and only ", unsent_memory_.bytes(),
             " bytes of them are kept: read all rows first, or use another connection")));
    must_stop = true;
  }
  cursor_.Take(response);
  if (must_stop) StopStatement();
  QueueLines();
  sent_ = std::move(sent);
  Advance(std::move(lock));
}

void CursorCall::Finish() {
  Lock lock(mutex_);
  QueueLines();
  KeepStream(baton_);
  streams_.cursors.Take(baton_);
  is_finished_ = true;
  const std::function<void()> next_request = std::exchange(next_request_, nullptr);
  Advance(std::move(lock));
  if (next_request != nullptr) next_request();
}

void CursorCall::WhenFinished(std::function<void()> then) {
  Lock lock(mutex_);
  if (is_finished_) {
    lock.unlock();
    return then();
  }
  next_request_ = std::move(then);
  Advance(std::move(lock));
}

// The client is too slow or was killed, and must not keep its locks.
void CursorCall::Abort() {
  if (std::lock_guard lock(mutex_); !is_finished_) stream_->state.is_closed = true;
  HranaCall::Abort();
}

void CursorCall::OnClientGone() {
  Lock lock(mutex_);
  if (std::exchange(is_output_over_, true)) return;
  unsent_.clear();
  unsent_memory_.Set(0);
  if (is_finished_) return;
  stream_->state.is_closed |= !has_baton_;
  cursor_.Drop();
  StopStatement();
  Advance(std::move(lock));
}

void CursorCall::OnWritten(bool is_written) {
  if (!is_written) return OnClientGone();
  Lock lock(mutex_);
  is_writing_ = false;
  Advance(std::move(lock));
}

void CursorCall::QueueLines() {
  std::string lines = cursor_.TakeLines();
  if (is_output_over_) return;
  if (!std::exchange(has_baton_, true)) {
    streams_.cursors.Put(baton_, std::static_pointer_cast<CursorCall>(shared_from_this()));
    lines.insert(0, Head(baton_) + "}\n");
  }
  if (lines.empty()) return;
  unsent_memory_.Set(unsent_memory_.bytes() + lines.size());
  unsent_.push_back(std::move(lines));
}

void CursorCall::StopStatement() {
  if (stream_->state.is_closed) return CancelSession();
  if (!cursor_.is_in_query()) return;
  const sql::SessionClient& client = stream_->session->client();
  stream_->session->registry()
      .Kill({.id = client.id, .is_only_statement = true}, client.login)
      .IgnoreError();
}

void CursorCall::Advance(Lock lock) {
  const bool may_write = !is_writing_ && !is_output_over_;
  std::string lines;
  if (may_write && !unsent_.empty()) {
    lines = std::move(unsent_.front());
    unsent_.pop_front();
    unsent_memory_.Set(unsent_memory_.bytes() - lines.size());
    is_writing_ = true;
  }
  const bool ends = may_write && !is_writing_ && is_finished_;
  is_output_over_ |= ends;
  const bool may_go_on = !is_writing_ || cursor_.is_dropped() || next_request_ != nullptr;
  const std::function<void(bool)> sent = may_go_on ? std::exchange(sent_, nullptr) : nullptr;
  lock.unlock();
  const auto self = std::static_pointer_cast<CursorCall>(shared_from_this());
  if (!lines.empty()) {
    answer_->Write(std::move(lines), [self](bool is_written) { self->OnWritten(is_written); });
  }
  if (ends) answer_->End();
  if (sent != nullptr) sent(true);
}

}  // namespace sextant::frontend
