// Replay: rolls a transaction back, and repeats its record on the connection's next snapshot.
//
// A replay applies the row images of a statement that has them, and runs any other statement again.
#pragma once

#include <sqlite3.h>

#include <functional>

#include "compute-node/sql/concurrent/transaction_record.h"
#include "compute-node/sql/connection.h"

namespace sextant::sql {

struct ReplayOptions {
  bool has_write_lock = false;
  bool checks_ranges = false;  // A commit must check what no row lock protects.
  // Whether a change that takes no row locks lies between the two snapshots. The replay calls this
  // once the new snapshot is fixed.
  std::function<bool()> has_passed_definition;
  // The replay calls this with each statement before the run, and with null after the run.
  std::function<void(sqlite3_stmt*)> running;
};

struct ReplayResult {
  // An error means that the replay could not be done, for a reason other than the data.
  int sqlite_code = SQLITE_OK;
  // This is the first statement whose client would have been shown something else, or null.
  const RecordedStatement* changed = nullptr;
  bool is_too_slow = false;  // That statement is too slow to run under the write lock.

  bool is_same() const { return sqlite_code == SQLITE_OK && changed == nullptr; }
};

// Unless the result is the same, the transaction is left half done, or is rolled back.
ReplayResult Replay(Connection& connection, TransactionRecord& record,
                    const ReplayOptions& options);

}  // namespace sextant::sql
