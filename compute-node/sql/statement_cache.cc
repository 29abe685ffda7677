// See statement_cache.h.
#include "compute-node/sql/statement_cache.h"

#include "compute-node/sql/crash_book.h"
#include "compute-node/sql/sql_budget.h"
#include "compute-node/sql/sql_error.h"
#include "sql/sqlite/optimizer_faults.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

constexpr uint32_t kMaxCrashes = 2;  // of one statement
// A compiled statement can take a hundred times the size of its text, so longer ones are not kept.
constexpr size_t kLongestCachedText = 256 << 10;

Control ControlOf(int action, std::string_view what) {
  if (action == SQLITE_SAVEPOINT) {
    return what == "BEGIN"     ? Control::kSavepoint
           : what == "RELEASE" ? Control::kRelease
                               : Control::kRollbackTo;
  }
  return what == "BEGIN"    ? Control::kBegin
         : what == "COMMIT" ? Control::kCommit
                            : Control::kRollback;
}

}  // namespace

StatementCache::StatementCache(sqlite3* db, size_t capacity, size_t max_sql_bytes)
    : db_(db),
      capacity_(capacity),
      max_sql_bytes_(max_sql_bytes),
      guard_(db),
      faulty_optimizations_(FaultyOptimizations()) {
  Disable(faulty_optimizations_);
}

void PreparedStatement::Drop() {
  sqlite3_stmt* stmt = std::exchange(stmt_, nullptr);
  if (stmt == nullptr) return;
  if (home_ != nullptr) {
    home_->Return({stmt, control_, quick_credit_, std::move(parameters_)});
  } else {
    sqlite3_finalize(stmt);
  }
}

void StatementCache::Authorizing(int action, const char* what) {
  if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT)
    control_ = ControlOf(action, what);
}

int StatementCache::RefreshGuard() {
  bool has_changed = false;
  const int rc = guard_.Refresh(&has_changed);
  if (has_changed) Clear();
  return rc;
}

int StatementCache::Compile(std::string_view text, unsigned flags, sqlite3_stmt** stmt,
                            const char** tail) {
  if (IsNestedTooDeeply(text)) return kNestedTooDeeply;
  const uint32_t crashes = CrashBook::TimesOf(text);
  int rc = CompileAfter(crashes, text, flags, stmt, tail);
  if (rc != SQLITE_OK || *stmt == nullptr) return rc;
  // The first statement of a script may be known by itself.
  if (const uint32_t alone = CrashBook::TimesOf(sqlite3_sql(*stmt)); alone > crashes) {
    sqlite3_finalize(std::exchange(*stmt, nullptr));
    rc = CompileAfter(alone, text, flags, stmt, tail);
  }
  if (*stmt == nullptr) return rc;
  if (const int verdict = guard_.Check(sqlite3_sql(*stmt)); verdict != SQLITE_OK) {
    sqlite3_finalize(std::exchange(*stmt, nullptr));
    return verdict;
  }
  if (MustFindRowsFirst(sqlite3_sql(*stmt))) {
    const std::string limited = WithLimit(sqlite3_sql(*stmt));
    sqlite3_stmt* finds_first = nullptr;
    // Refused where the statement has a LIMIT already.
    if (CompileAfter(crashes, limited, flags, &finds_first, nullptr) == SQLITE_OK) {
      sqlite3_finalize(std::exchange(*stmt, finds_first));
    }
  }
  if (sqlite3_stmt_isexplain(*stmt) != 0) control_ = Control::kNone;
  return rc;
}

void StatementCache::Disable(uint32_t optimizations) {
  if (std::exchange(disabled_optimizations_, optimizations) == optimizations) return;
  sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db_, optimizations);
}

int StatementCache::CompileAfter(uint32_t crashes, std::string_view sql, unsigned flags,
                                 sqlite3_stmt** stmt, const char** tail) {
  if (crashes >= kMaxCrashes) return kCrashesSqlite;
  // It stays so while the statement runs, for SQLite may compile it again then.
  Disable(crashes > 0 ? kAllOptimizations : FaultyOptimizationsFor(sql));
  control_ = Control::kNone;
  guard_.BeginCompile();
  const RunningSql running(sql);
  const MemoryWatch watch([] { return HeapBudget().HasRoom(0); });
  // Unless the length includes the final NUL, SQLite copies the text: all the rest of a script.
  const int length = static_cast<int>(sql.size()) + 1;
  int rc = SQLITE_SCHEMA;
  for (int tries = 0; PrimaryCode(rc) == SQLITE_SCHEMA && tries < kSchemaTries; ++tries) {
    rc = sqlite3_prepare_v3(db_, sql.data(), length, flags, stmt, tail);
  }
  return rc;
}

bool StatementCache::TakeIdle(const std::string& sql, PreparedStatement* statement) {
  const auto found = by_sql_.find(sql);
  if (found == by_sql_.end() || has_attached()) return false;
  Idle idle = std::move(*found->second);
  order_.erase(found->second);
  by_sql_.erase(found);
  *statement = PreparedStatement(idle.stmt, idle.control, this, std::move(idle.parameters));
  statement->quick_credit_ = idle.quick_credit;
  return true;
}

int StatementCache::Prepare(const std::string& sql, PreparedStatement* statement) {
  if (const int rc = RefreshGuard(); rc != SQLITE_OK) return rc;
  if (TakeIdle(sql, statement)) return SQLITE_OK;
  if (sql.size() > max_sql_bytes_) return kTextTooLong;
  const int max_parameters = sqlite3_limit(db_, SQLITE_LIMIT_VARIABLE_NUMBER, -1);
  std::unique_ptr<const ParameterMap> parameters = ParameterMap::For(sql, max_parameters);
  if (parameters != nullptr && parameters->count() > max_parameters) return kTooManyParameters;
  const std::string& text = parameters != nullptr ? parameters->rewritten_sql() : sql;
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  const int rc = Compile(text, SQLITE_PREPARE_PERSISTENT, &stmt, &tail);
  if (rc != SQLITE_OK) return rc;
  const bool is_whole = tail == text.c_str() + text.size();
  const bool may_return = stmt != nullptr && guard_.is_reusable() && is_whole && !has_attached() &&
                          sql.size() <= kLongestCachedText &&
                          disabled_optimizations_ == faulty_optimizations_ &&
                          sqlite3_stmt_isexplain(stmt) == 0 && sqlite3_sql(stmt) == text;
  PreparedStatement prepared(stmt, control_, may_return ? this : nullptr, std::move(parameters));
  // Read, not prepared, for a PRAGMA would take effect by that.
  if (!is_whole && !IsBlankSql(tail)) return SQLITE_MISUSE;
  *statement = std::move(prepared);
  return SQLITE_OK;
}

int StatementCache::PrepareNext(std::string_view* sql, PreparedStatement* statement) {
  if (const int rc = RefreshGuard(); rc != SQLITE_OK) return rc;
  if (sql->size() > max_sql_bytes_) return kTextTooLong;
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  const int rc = Compile(*sql, 0, &stmt, &tail);
  if (rc != SQLITE_OK) return rc;
  sql->remove_prefix(tail - sql->data());
  *statement = PreparedStatement(stmt, control_, nullptr);
  return SQLITE_OK;
}

bool StatementCache::IsQuick(const std::string& sql) const {
  const auto found = by_sql_.find(sql);
  return found != by_sql_.end() && found->second->quick_credit > 0;
}

void StatementCache::Return(Idle idle) {
  sqlite3_stmt* const stmt = idle.stmt;
  sqlite3_reset(stmt);
  sqlite3_clear_bindings(stmt);
  if (!HeapBudget().HasRoom(HeapBudget().limit() / 4)) Clear();  // running statements go first
  const auto [it, is_new] = by_sql_.try_emplace(idle.typed_sql());
  if (!is_new || capacity_ == 0) {  // another copy of it is idle already
    if (is_new) by_sql_.erase(it);
    sqlite3_finalize(stmt);
    return;
  }
  order_.push_front(std::move(idle));
  it->second = order_.begin();
  if (order_.size() <= capacity_) return;
  by_sql_.erase(order_.back().typed_sql());
  sqlite3_finalize(order_.back().stmt);
  order_.pop_back();
}

void StatementCache::Clear() {
  for (const Idle& idle : order_) sqlite3_finalize(idle.stmt);
  order_.clear();
  by_sql_.clear();
}

}  // namespace sextant::sql
