// See statement_runner.h.
#include "frontend/mysql/statement_runner.h"

#include <utility>

namespace sextant::frontend {

void StatementRunner::RunNext() {
  if (turns_.fetch_add(1) > 0) return;  // the loop below goes on: no call within a call
  do {
    if (is_gone_ || !statements().keeps_session()) SetSession(nullptr);
    std::optional<sql::Request> next;
    if (!is_gone_) next = statements().Next();
    if (next.has_value()) {
      if (const absl::Status open = OpenSession(); !open.ok()) {
        statements().RefuseSession(open);
        next.reset();
      }
    }
    if (!next.has_value()) {
      turns_ = 0;  // nothing calls until the next command
      return OnAllRun();
    }
    session_->Execute(*std::move(next), Self(), [self = Self()] { self->RunNext(); });
  } while (turns_.fetch_sub(1) > 1);
}

void StatementRunner::GiveUp() {
  is_gone_ = true;
  std::lock_guard lock(mutex_);
  if (session_ != nullptr) session_->Cancel();
}

absl::Status StatementRunner::OpenSession() {
  if (session_ != nullptr) return session_->why_ended();
  auto session = sessions_.Open(client_, user_);
  if (!session.ok()) return session.status();
  SetSession(*std::move(session));
  return absl::OkStatus();
}

void StatementRunner::SetSession(std::shared_ptr<SqlSession> session) {
  std::lock_guard lock(mutex_);
  session_.swap(session);
}

}  // namespace sextant::frontend
