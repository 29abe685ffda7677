// See statement_runner.h.
#include "frontend/mysql/statement_runner.h"
#include "frontend/offload.h"

#include <utility>

namespace sextant::frontend {

void StatementRunner::RunNext() {
  if (turns_.fetch_add(1) > 0) return;  // the loop below goes on: no call within a call
  do {
    if (is_gone_ || !statements().keeps_session()) session_->Release();
    std::optional<sql::Request> next;
    if (!is_gone_) next = statements().Next();
    if (next.has_value()) {
      if (const absl::Status open = session_->Connect(); !open.ok()) {
        statements().RefuseSession(open);
        next.reset();
      }
    }
    if (!next.has_value()) {
      turns_ = 0;  // nothing calls until the next command
      return OnAllRun();
    }
    Adjust(&*next);
    session_->Execute(*std::move(next), Self(), [self = Self()] {
      OffloadIfLarge(self->statements().command_bytes(), [self] { self->RunNext(); });
    });
  } while (turns_.fetch_sub(1) > 1);
}

void StatementRunner::GiveUp() {
  is_gone_ = true;
  session_->Cancel();
}

void StatementRunner::SetSession(std::shared_ptr<sql::ClientSession> session) {
  session_ = std::move(session);
  statements().SetClientSession(session_.get());
}

}  // namespace sextant::frontend
