// RowWatch: finds out which locks a connection's statements need. SQLite's preupdate hook names the
// rows that they change, and a function the rows of their locking clauses (locking_query.h).
//
// Thread-safety: none; the object belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/sql/rows/row_images.h"
#include "compute-node/sql/rows/table_keys.h"
#include "compute-node/transactions/lock_table.h"
#include "sql/request/types.h"
#include "sql/sqlite/old_values.h"

namespace sextant::sql {

class Connection;

// What the lock function of one statement needs to know.
struct LockPlan {
  struct Clause {
    bool is_shared = false, skips = false;
    std::vector<std::shared_ptr<const TableKeys>> tables;
  };
  std::vector<Clause> clauses;
  std::string unknown_table;   // The clause names this table after OF, and its query does not.
  bool names_all_rows = true;  // The query reads only tables, and no views or subqueries.
  // The statement is below SERIALIZABLE. Its rows must not change in a replay, nor their ids.
  bool is_exact = false;
  // The query has locked these rows, with SKIP LOCKED or `keeps_chosen`. A replay skips all others.
  std::set<LockKey> chosen;
  bool keeps_chosen = false;
};

// Hashes of the rows that an exact statement has written.
struct WrittenRows {
  uint64_t values = 0;
  uint64_t generated_ids = 0;  // AUTOINCREMENT gives the rows of triggers other ids in each run.

  bool operator==(const WrittenRows&) const = default;
};

struct ChangedRow {
  std::shared_ptr<const TableKeys> table;
  Row name;  // the values of the table's primary_columns, or else its rowid; empty: all its rows
};

// SQLite may run a DELETE without WHERE without calling the hook. For such a statement, this
// returns a text that deletes row by row. For any other, the text is empty.
std::string RowByRowDelete(const Statement& statement);

class RowWatch {
 public:
  // A transaction locks at most this many rows of a table, and then the whole table. This bounds
  // the memory of its locks and of its list of changed rows.
  static constexpr size_t kMaxRowsOfTable = 100'000;
  // Takes all the locks if they are free.
  using TryLock = std::function<bool(std::span<const LockRequest>)>;

  explicit RowWatch(Connection* connection) : connection_(*connection) {}
  // Sets the commit hook and the function; this object outlives the connection's use.
  void Install(sqlite3* db);

  // These three return a SQLite code, as in own_query.h.
  // `sql` becomes the statement's text with the calls for its locking clauses.
  int PlanLocks(const Statement& statement, LockPlan* plan, std::string* sql);
  // As IsProgramByKey. The transaction must have its snapshot, and must not have changed the
  // schema.
  int IsByKey(const Statement& statement, bool* is_by_key);
  // `name` is in lower case. What SQLite refuses to describe counts as no table.
  int Find(const std::string& name, std::shared_ptr<const TableKeys>* found);

  // --- Around each run of a statement that may need locks. A replay passes no `try_lock`.
  void Begin(const Statement& statement, LockPlan* plan, TryLock try_lock = nullptr,
             RowCapture* capture = nullptr);
  // Row images begin with this call instead, because the transaction has their locks already.
  void BeginImages();
  WrittenRows End();
  bool is_watching() const { return plan_ != nullptr; }
  void OnRow(int operation, const char* database, const char* table, int64_t rowid_before,
             int64_t rowid_after);
  // A statement that was not watched has written.
  void NoteUnwatchedWrite(const StatementKind& kind);
  // The rows that an error or a ROLLBACK TO has restored count as changed no more.
  void NoteUndone();
  void NoteSavepoint(const Statement& statement);
  // This reports an image that does not call the hook. `row` has the plain columns.
  void NoteUnchanged(const std::shared_ptr<const TableKeys>& table, Row name, const Row& row);
  void LockAtCommit(const TableKeys& table, int64_t rowid);

  // --- What the transaction's statements have shown
  // Returns the requests since the last call. A replay can change the rowids of some new
  // rows, so those are locked only `with_ids_of_triggers`, under the write lock.
  std::vector<LockRequest> TakeRequests(bool with_ids_of_triggers);
  void PutBack(std::span<const LockRequest> requests) {
    requests_.assign(requests.begin(), requests.end());
  }
  // The largest inserted id by table, since the last call.
  std::map<std::string, int64_t> TakeInserted() { return std::exchange(inserted_, {}); }
  const std::map<std::string, int64_t>& inserted() const { return inserted_; }
  // The list is kept with the setting mysql_isolation. Returns null if some rows are not known.
  const std::vector<ChangedRow>* changed_rows() const {
    return knows_changed_ ? &changed_ : nullptr;
  }
  // The end of the transaction and each replay call this.
  void Clear();

  // Where `veto` returns true, a commit becomes a rollback with SQLITE_CONSTRAINT_COMMITHOOK.
  void AddCommitVeto(std::function<bool()> veto) { vetoes_.push_back(std::move(veto)); }
  void ClearCommitVetoes() { vetoes_.clear(); }

 private:
  // The old or the new state of the row that the hook is called for.
  struct Version {
    bool is_new = false;
    int64_t rowid = 0;
  };

  struct Savepoint {
    std::string name;
    size_t changed = 0;  // the size of changed_
  };

  void BeginWith(LockPlan* plan);
  void RequestWhole(LockRequest request);
  // For SQLite's hooks, which cannot fail. The result is null unless it is an ordinary table.
  std::shared_ptr<const TableKeys> FindOrLockAll(const std::string& name);
  // Returns false if the whole table is requested in place of the row.
  bool CountRow(const TableKeys& table, bool is_shared);
  sqlite3_value* Read(const TableKeys& table, Version version, int field);
  std::optional<LockKey> KeyOf(const TableKeys& table, const TableKeys::Index& index,
                               Version version);
  bool MayNewRowMove() const;
  void RequestRow(std::optional<Version> before, std::optional<Version> after, bool may_move);
  void RequestParents(std::optional<Version> before, Version after);
  Row ValuesOf(std::span<const TableKeys::Part> parts, Version version);
  void KeepRow(Version version);
  void CaptureRow(Version version, bool may_move);
  void HashRow(Version version, bool is_insert);
  static void LockRow(sqlite3_context* context, int count, sqlite3_value** values);

  Connection& connection_;
  std::map<std::string, std::shared_ptr<const TableKeys>> tables_;
  std::optional<std::pair<uint32_t, bool>> schema_version_;  // of tables_, and mysql_isolation
  std::map<uint64_t, bool> by_key_;  // The key is a hash of all that a program is compiled from.
  bool has_own_schema_ = false;      // The transaction has changed the schema.
  std::vector<std::function<bool()>> vetoes_;

  // Of the transaction
  std::vector<LockRequest> requests_, ids_of_triggers_;
  std::set<LockKey> movable_;  // These rows were inserted with RowImage::may_move.
  std::map<LockKey, size_t> rows_of_table_;
  std::map<std::string, int64_t> inserted_;
  std::vector<ChangedRow> changed_;
  bool knows_changed_ = true;
  std::vector<Savepoint> savepoints_;

  // Of the statement
  LockPlan* plan_ = nullptr;
  TryLock try_lock_;
  RowCapture* capture_ = nullptr;
  LockPlan images_plan_;         // `plan_` points here while images are applied.
  std::set<LockKey> generated_;  // Triggers have inserted these rows with AUTOINCREMENT.
  size_t changed_before_ = 0, requests_before_ = 0, ids_before_ = 0;
  std::vector<LockRequest> wholes_;  // These requests for tables and the database are made already.
  const char* last_name_ = nullptr;  // SQLite's pointer to a table's name is stable in a statement
  std::shared_ptr<const TableKeys> last_table_;  // This is null if that table has no row locks.
  OldValues old_values_;
  WrittenRows written_;
};

}  // namespace sextant::sql
