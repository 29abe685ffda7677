// StatementCache: prepared statements of one connection, least recently used out first.
//
// SQLite prepares a statement again when a schema that it uses has changed, but it does not see
// - that a new table of "main" hides one of that name in an attached database: so nothing is reused
//   while one is attached;
// - what an EXPLAIN tells of, for that is not run: so none is reused.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "compute-node/sql/guards/parameter_map.h"
#include "compute-node/sql/guards/schema_guard.h"
#include "compute-node/sql/switches.h"
#include "sql/request/types.h"

namespace sextant::sql {

class StatementCache;

// SQLite crashed on the statement again and again (crash_book.h): it is not run any more.
inline constexpr int kCrashesSqlite = SQLITE_INTERNAL | (0xff << 8);
// The text has more bytes than the connection takes, or more parameters or levels than SQLite does.
inline constexpr int kTextTooLong = SQLITE_TOOBIG | (0xff << 8);
inline constexpr int kTooManyParameters = SQLITE_RANGE | (0xff << 8);
inline constexpr int kNestedTooDeeply = SQLITE_ERROR | (0xff << 8);

// How often a statement is prepared where others go on changing the schema while a virtual table
// reads its own tables to be opened. SQLite tries twice.
inline constexpr int kSchemaTries = 25;

// A prepared statement on loan; when dropped it is reset and goes back to its cache, if it came
// from one, or is finalized.
class PreparedStatement {
 public:
  PreparedStatement() = default;
  PreparedStatement(PreparedStatement&& other) noexcept { *this = std::move(other); }
  PreparedStatement& operator=(PreparedStatement&& other) noexcept {
    std::swap(compiled_, other.compiled_);
    std::swap(home_, other.home_);
    return *this;
  }
  ~PreparedStatement() { Drop(); }

  sqlite3_stmt* get() const { return compiled_.stmt; }
  const StatementKind& kind() const { return compiled_.kind; }
  // Null unless its parameters were rewritten.
  const ParameterMap* parameters() const { return compiled_.parameters.get(); }
  bool depends_on_switches() const { return compiled_.depends_on_switches; }
  // What its cache remembers of this run: see IsQuick.
  void SetQuick(bool is_quick) { compiled_.quick_credit = is_quick ? 2 : 0; }
  // It ran to its end, but not quickly. Once may be the scheduler's fault.
  void NoteSlow() { compiled_.quick_credit = std::max(compiled_.quick_credit - 1, 0); }
  void Drop();

 private:
  friend class StatementCache;

  struct Compiled {
    sqlite3_stmt* stmt = nullptr;
    StatementKind kind;
    std::unique_ptr<const ParameterMap> parameters;
    bool depends_on_switches = false;
    int quick_credit = 0;

    const char* typed_sql() const {
      return parameters != nullptr ? parameters->typed_sql().c_str() : sqlite3_sql(stmt);
    }
  };
  PreparedStatement(Compiled compiled, StatementCache* home)
      : compiled_(std::move(compiled)), home_(home) {}

  Compiled compiled_;
  StatementCache* home_ = nullptr;
};

class StatementCache {
 public:
  // Switches off, for all that the connection compiles, the optimizations that are at fault in this
  // SQLite.
  StatementCache(sqlite3* db, size_t capacity, size_t max_sql_bytes);
  ~StatementCache() { Clear(); }

  // Prepares one statement, or takes it from the cache. A SQLite code; SQLITE_MISUSE with nothing
  // prepared when `sql` holds more than one statement. An empty text (comments only) gives
  // SQLITE_OK and a statement of null. `kind` is that of `sql`, if it is classified already.
  int Prepare(const std::string& sql, PreparedStatement* statement, const StatementKind& kind = {});
  int Prepare(const Statement& source, PreparedStatement* statement) {
    return Prepare(source.sql, statement, source.kind);
  }
  // Whether it is here, and was quick in one of its last two runs.
  bool IsQuick(const std::string& sql) const;

  // How often SQLite has compiled a statement of any cache, also by itself after a change.
  static uint64_t compilations();

  Switches& switches() { return switches_; }
  SchemaGuard& guard() { return guard_; }
  // Brings the guard up to date, as every Prepare does. A SQLite code.
  int RefreshGuard();

  void Clear();

 private:
  friend class PreparedStatement;
  using Idle = PreparedStatement::Compiled;

  int Compile(std::string_view sql, Verb verb, sqlite3_stmt** stmt, const char** tail);
  int CompileAfter(uint32_t crashes, std::string_view sql, sqlite3_stmt** stmt, const char** tail);
  void Disable(uint32_t optimizations);
  bool TakeIdle(const std::string& sql, PreparedStatement* statement);
  bool has_attached() const { return sqlite3_db_name(db_, 2) != nullptr; }
  void Return(Idle idle);

  using Order = std::list<Idle>;  // most recently used first
  sqlite3* db_;
  size_t capacity_;
  size_t max_sql_bytes_;
  Switches switches_;
  SchemaGuard guard_;
  const uint32_t faulty_optimizations_;
  uint32_t disabled_optimizations_ = 0;  // of what was compiled last
  Order order_;
  std::unordered_map<std::string, Order::iterator> by_sql_;
};

}  // namespace sextant::sql
