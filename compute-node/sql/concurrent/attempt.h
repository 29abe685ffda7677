// Attempt: one try at running a statement.
#pragma once

#include <optional>
#include <vector>

#include "compute-node/sql/concurrent/transaction_record.h"
#include "compute-node/sql/rerun.h"
#include "compute-node/sql/rows/row_ids.h"
#include "compute-node/sql/statement_cache.h"
#include "sql/request/types.h"

namespace sextant::sql {

struct Attempt {
  PreparedStatement& prepared;
  const Statement* const source;  // null: the statement is the node's own
  const bool is_write;
  const std::optional<Rerun> after;  // why the attempt before it did not stand
  PreparedStatement rewritten;       // runs in place of `prepared`, if set
  RowIds::Source id_source;
  RecordedStatement recorded;  // also holds the ids and locks of a statement that is not recorded
  std::optional<RecordedRun> recording;
  std::optional<RowCapture> capture;  // of a recorded write below SERIALIZABLE
  std::vector<IdBlock> ids_of_triggers;
  bool is_by_key = false;   // as RowWatch tells; known only below SERIALIZABLE
  bool is_outside = false;  // no transaction was open before it
  bool takes_locks = false;
  // It may have to run again once it has its locks, so none of its rows may be sent yet. Where they
  // fill a response, they are dropped.
  bool withholds_rows = false, has_dropped_rows = false;
  bool has_changed = false;          // a row
  bool is_stopped_at_spill = false;  // Its outcome is void, even if SQLite reports success.

  PreparedStatement& running() { return rewritten.get() != nullptr ? rewritten : prepared; }
};

}  // namespace sextant::sql
