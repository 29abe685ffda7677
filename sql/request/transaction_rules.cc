// See transaction_rules.h.
#include "sql/request/transaction_rules.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

constexpr int kSqliteError = 1, kSqliteConstraint = 19;

// A statement that SQLite does not understand is no attempt to begin.
bool HasFailedToBegin(const Statement* statement, const Error* error) {
  return statement != nullptr && statement->kind.begins() && error != nullptr &&
         error->sqlite_code != kSqliteError;
}

}  // namespace

std::string SavepointName(const Statement& statement) {
  std::string name;
  for (Lexer lexer(statement.sql); lexer.Peek().CanBeName();) name = lexer.Next().FoldedName();
  return name;
}

bool TransactionRules::Settle(bool is_open, const Statement* statement, const Error* error) {
  const bool was_open = std::exchange(is_open_, is_open);
  const std::optional<std::string> why_aborted = std::exchange(why_aborted_, std::nullopt);
  if (statement != nullptr && statement->is_only_described) statement = nullptr;
  if (is_open) {
    if (statement != nullptr && error == nullptr) TrackSavepoints(*statement, was_open);
    return false;
  }
  const bool is_lost =
      was_open && (statement == nullptr || !AsksForEnd(*statement, error, why_aborted.has_value()));
  savepoints_.clear();
  if (is_lost) {
    const std::string failure = error != nullptr ? Text(" (", error->message, ")") : "";
    why_rolled_back_ =
        "was rolled back " + why_aborted.value_or("because a statement failed" + failure);
  } else if (!is_rolled_back() && HasFailedToBegin(statement, error)) {
    why_rolled_back_ = Text("could not begin (", error->message, ")");
  }
  return is_lost;
}

void TransactionRules::TrackSavepoints(const Statement& statement, bool was_open) {
  const Verb verb = statement.kind.verb;
  if (was_open && savepoints_.empty()) return;
  if (verb == Verb::kSavepoint) return savepoints_.push_back(SavepointName(statement));
  if (verb != Verb::kRelease && verb != Verb::kRollbackTo) return;
  const auto found = std::find(savepoints_.rbegin(), savepoints_.rend(), SavepointName(statement));
  if (found == savepoints_.rend()) return;
  savepoints_.erase(found.base() - (verb == Verb::kRelease ? 1 : 0), savepoints_.end());
}

// Whoever asks for the end expects no transaction afterwards, whether that succeeds or fails.
bool TransactionRules::AsksForEnd(const Statement& statement, const Error* error,
                                  bool is_aborted) const {
  const Verb verb = statement.kind.verb;
  if (verb == Verb::kCommit || verb == Verb::kRollback) return true;
  if (error == nullptr) return verb == Verb::kRelease || statement.step != nullptr;
  if (verb == Verb::kRelease) {
    const std::string name = SavepointName(statement);
    return std::ranges::count(savepoints_, name) == 1 && savepoints_.front() == name;
  }
  // The client has written ON CONFLICT ROLLBACK or RAISE(ROLLBACK).
  return (error->sqlite_code & 0xff) == kSqliteConstraint && !is_aborted;
}

void TransactionRules::NoteLostSession() {
  why_rolled_back_ = "was lost with the node or connection that it was on";
}

absl::StatusOr<bool> TransactionRules::Admit(Verb verb, bool is_in_atomic_request) {
  if (verb != Verb::kBegin && verb != Verb::kCommit && verb != Verb::kRollback) {
    RETURN_IF_ERROR(CheckNotRolledBack());
    return true;
  }
  if (is_in_atomic_request) {
    return absl::InvalidArgumentError(
        "an atomic request is one transaction, and none of it took effect: leave BEGIN, COMMIT and "
        "ROLLBACK out of it");
  }
  const std::optional<std::string> why = std::exchange(why_rolled_back_, std::nullopt);
  if (!why.has_value() || verb == Verb::kBegin) return true;
  if (verb == Verb::kRollback) return false;
  return absl::AbortedError(
      Text("nothing was committed: the transaction ", *why, "; retry the transaction"));
}

absl::Status TransactionRules::CheckNotRolledBack() const {
  if (!why_rolled_back_.has_value()) return absl::OkStatus();
  return absl::AbortedError(
      Text("the transaction ", *why_rolled_back_, ": run ROLLBACK, then retry the transaction"));
}

absl::Status TransactionRules::CheckAtomicRequest(bool is_open) const {
  RETURN_IF_ERROR(CheckNotRolledBack());
  if (!is_open) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "an atomic request cannot run inside a transaction: end it first");
}

absl::Status TransactionRules::CheckScript(const Statement& script) {
  if (script.parameters.empty() && script.named_parameters.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError("a script takes no parameters: send its statements one by one");
}

absl::Status TransactionRules::OpenBatchError() {
  return absl::InvalidArgumentError(
      "the batch left a transaction open, so it was rolled back: end it with COMMIT, or set atomic "
      "and leave BEGIN out");
}

}  // namespace sextant::sql
