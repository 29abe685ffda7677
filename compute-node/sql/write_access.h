// What a statement needs before it writes: permission, the write lock, and room in the log.
//
// The lock is taken before the statement runs, so SQLite's own lock never fails. The session
// releases it as soon as the commit is appended.
#pragma once

#include "absl/time/time.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/request_context.h"

namespace sextant::sql {

// Whether this user may write, on this node and in this transaction.
bool CheckMayWrite(RequestContext& context);
Error NotTheWriter(const SqlOptions& options);
// Fails if the database has become sharded under a client without a router. Its next request goes
// to one.
bool CheckNotSplit(RequestContext& context);

Task<bool> TakeWriteLock(RequestContext& context, absl::Duration limit = absl::InfiniteDuration());
// Takes the lock unless the session has it, and waits for room.
Task<bool> PrepareToWrite(RequestContext& context);

}  // namespace sextant::sql
