// Replay: rolls a transaction back, and repeats its record on the connection's next snapshot.
//
// It applies the row images of a statement that has them, and runs any other statement again.
#pragma once

#include <sqlite3.h>

#include <functional>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/transaction_record.h"

namespace sextant::sql {

struct ReplayOptions {
  bool has_write_lock = false;
  bool checks_ranges = false;  // as a commit must
  // Whether a change that takes no row locks lies between the two snapshots. It is called when the
  // new one is fixed.
  std::function<bool()> has_passed_definition;
  // Is told of each statement before it runs, and of null after it.
  std::function<void(sqlite3_stmt*)> running;
};

struct ReplayResult {
  // Not SQLITE_OK: the replay could not be done, for a reason other than the data.
  int sqlite_code = SQLITE_OK;
  // The first statement whose client would have been shown something else; null: there is none.
  const RecordedStatement* changed = nullptr;
  bool is_too_slow = false;  // that statement was not even run

  bool is_same() const { return sqlite_code == SQLITE_OK && changed == nullptr; }
};

// Unless the result is the same, the transaction is left half done, or is rolled back.
ReplayResult Replay(Connection& connection, TransactionRecord& record,
                    const ReplayOptions& options);

}  // namespace sextant::sql
