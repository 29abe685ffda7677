// See transaction_rules.h.
#include "sql/request/transaction_rules.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::sql {

void TransactionRules::NoteRolledBack(std::string_view why) {
  why_rolled_back_ = Text("was rolled back ", why);
}

void TransactionRules::NoteFailedStatement(std::string_view message) {
  NoteRolledBack(Text("because a statement failed (", message, ")"));
}

void TransactionRules::NoteNotBegun(std::string_view message) {
  why_rolled_back_ = Text("could not begin (", message, ")");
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
