// Replay: rolls a transaction back, and runs its record again on the connection's next snapshot.
#pragma once

#include <sqlite3.h>

#include <functional>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/transaction_record.h"

namespace sextant::sql {

struct ReplayResult {
  // Not SQLITE_OK: the replay could not be done, for a reason other than the data.
  int sqlite_code = SQLITE_OK;
  // The first statement whose client would have been shown something else; null: there is none.
  const RecordedStatement* changed = nullptr;
  bool is_too_slow = false;  // that statement was not even run

  bool is_same() const { return sqlite_code == SQLITE_OK && changed == nullptr; }
};

// `running` is told of each statement before it runs, and of null after it. Unless the result is
// the same, the transaction is left half done, or is rolled back.
ReplayResult Replay(Connection& connection, TransactionRecord& record, bool has_write_lock,
                    const std::function<void(sqlite3_stmt*)>& running);

}  // namespace sextant::sql
