// Refuses an INSERT or a new trigger that omits a required column. SQLite would give the row the
// value that is meant for old rows (sql/schema/fills.h).
#pragma once

#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_cache.h"

namespace sextant::sql {

// The connection must be in the state in which the statement then runs.
bool CheckOmissions(RequestContext& context, const PreparedStatement& statement);

}  // namespace sextant::sql
