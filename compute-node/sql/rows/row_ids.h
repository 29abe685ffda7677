// RowIds: gives the rows of an INSERT reserved ids, and the same ids again in a replay.
//
// The statement is rewritten (insert_rewrite.h) to call a function, which this class defines.
// Methods that return an int return a SQLite code, as in own_query.h.
//
// Thread-safety: none; the object belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "compute-node/sql/rows/coordinator.h"
#include "compute-node/sql/rows/table_keys.h"
#include "compute-node/transactions/insert_rewrite.h"

namespace sextant::sql {

class Connection;

// The ids of one statement.
struct ReservedIds {
  std::string table, id_name;
  std::vector<int64_t> by_row;  // 0: the row has none
};

// The ids that are reserved for the rows that triggers insert into one table.
struct IdBlock {
  std::string table;
  int64_t first = 0, last = 0;
};

struct InsertPlan {
  enum Kind {
    kUnchanged,  // the table has no rowid, or is not a table of the volume
    kRewritten,
    kUnreservable,  // SQLite numbers the rows, which is only safe under the write lock
  };
  Kind kind = kUnchanged;
  std::string sql;  // This field and the following ones are set only for kRewritten.
  ReservedIds ids;
  int64_t floor = 0;  // as in IdRequest
};

class RowIds {
 public:
  // Where new ids come from.
  struct Source {
    TransactionCoordinator* coordinator = nullptr;  // A replay has none, and reserves no ids.
    LockOwner owner;
    bool has_write_lock = false;
    int64_t floor = 0;
  };

  explicit RowIds(Connection* connection) : connection_(*connection) {}
  void Install(sqlite3* db);

  int Plan(std::string_view insert, const StatementKind& kind, InsertPlan* plan);
  // Whether no row has one of the ids. A replayed REPLACE would delete such a row unnoticed.
  int AreFree(const ReservedIds& ids, bool* are_free);

  // SQLite numbers the rows of triggers. With AUTOINCREMENT, SQLite starts after the number in
  // sqlite_sequence, so the transaction reserves a block and raises that number in its own pages.
  int FindTablesOfTriggers(const std::string& target,
                           std::vector<std::shared_ptr<const TableKeys>>* tables);
  int ReserveForTriggers(const std::string& target, const Source& source,
                         std::vector<IdBlock>* blocks);
  // After the statement: gives back what was not used, and claims what was used beyond the blocks.
  void SettleBlocks(const std::vector<IdBlock>& blocks, TransactionCoordinator& coordinator);

  // These calls enclose each run of a rewritten statement.
  void Begin(ReservedIds* ids, const Source& source);
  void End();
  // Whether the running statement has so far left the ids of all its rows to this class.
  bool numbers_rows() const { return ids_ != nullptr && !has_given_id_; }

 private:
  struct Table {
    InsertPlan::Kind kind = InsertPlan::kUnchanged;
    RowidTable names;
    bool may_have_sequence = false;
  };

  int FindTable(const WrittenName& target, const Table** table);
  int ReadTable(const WrittenName& target, Table* table);
  int ReadNames(const std::string& table, RowidTable* names);
  int FindFloor(const ReservedIds& ids, bool may_have_sequence, int64_t* floor);
  static void Call(sqlite3_context* context, int count, sqlite3_value** arguments);
  int64_t IdOf(size_t row);
  void ReturnUnused();

  Connection& connection_;
  std::optional<uint32_t> schema_version_;  // Without it, `tables_` is not used again.
  std::map<std::pair<std::string, std::string>, Table> tables_;

  ReservedIds* ids_ = nullptr;  // This is set while a rewritten statement runs.
  Source source_;
  bool has_given_id_ = false;
  size_t rows_of_query_ = 0;
  int64_t last_used_ = 0, last_reserved_ = 0;  // the ids between them are still free
};

}  // namespace sextant::sql
