// From SQLite's result codes, and the volume's reasons behind them, to the error a client gets.
#pragma once

#include <sqlite3.h>

#include "compute-node/sql/connection.h"
#include "sql/request/types.h"

namespace sextant::sql {

// The error that the connection's last call left: `code` is what that call returned. Takes the
// file's and the connection's notes about it.
Error ErrorFromSqlite(Connection& connection, int code);

// Without what an extended result code adds.
constexpr int PrimaryCode(int sqlite_code) { return sqlite_code & 0xff; }

// Whether a statement that ends with this code would end so again on the same data.
bool IsRepeatable(int sqlite_code);

}  // namespace sextant::sql
