// See statement_cache.h.
#include "compute-node/sql/statement_cache.h"

#include <atomic>

#include "compute-node/sql/guards/crash_book.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "compute-node/sql/sql_error.h"
#include "sql/sqlite/optimizer_faults.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

constexpr uint32_t kMaxCrashes = 2;  // of one statement
// A compiled statement can take a hundred times the size of its text, so longer ones are not kept.
constexpr size_t kLongestCachedText = 256 << 10;

std::atomic<uint64_t> compilation_count{0};

}  // namespace

StatementCache::StatementCache(sqlite3* db, size_t capacity, size_t max_sql_bytes)
    : db_(db),
      capacity_(capacity),
      max_sql_bytes_(max_sql_bytes),
      switches_(db),
      guard_(db),
      faulty_optimizations_(FaultyOptimizations()) {
  Disable(faulty_optimizations_);
}

uint64_t StatementCache::compilations() { return compilation_count; }

void PreparedStatement::Drop() {
  if (compiled_.stmt == nullptr) return;
  const int again = sqlite3_stmt_status(compiled_.stmt, SQLITE_STMTSTATUS_REPREPARE, 1);
  if (again > 0) compilation_count += again;
  if (home_ != nullptr) {
    home_->Return(std::move(compiled_));
  } else {
    sqlite3_finalize(compiled_.stmt);
  }
  compiled_.stmt = nullptr;
}

int StatementCache::RefreshGuard() {
  bool has_changed = false;
  const int rc = guard_.Refresh(&has_changed);
  if (has_changed) Clear();
  return rc;
}

int StatementCache::Compile(std::string_view text, Verb verb, sqlite3_stmt** stmt,
                            const char** tail) {
  if (IsNestedTooDeeply(text)) return kNestedTooDeeply;
  const uint32_t crashes = CrashBook::TimesOf(text);
  const int rc = CompileAfter(crashes, text, stmt, tail);
  if (rc != SQLITE_OK || *stmt == nullptr) return rc;
  if (const int verdict = guard_.Check(sqlite3_sql(*stmt)); verdict != SQLITE_OK) {
    sqlite3_finalize(std::exchange(*stmt, nullptr));
    return verdict;
  }
  if (MustFindRowsFirst(verb, sqlite3_sql(*stmt))) {
    const std::string limited = WithLimit(sqlite3_sql(*stmt));
    sqlite3_stmt* finds_first = nullptr;
    // Refused where the statement has a LIMIT already.
    if (CompileAfter(crashes, limited, &finds_first, nullptr) == SQLITE_OK) {
      sqlite3_finalize(std::exchange(*stmt, finds_first));
    }
  }
  return rc;
}

void StatementCache::Disable(uint32_t optimizations) {
  if (std::exchange(disabled_optimizations_, optimizations) == optimizations) return;
  sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db_, optimizations);
}

int StatementCache::CompileAfter(uint32_t crashes, std::string_view sql, sqlite3_stmt** stmt,
                                 const char** tail) {
  if (crashes >= kMaxCrashes) return kCrashesSqlite;
  // It stays so while the statement runs, for SQLite may compile it again then.
  Disable(crashes > 0 ? kAllOptimizations : FaultyOptimizationsFor(sql));
  guard_.BeginCompile();
  ++compilation_count;
  const RunningSql running(sql);
  const MemoryWatch watch([] { return HeapBudget().HasRoom(0); });
  // Unless the length includes the final NUL, SQLite copies the text.
  const int length = static_cast<int>(sql.size()) + 1;
  int rc = SQLITE_SCHEMA;
  for (int tries = 0; PrimaryCode(rc) == SQLITE_SCHEMA && tries < kSchemaTries; ++tries) {
    rc = sqlite3_prepare_v3(db_, sql.data(), length, SQLITE_PREPARE_PERSISTENT, stmt, tail);
  }
  return rc;
}

bool StatementCache::TakeIdle(const std::string& sql, PreparedStatement* statement) {
  const auto found = by_sql_.find(sql);
  if (found == by_sql_.end() || has_attached()) return false;
  PreparedStatement taken(std::move(*found->second), this);
  order_.erase(found->second);
  by_sql_.erase(found);
  if (taken.depends_on_switches()) switches_.Apply();
  *statement = std::move(taken);
  return true;
}

int StatementCache::Prepare(const std::string& sql, PreparedStatement* statement,
                            const StatementKind& kind) {
  if (const int rc = RefreshGuard(); rc != SQLITE_OK) return rc;
  if (TakeIdle(sql, statement)) return SQLITE_OK;
  if (sql.size() > max_sql_bytes_) return kTextTooLong;
  const int max_parameters = sqlite3_limit(db_, SQLITE_LIMIT_VARIABLE_NUMBER, -1);
  std::unique_ptr<const ParameterMap> parameters = ParameterMap::For(sql, max_parameters);
  if (parameters != nullptr && parameters->count() > max_parameters) return kTooManyParameters;
  const std::string& text = parameters != nullptr ? parameters->rewritten_sql() : sql;
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  StatementKind known = kind.is_classified ? kind : Classify(sql);
  const bool depends_on_switches = DependsOnSwitches(known, sql);
  if (depends_on_switches) switches_.Apply();
  const int rc = Compile(text, known.verb, &stmt, &tail);
  if (rc != SQLITE_OK) return rc;
  const bool is_whole = tail == text.c_str() + text.size();
  const bool may_return = stmt != nullptr && guard_.is_reusable() && is_whole && !has_attached() &&
                          sql.size() <= kLongestCachedText &&
                          disabled_optimizations_ == faulty_optimizations_ &&
                          sqlite3_stmt_isexplain(stmt) == 0 && sqlite3_sql(stmt) == text;
  PreparedStatement prepared({stmt, std::move(known), std::move(parameters), depends_on_switches},
                             may_return ? this : nullptr);
  // Read, not prepared, for a PRAGMA would take effect by that.
  if (!is_whole && !IsBlankSql(tail)) return SQLITE_MISUSE;
  *statement = std::move(prepared);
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
