// RowIds: gives the rows of an INSERT reserved ids, and the same ids again in a replay.
//
// The statement is rewritten (insert_rewrite.h) to call a function, which this class defines.
// Methods that return an int return a SQLite code, as in own_query.h.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "compute-node/sql/coordinator.h"
#include "compute-node/sql/table_keys.h"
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
  std::string sql;  // of kRewritten, as are the following
  ReservedIds ids;
  int64_t floor = 0;  // as in IdRequest
};

class RowIds {
 public:
  // Where new ids come from.
  struct Source {
    TransactionCoordinator* coordinator = nullptr;  // null: a replay, which reserves none
    LockOwner owner;
    bool has_write_lock = false;
    int64_t floor = 0;
  };

  explicit RowIds(Connection* connection) : connection_(*connection) {}
  void Install(sqlite3* db);

  int Plan(std::string_view insert, const WrittenName& target, InsertPlan* plan);
  // Whether no row has one of the ids. A replayed REPLACE would delete such a row unnoticed.
  int AreFree(const ReservedIds& ids, bool* are_free);

  // SQLite numbers the rows of triggers. In a table with AUTOINCREMENT it starts after the number
  // in sqlite_sequence, so a block is reserved and that number is raised, inside the transaction.
  std::vector<std::shared_ptr<const TableKeys>> FindTablesOfTriggers(const std::string& target);
  int ReserveForTriggers(const std::string& target, const Source& source,
                         std::vector<IdBlock>* blocks);
  // After the statement: gives back what was not used, and claims what was used beyond the blocks.
  void SettleBlocks(const std::vector<IdBlock>& blocks, TransactionCoordinator& coordinator);

  // Around a run of a rewritten statement.
  void Begin(ReservedIds* ids, const Source& source);
  void End();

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
  std::optional<uint32_t> schema_version_;  // of tables_; nullopt: they are not to be used again
  std::map<std::pair<std::string, std::string>, Table> tables_;

  ReservedIds* ids_ = nullptr;  // null: no rewritten statement runs
  Source source_;
  size_t rows_of_query_ = 0;
  int64_t last_used_ = 0, last_reserved_ = 0;  // the ids between them are still free
};

}  // namespace sextant::sql
