// TransactionRules: what a client may do with its transaction, at a node and at a router. Core.
//
// A transaction can be over although its client has not ended it: the server rolled it back, could
// not begin it, or lost it with another session. The client may not have noticed. Its statements
// are therefore refused until it says ROLLBACK, COMMIT or BEGIN, so no half of a transaction takes
// effect.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sql/request/types.h"

namespace sextant::sql {

// The name in a SAVEPOINT, RELEASE or ROLLBACK TO, in lower case.
std::string SavepointName(const Statement& statement);

class TransactionRules {
 public:
  bool is_rolled_back() const { return why_rolled_back_.has_value(); }

  // Decides whether the transaction is lost: it was open or should have begun, it is not open, and
  // the client has not asked for its end. Call it after each statement of the client, with its
  // error if it has failed, and without a statement after whatever else may end a transaction.
  // Returns whether an open transaction has just been lost.
  bool Settle(bool is_open, const Statement* statement = nullptr, const Error* error = nullptr);
  // The server rolls the transaction back for a reason of its own, which the next Settle uses.
  // `why` continues "the transaction was rolled back".
  void NoteAbort(std::string why) { why_aborted_ = std::move(why); }
  void NoteLostSession();
  // Nothing of the client can follow, or its transaction begins again.
  void Forget() { *this = {}; }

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
  void TrackSavepoints(const Statement& statement, bool was_open);
  bool AsksForEnd(const Statement& statement, const Error* error, bool is_aborted) const;

  bool is_open_ = false;  // at the last Settle
  // The savepoints of a transaction that began with one. To release the first commits it.
  std::vector<std::string> savepoints_;
  std::optional<std::string> why_aborted_;
  std::optional<std::string> why_rolled_back_;  // continues "the transaction"
};

}  // namespace sextant::sql
