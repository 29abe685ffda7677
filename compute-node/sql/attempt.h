// Attempt: one try at running a statement.
#pragma once

#include <optional>

#include "compute-node/sql/row_ids.h"
#include "compute-node/sql/statement_cache.h"
#include "compute-node/sql/transaction_record.h"
#include "sql/request/types.h"

namespace sextant::sql {

struct Attempt {
  enum class Next { kDone, kFail, kRunAgain };

  PreparedStatement& prepared;
  const Statement* const source;  // null: the statement is the node's own
  const bool is_write;
  const bool may_yield;        // to the holders of the locks on its rows
  PreparedStatement with_ids;  // runs in place of `prepared`, if set
  RowIds::Source id_source;
  RecordedStatement recorded;  // also holds the ids of a statement that is not recorded
  std::optional<RecordedRun> recording;
  bool is_outside = false;           // no transaction was open before it
  Connection::Writes writes_before;  // if it may yield

  PreparedStatement& running() { return with_ids.get() != nullptr ? with_ids : prepared; }
};

}  // namespace sextant::sql
