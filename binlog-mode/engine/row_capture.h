// RowCapture: what a transaction on one connection does, as binlog events.
//
// SQLite's preupdate hook tells which rows are touched; what they have become is read just before
// the commit, and what they were from the last committed state (row_changes.h). So nothing has to
// be known of what was undone on the way. The schema is looked at in the same way
// (schema_changes.h), and so is the rest that a file holds: sqlite_sequence, which the hook does
// not tell of, and the two numbers of its header that are the user's.
//
// What cannot be replicated exactly is refused, with the reason and what to do instead: VACUUM (it
// renumbers rows), a few shapes of tables (table_shape.h).
//
// The caller brackets every statement:  BeginStatement, step to the end, reset, EndStatement.
// Before one that commits: PrepareCommit. Install it before anything is prepared on the
// connection: a DELETE prepared earlier would truncate unseen.
//
// Thread-safety: none; one connection's. CaptureShared is guarded by the right to write.
#pragma once

#include <sqlite3.h>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "binlog-mode/engine/row_changes.h"
#include "binlog-mode/engine/row_reader.h"
#include "binlog-mode/engine/schema_changes.h"
#include "binlog-mode/engine/sqlite_statement.h"
#include "binlog-mode/engine/statement_kind.h"
#include "binlog-mode/log/transaction.h"
#include "compute-node/sql/rows/row_observer.h"

namespace sextant::binlog {

// What all connections of one source share: a connection that only reads, so that it sees the
// last committed state while another one writes.
struct CaptureShared {
  explicit CaptureShared(sqlite3* db);
  RowReader committed;
  std::optional<RowReader::Sequences> sequences;  // as committed; null: not read yet
  uint64_t schema_generation = 0;                 // rises with every committed change of the schema
};

class RowCapture final : private sql::RowObserver {
 public:
  // Both outlive the capture.
  RowCapture(sqlite3* db, CaptureShared* shared);
  ~RowCapture();
  RowCapture(const RowCapture&) = delete;

  // The transaction is open already. INVALID_ARGUMENT: refused; it must not be stepped.
  absl::Status BeginStatement(StatementKind kind);
  // FAILED_PRECONDITION: it has run, but what it did cannot be replicated; the transaction can only
  // be rolled back, to before it or as a whole.
  absl::Status EndStatement(sqlite3_stmt* stmt);

  // Inside the transaction, before the statement that ends it: makes the events, stores the
  // position. May be called again if the transaction goes on. FAILED_PRECONDITION: see
  // EndStatement.
  absl::Status PrepareCommit(Gtid gtid);
  // Whether what is about to be committed has been prepared, or there is nothing to write down.
  bool IsReadyToCommit() const { return is_prepared_ || !may_have_written_; }
  // From the commit hook. The transaction's bytes; empty: there is nothing to write down.
  std::string TakeCommitted(Gtid gtid, uint64_t commit_micros);

 private:
  void OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                   int64_t rowid_after) override;
  void OnRow(int op, std::string_view table, int64_t rowid_before, int64_t rowid_after);
  bool IsWriting() const;
  absl::Status TouchKey(const TableShape& shape, bool is_old, TouchedTable* touched);
  absl::StatusOr<const TableShape*> CurrentShape(std::string_view table);
  absl::StatusOr<std::vector<RowChanges>> ChangedTables();
  absl::Status CaptureAll();
  absl::Status CaptureNumbers();
  absl::Status CaptureSequences(const std::vector<RowChanges>& tables);
  void Forget();

  sqlite3* const db_;
  CaptureShared* const shared_;
  RowReader current_;
  uint64_t generation_ = 0;  // of the schema that current_ knows

  // --- the open transaction
  std::map<int64_t, TouchedTable> touched_;  // by root page: a table may be renamed
  std::map<std::string, std::pair<const TableShape*, TouchedTable*>, std::less<>> by_name_;
  SchemaChanges schema_;
  bool may_have_written_ = false;
  bool may_have_changed_all_ = false;  // more than rows
  bool has_new_statistics_ = false;
  absl::Status broken_;  // a touched row could not be noted
  StatementKind kind_ = StatementKind::kRead;
  TransactionBuilder events_;
  bool is_prepared_ = false;
  RowReader::Sequences sequences_;  // as they will be committed
};

}  // namespace sextant::binlog
