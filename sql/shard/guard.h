// The shard's side of a routed statement. A router attaches Orders to each write. The Guard gives
// the statement its time and its random numbers, and watches the rows that it changes.
//
// It defines these SQL functions:
//   sextant_shard_expect(version, wanted)  fails with kStaleCode if they differ
//   sextant_shard_verdict()                of the last statement with orders: fails with
//                                          kGuardCode, or gives a checksum of its copied rows
//   sextant_shard_same_key(old, new)       new; fails with kKeyChangeCode if its slot differs
//   sextant_shard_same_id(old, new)        old; fails with kIdChangeCode if they differ
//   sextant_shard_owns(key, slots)         NULL if the value cannot be a key
//   sextant_shard_next_id(floor, slots)    as NextIdIn
// Those that take a key also take the name of its Unicode collation, as a third argument.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "sql/request/types.h"
#include "sql/shard/orders.h"
#include "sql/sqlite/old_values.h"
#include "sql/sqlite/statement_chance.h"

namespace sextant::shard {

// SQLite itself uses none of them.
inline constexpr int kStaleCode = SQLITE_CONSTRAINT_FUNCTION;
inline constexpr int kGuardCode = SQLITE_CONSTRAINT | (100 << 8);
inline constexpr int kKeyChangeCode = SQLITE_CONSTRAINT | (101 << 8);
inline constexpr int kIdChangeCode = SQLITE_CONSTRAINT | (102 << 8);

inline constexpr char kExpectVersion[] =
    "SELECT sextant_shard_expect(version, ?) FROM main.sextant_shard_version";
inline constexpr char kSelectVerdict[] = "SELECT sextant_shard_verdict()";

// Thread-safety: none; it belongs to one connection, and must outlive its use.
class Guard {
 public:
  void Install(sqlite3* db);

  // Around each run of a statement. Without orders, the guard stays inactive.
  void Begin(const sql::Statement& statement, bool may_sweep = false);
  void End();
  bool is_active() const { return run_.has_value(); }
  // Whether the verdict would fail.
  bool objects() const { return !violation_.empty(); }

  // While it is active, each step needs a scope of this run, and a preupdate hook that calls OnRow.
  sql::RepeatableRun* run() { return &*run_; }
  void OnRow(int operation, const char* table, int64_t rowid_before, int64_t rowid_after);

 private:
  void CheckKey(const Orders::ShardedTable& table, int operation, int64_t rowid);
  void AddToChecksum(int operation, std::string_view table, int64_t rowid_before,
                     int64_t rowid_after);
  static void Verdict(sqlite3_context* context, int count, sqlite3_value** values);

  sqlite3* db_ = nullptr;
  std::shared_ptr<const Orders> orders_;
  sql::OldValues old_values_;
  sql::StatementInputs inputs_;
  std::optional<sql::RepeatableRun> run_;
  std::optional<int> foreign_keys_;  // during a sweep: the setting before it
  uint64_t checksum_ = 0;
  std::string violation_;  // empty: there is none
};

}  // namespace sextant::shard
