// The part of Connection that keeps SQLite and its virtual tables sound when a step fails midway.
#include "compute-node/sql/connection.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

// These errors may end the transaction even in a statement that runs within another.
bool MayRollBack(int rc) {
  const int code = PrimaryCode(rc);
  return code == SQLITE_IOERR || code == SQLITE_FULL || code == SQLITE_NOMEM ||
         code == SQLITE_INTERRUPT;
}

template <typename Predicate>
int CountRunning(sqlite3* db, Predicate counts) {
  int count = 0;
  for (sqlite3_stmt* stmt = nullptr; (stmt = sqlite3_next_stmt(db, stmt)) != nullptr;) {
    if (sqlite3_stmt_busy(stmt) != 0 && counts(stmt)) ++count;
  }
  return count;
}

// Only the loader's queries and the handles of blobs have no text, and handles have no columns.
bool LoadsSchema(sqlite3_stmt* stmt) {
  return sqlite3_sql(stmt) == nullptr && sqlite3_column_count(stmt) > 0;
}

}  // namespace

// While it loads the statistics, SQLite ignores every error but a lack of memory, and would keep a
// schema that the error has rolled back. ErrorFromSqlite gives the client the real cause.
int Connection::CodeOfFailedRead(int code) const {
  // The tables must stay readable if the statistics are lost for good.
  if (code == SQLITE_IOERR_DATA && sqlite3_txn_state(db_, nullptr) != SQLITE_TXN_WRITE) return code;
  return CountRunning(db_, LoadsSchema) > 0 ? SQLITE_IOERR_NOMEM : code;
}

// Without current facts, each restart could load the schema again. A virtual table reads by
// statements of its own, beside the one that uses it.
bool Connection::MayFailWriteAtMiss() const {
  if (!volume_file_->holds_write_lock() || !HasCurrentFacts()) return false;
  return !facts_.has_virtual_tables || CountRunning(db_, [](sqlite3_stmt*) { return true; }) <= 1;
}

// If a statement of a virtual table fails, SQLite may roll the transaction back while the table is
// still at work, and never tells it again. FTS5 then keeps totals of zero, and its next write
// stores them. SQLite disconnects virtual tables only together with the schema.
//
// A miss needs no repair, because none fails a write inside a virtual table.
void Connection::RepairAfterFailure(sqlite3_stmt* stmt, int rc) {
  const bool may_have_virtual_tables =
      !HasCurrentFacts() || facts_.has_virtual_tables || has_other_schemas_;
  if (MayRollBack(rc) && !in_transaction() && sqlite3_stmt_readonly(stmt) == 0 &&
      !file_->read_failure().missed().has_value() && may_have_virtual_tables) {
    ForgetSchema();
  }
}

}  // namespace sextant::sql
