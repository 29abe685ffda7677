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

#include "compute-node/sql/parameter_map.h"
#include "compute-node/sql/schema_guard.h"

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

// What a statement does to transactions; kNone: it works on data, or only explains.
enum class Control { kNone, kBegin, kCommit, kRollback, kSavepoint, kRelease, kRollbackTo };

// A prepared statement on loan; when dropped it is reset and goes back to its cache, if it came
// from one, or is finalized.
class PreparedStatement {
 public:
  PreparedStatement() = default;
  PreparedStatement(sqlite3_stmt* statement, Control control, StatementCache* home,
                    std::unique_ptr<const ParameterMap> parameters = nullptr)
      : stmt_(statement), control_(control), home_(home), parameters_(std::move(parameters)) {}
  PreparedStatement(PreparedStatement&& other) noexcept
      : stmt_(std::exchange(other.stmt_, nullptr)),
        control_(other.control_),
        quick_credit_(other.quick_credit_),
        home_(other.home_),
        parameters_(std::move(other.parameters_)) {}
  PreparedStatement& operator=(PreparedStatement&& other) noexcept {
    std::swap(stmt_, other.stmt_);
    std::swap(control_, other.control_);
    std::swap(quick_credit_, other.quick_credit_);
    std::swap(home_, other.home_);
    std::swap(parameters_, other.parameters_);
    return *this;
  }
  ~PreparedStatement() { Drop(); }

  sqlite3_stmt* get() const { return stmt_; }
  Control control() const { return control_; }
  // Null unless its parameters were rewritten.
  const ParameterMap* parameters() const { return parameters_.get(); }
  // What its cache remembers of this run: see IsQuick.
  void SetQuick(bool is_quick) { quick_credit_ = is_quick ? 2 : 0; }
  // It ran to its end, but not quickly. Once may be the scheduler's fault.
  void NoteSlow() { quick_credit_ = std::max(quick_credit_ - 1, 0); }
  void Drop();

 private:
  friend class StatementCache;

  sqlite3_stmt* stmt_ = nullptr;
  Control control_ = Control::kNone;
  int quick_credit_ = 0;
  StatementCache* home_ = nullptr;
  std::unique_ptr<const ParameterMap> parameters_;
};

class StatementCache {
 public:
  // Switches off, for all that the connection compiles, the optimizations that are at fault in this
  // SQLite.
  StatementCache(sqlite3* db, size_t capacity, size_t max_sql_bytes);
  ~StatementCache() { Clear(); }

  // Prepares one statement, or takes it from the cache. A SQLite code; SQLITE_MISUSE with nothing
  // prepared when `sql` holds more than one statement. An empty text (comments only) gives
  // SQLITE_OK and a statement of null.
  int Prepare(const std::string& sql, PreparedStatement* statement);
  // Whether it is here, and was quick in one of its last two runs.
  bool IsQuick(const std::string& sql) const;
  // Prepares the first statement of `*sql` and moves `*sql` behind it; never cached. A NUL byte
  // must follow the text, as it follows a std::string.
  int PrepareNext(std::string_view* sql, PreparedStatement* statement);

  // For the connection's authorizer, which SQLite asks about a statement while it prepares it.
  void Authorizing(int action, const char* what);
  SchemaGuard& guard() { return guard_; }
  // Brings the guard up to date, as every Prepare does. A SQLite code.
  int RefreshGuard();

  void Clear();

 private:
  friend class PreparedStatement;
  struct Idle {
    sqlite3_stmt* stmt;
    Control control;
    int quick_credit;
    std::unique_ptr<const ParameterMap> parameters;
    const char* typed_sql() const {
      return parameters != nullptr ? parameters->typed_sql().c_str() : sqlite3_sql(stmt);
    }
  };
  int Compile(std::string_view sql, unsigned flags, sqlite3_stmt** stmt, const char** tail);
  int CompileAfter(uint32_t crashes, std::string_view sql, unsigned flags, sqlite3_stmt** stmt,
                   const char** tail);
  void Disable(uint32_t optimizations);
  bool TakeIdle(const std::string& sql, PreparedStatement* statement);
  bool has_attached() const { return sqlite3_db_name(db_, 2) != nullptr; }
  void Return(Idle idle);

  using Order = std::list<Idle>;  // most recently used first
  sqlite3* db_;
  size_t capacity_;
  size_t max_sql_bytes_;
  SchemaGuard guard_;
  const uint32_t faulty_optimizations_;
  Control control_ = Control::kNone;     // of the statement compiled last
  uint32_t disabled_optimizations_ = 0;  // of what was compiled last
  Order order_;
  std::unordered_map<std::string, Order::iterator> by_sql_;
};

}  // namespace sextant::sql
