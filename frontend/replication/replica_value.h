// Values and rows as a MySQL replica stores them, in the binary form of the binlog's row events.
//
// A replica checks nothing, and would alter a value that does not fit its column without an error.
// Such a value is a misfit, and is found here.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "common/log/lsn.h"
#include "frontend/replication/replica_table.h"
#include "sql/request/value.h"

namespace sextant::replication {

// For a message.
std::string ShownKey(const ReplicaTable& table, const sql::Row& row);
// The size of a value of an ENUM or SET, and of the length before a string.
size_t PackedBytes(const ReplicaColumn& column);
// `value` is not NULL. False: it is a misfit, and nothing is appended.
bool AppendValue(const sql::Value& value, const ReplicaColumn& column, std::string* out);

// --binlog-misfits
struct Misfits {
  bool become_null = false;  // else they are errors
  uint64_t count = 0;
};

// Appends the row's image, and sets its misfits to NULL. False: its key is a misfit, and nothing is
// appended. INVALID_ARGUMENT: it has a misfit, at `lsn`, and those are errors.
absl::StatusOr<bool> AppendRow(const ReplicaTable& table, Lsn lsn, sql::Row* row, Misfits* misfits,
                               std::string* out);

}  // namespace sextant::replication
