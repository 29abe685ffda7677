// Serves MySQL's functions for named locks.
#pragma once

#include "compute-node/sql/async.h"
#include "compute-node/sql/request_context.h"
#include "sql/request/lock_call.h"

namespace sextant::sql {

Task<bool> CallNamedLock(RequestContext& context, const LockCall& call, Value* result);

}  // namespace sextant::sql
