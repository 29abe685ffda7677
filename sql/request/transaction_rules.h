// TransactionRules: what a client may do with its transaction, at a node and at a router. Core.
//
// A transaction can be over although its client has not ended it: the server rolled it back, could
// not begin it, or lost it with another session. The client may not have noticed. Its statements
// are therefore refused until it says ROLLBACK, COMMIT or BEGIN, so no half of a transaction takes
// effect.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sql/request/types.h"

namespace sextant::sql {

class TransactionRules {
 public:
  bool is_rolled_back() const { return why_rolled_back_.has_value(); }

  // --- The transaction is over. `why` continues "the transaction was rolled back".
  void NoteRolledBack(std::string_view why);
  void NoteFailedStatement(std::string_view message);
  void NoteNotBegun(std::string_view message);
  void NoteLostSession();
  // Nothing of the client can follow, or the transaction was not the client's.
  void Forget() { why_rolled_back_.reset(); }

  // Before each of the client's statements. False: it has succeeded without being run.
  absl::StatusOr<bool> Admit(Verb verb, bool is_in_atomic_request);
  // Before work that neither begins nor ends a transaction.
  absl::Status CheckNotRolledBack() const;
  // Before an atomic request. `is_open`: a transaction is.
  absl::Status CheckAtomicRequest(bool is_open) const;

  static absl::Status CheckScript(const Statement& script);
  // The error of a request that ends its session, and has left a transaction open.
  static absl::Status OpenBatchError();

 private:
  std::optional<std::string> why_rolled_back_;  // continues "the transaction"
};

}  // namespace sextant::sql
