// SchemaGuard: keeps SQL away from the table of users, and from names that begin with _sextant_.
// It also keeps the table of settings read-only.
//
// SQLite's authorizer is not enough: SQLite does not call it for the columns of a NATURAL or USING
// join, or when INSERT ... SELECT * copies whole records. But a program can open a table only
// through its name, either in the statement or in a view, trigger or virtual table. So:
// - No new view, trigger or virtual table may contain the name, not even as a value.
// - A statement that uses the name as a table is refused (table_references.h). This verdict does
//   not depend on the schema, so a cached statement needs no check.
// - Independently, wherever the name occurs at all, the compiled program must not open the table's
//   root pages (program_check.h).
//
// Earlier releases could store such objects. The guard finds them in the schema and closes them
// too. They can still be dropped.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace sextant::sql {

class SchemaGuard {
 public:
  explicit SchemaGuard(sqlite3* db) : db_(db) {}

  // Whether statements may use the table of users (common/auth/user_table.h).
  void SetManagesUsers(bool manages_users) { manages_users_ = manages_users; }

  // Call when the connection moves to a snapshot of the past, or back.
  void Invalidate() { is_stale_ = true; }
  // Call before each statement. Reads the schema if necessary, but never inside a transaction,
  // whose changes may be rolled back. Sets `*has_changed` if earlier checks no longer hold. Returns
  // a SQLite code.
  int Refresh(bool* has_changed);

  void BeginCompile();
  // The guard's part of the authorizer: SQLITE_OK, SQLITE_IGNORE or SQLITE_DENY.
  int Authorize(int action, const char* a, const char* b, const char* database,
                const char* trigger);
  // Checks the statement that was just compiled. Returns a SQLite code; SQLITE_AUTH if refused.
  int Check(std::string_view sql);
  // Whether the verdict on that statement holds for every later user of the connection.
  bool is_reusable() const { return is_reusable_; }

  // Keeps the reason for TakeRefusal, and returns SQLITE_AUTH.
  int Refuse(std::string why);
  // Why a statement was refused, once; empty if none was.
  std::string TakeRefusal() { return std::exchange(refusal_, {}); }

 private:
  // The objects of earlier releases that lead to the table of users.
  struct Closed {
    std::set<std::string> tables;  // views and virtual tables
    std::set<std::string> triggers;
    bool has_foreign_key = false;
    bool operator==(const Closed&) const = default;
  };
  struct Creation {
    std::string name;
    bool is_trigger = false;
    bool is_in_main = false;
  };

  int Load(Closed* closed);
  int CheckProgram(std::string_view sql);
  int CheckCreation(const Creation& creation);

  sqlite3* const db_;
  bool manages_users_ = false;
  bool is_stale_ = true;
  Closed closed_;
  bool is_name_stored_ = false;       // a view or a trigger contains it, possibly only as a value
  bool stores_sql_ = false;           // the statement creates a view or a trigger
  std::optional<Creation> reserved_;  // what the statement creates under a reserved name
  bool is_reusable_ = true;
  std::string refusal_;
};

}  // namespace sextant::sql
