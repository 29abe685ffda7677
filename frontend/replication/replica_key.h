// Finds keys that differ for SQLite and are equal on a replica, such as 'a' and x'61'. Each of them
// fits its column, so only a search in the table tells.
#pragma once

#include "absl/status/status.h"
#include "common/log/lsn.h"
#include "frontend/replication/replica_table.h"
#include "sql/changes/change.h"

namespace sextant::replication {

// The key of `insert` is no misfit. INVALID_ARGUMENT: at `lsn`, a replica would give another row
// the same key.
absl::Status CheckKeyIsDistinct(const ReplicaTable& table, Lsn lsn,
                                const changes::RowChange& insert);

}  // namespace sextant::replication
