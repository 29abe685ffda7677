// StatisticsKeeper: renews the statistics of tables on the writer, for the setting auto_statistics.
//
// As in InnoDB, a table is counted again when a tenth of its rows have changed. The count runs on a
// snapshot, and rests most of the time. It is stored only if plans may differ, so a steady load
// causes no commit, and is counted ever less often. The keeper reads nothing until sessions report
// changed rows or a new schema.
//
// Thread-safety: Start and Stop from the owner. Renew from one thread, in place of Start.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/run/periodic_task.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/statistics/table_statistics.h"

namespace sextant::sql {

class StatisticsKeeper {
 public:
  // `executor` runs on a volume, and outlives the keeper.
  explicit StatisticsKeeper(SqlExecutor* executor) : executor_(*executor) {}

  void Start();
  void Stop();
  // Counts the tables that are due, and stores what is new. Returns a SQLite code.
  int Renew();

 private:
  struct Table {
    std::string name;
    std::string trees;                         // It changes with an index, or with a rebuild.
    std::set<std::string> filled_by_triggers;  // as in TableLinks
    int64_t rows = 0;
    int64_t changes = 0;  // since the last count
    int64_t due_at = 0;   // so many changes
  };

  // Returns whether the schema may have changed.
  bool TakeChanges();
  bool MustStore() const;
  bool Connect();
  int ListTables();
  int Adopt(Table* table, int64_t indexes);
  int Count(Table& table);
  int Store();
  // Returns false if the keeper is stopping.
  bool Rest();

  SqlExecutor& executor_;
  std::unique_ptr<Connection> connection_;
  uint32_t schema_version_ = 0;                      // of `tables_`
  std::map<std::string, Table> tables_;              // by their names in lower case
  std::map<std::string, TableStatistics> unstored_;  // by their names
  Instant rested_at_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::sql
