// Adds the columns `key`, `key_len` and `rows` of MySQL's EXPLAIN to SQLite's plan. Tools choose
// the size of their batches by them, and would take a table without `rows` for an empty one.
#pragma once

#include "compute-node/sql/request_context.h"
#include "sql/request/types.h"

namespace sextant::sql {

// EXPLAIN QUERY PLAN is not one, and keeps SQLite's columns.
bool IsMysqlExplain(const Statement& statement);
bool AddMysqlColumns(RequestContext& context, StatementResult* plan);

}  // namespace sextant::sql
