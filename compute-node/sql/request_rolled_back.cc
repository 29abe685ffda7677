// RequestRun where a transaction is over that its client has not ended: the server rolled it back,
// could not begin it, or it was lost with another session. The client may not have noticed, so its
// statements are refused until it says ROLLBACK or COMMIT, or begins anew: no half of a transaction
// takes effect.
#include <string>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {

std::optional<bool> RequestRun::AnswerRolledBack(const PreparedStatement& statement) {
  if (!session_.why_rolled_back().has_value()) return std::nullopt;
  const std::string why = *session_.why_rolled_back();
  switch (statement.control()) {
    case Control::kBegin:
      session_.ForgetRolledBack();
      return std::nullopt;
    case Control::kRollback:
      session_.ForgetRolledBack();
      results_.EndStatement(statement.get(), 0, sqlite3_last_insert_rowid(db()));
      return true;
    case Control::kCommit:
      session_.ForgetRolledBack();
      return Fail(ErrorFromStatus(absl::AbortedError(Text("nothing was committed: the transaction ",
                                                          why, "; retry the transaction")),
                                  /*is_retriable=*/false));
    default:
      return RefuseRolledBack();
  }
}

bool RequestRun::RefuseRolledBack() {
  return Fail(
      ErrorFromStatus(absl::AbortedError(Text("the transaction ", *session_.why_rolled_back(),
                                              ": run ROLLBACK, then retry the transaction")),
                      /*is_retriable=*/false));
}

bool RequestRun::FailToPrepare(int code) {
  // It may need what the transaction had made.
  return session_.why_rolled_back().has_value() ? RefuseRolledBack() : FailWithSqlite(code);
}

// A client that does not notice would go on as if a transaction were open.
void RequestRun::NoteNotBegun() {
  if (!error_.has_value() || connection().in_transaction()) return;
  // A node that does not write, or goes, is left; nothing can follow there.
  const bool is_left = error_->code == absl::StatusCode::kFailedPrecondition ||
                       !session_.executor().why_closed().ok();
  if (!is_left) session_.SetRolledBack(Text("could not begin (", error_->message, ")"));
}

bool RequestRun::WouldBegin(StatementKind kind) const {
  return !request_.is_atomic && !connection().in_transaction() && kind.begins();
}

// The client is told that its statement failed; what that changed must not stay in the transaction,
// to be done twice when it is said again.
Task<void> RequestRun::RollBackUnshown() {
  run::WorkerPool& workers = pool();
  Callback<bool> on_pool(
      [&workers](Callback<bool>::Done done) {
        workers.Post([done = std::move(done)] { done(true); });
      },
      nullptr);
  co_await on_pool;
  if (!connection().in_transaction()) co_return;
  session_.RollBack();
  session_.SetRolledBack("was rolled back because a statement's result could not be returned");
  error_->is_retriable = false;
}

}  // namespace sextant::sql
