// See statement_cache.h.
#include "compute-node/sql/statement_cache.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/sql/statement_kind.h"
#include "common/sql/statement_text.h"
#include "compute-node/sql/crash_book.h"
#include "compute-node/sql/sql_error.h"

namespace sextant::sql {
namespace {

constexpr uint32_t kMaxCrashes = 2;  // of one statement

// For SQLITE_TESTCTRL_OPTIMIZATIONS, in SQLite's own numbers.
constexpr uint32_t kQueryFlattener = 0x1;
constexpr uint32_t kOmitNoopJoin = 0x100;
constexpr uint32_t kSeekScan = 0x20000;
constexpr uint32_t kBloomFilter = 0x80000;
constexpr uint32_t kAllOptimizations = ~0u;

// Optimizations with which ordinary queries have wrong results, and the version that is free of it.
constexpr struct {
  uint32_t optimization;
  int mended;  // as sqlite3_libversion_number() has it
} kFaults[] = {
    // A join over an index on an expression misses rows: the filter holds row ids instead.
    {kBloomFilter, 3041002},
    // `a = ? AND b IN (...) AND c <= ?` over an index on (a, b, c) returns rows with a larger c.
    {kSeekScan, 3042000},
    // Behind a LEFT JOIN that is left out as unused, ORDER BY ... DESC may be ascending, and LIMIT
    // takes other rows.
    {kOmitNoopJoin, 3047000},
};

uint32_t FaultyOptimizations() {
  uint32_t faulty = 0;
  for (const auto& fault : kFaults) {
    if (sqlite3_libversion_number() < fault.mended) faulty |= fault.optimization;
  }
  return faulty;
}

// In any letter case. Looked for near the beginning, for the text may be the rest of a long script.
bool Mentions(std::string_view sql, std::string_view lower_word) {
  const std::string_view head = sql.substr(0, 4096);
  return std::search(head.begin(), head.end(), lower_word.begin(), lower_word.end(),
                     [](char c, char lower) { return (c | 0x20) == lower; }) != head.end();
}

// SQLite 3.40 may crash where a subquery was flattened around a window function of another one.
bool HasWindow(std::string_view sql) { return Mentions(sql, "over"); }

// Before 3.41.2 a DELETE or UPDATE may compute a subquery of its WHERE when it has changed the
// first rows that this reads. With a LIMIT it finds all rows before it changes any.
bool MustFindRowsFirst(sqlite3_stmt* stmt) {
  const std::string_view sql = sqlite3_sql(stmt);
  if (sqlite3_libversion_number() >= 3041002) return false;
  const Verb verb = Classify(sql).verb;
  return (verb == Verb::kDelete || verb == Verb::kUpdate) && Mentions(sql, "select");
}

std::string WithLimit(std::string_view sql) {
  return Text(sql.substr(0, sql.find_last_not_of("; \t\r\n") + 1), "\nLIMIT -1");
}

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

StatementCache::StatementCache(sqlite3* db, size_t capacity)
    : db_(db), capacity_(capacity), faulty_optimizations_(FaultyOptimizations()) {
  Disable(faulty_optimizations_);
}

void PreparedStatement::Drop() {
  sqlite3_stmt* stmt = std::exchange(stmt_, nullptr);
  if (stmt == nullptr) return;
  if (home_ != nullptr) {
    home_->Return({stmt, control_, is_quick_});
  } else {
    sqlite3_finalize(stmt);
  }
}

void StatementCache::Authorizing(int action, const char* what) {
  if (action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT)
    control_ = ControlOf(action, what);
}

int StatementCache::Compile(const char* sql, int bytes, unsigned flags, sqlite3_stmt** stmt,
                            const char** tail) {
  const std::string_view text(sql, bytes);
  const uint32_t crashes = CrashBook::TimesOf(text);
  int rc = CompileAfter(crashes, text, flags, stmt, tail);
  if (rc != SQLITE_OK || *stmt == nullptr) return rc;
  // The first statement of a script may be known by itself.
  if (const uint32_t alone = CrashBook::TimesOf(sqlite3_sql(*stmt)); alone > crashes) {
    sqlite3_finalize(std::exchange(*stmt, nullptr));
    rc = CompileAfter(alone, text, flags, stmt, tail);
  }
  if (*stmt == nullptr) return rc;
  if (MustFindRowsFirst(*stmt)) {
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
  Disable(crashes > 0 ? kAllOptimizations
                      : faulty_optimizations_ | (HasWindow(sql) ? kQueryFlattener : 0));
  control_ = Control::kNone;
  may_keep_ = true;
  const RunningSql running(sql);
  int rc = SQLITE_SCHEMA;
  for (int tries = 0; PrimaryCode(rc) == SQLITE_SCHEMA && tries < kSchemaTries; ++tries) {
    rc = sqlite3_prepare_v3(db_, sql.data(), static_cast<int>(sql.size()), flags, stmt, tail);
  }
  return rc;
}

bool StatementCache::TakeIdle(const std::string& sql, PreparedStatement* statement) {
  const auto found = by_sql_.find(sql);
  if (found == by_sql_.end() || has_attached()) return false;
  const Idle idle = *found->second;
  order_.erase(found->second);
  by_sql_.erase(found);
  *statement = PreparedStatement(idle.stmt, idle.control, this);
  return true;
}

int StatementCache::Prepare(const std::string& sql, PreparedStatement* statement) {
  if (TakeIdle(sql, statement)) return SQLITE_OK;
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  const int length = static_cast<int>(sql.size()) + 1;
  const int rc = Compile(sql.c_str(), length, SQLITE_PREPARE_PERSISTENT, &stmt, &tail);
  if (rc != SQLITE_OK) return rc;
  const bool is_whole = tail == sql.c_str() + sql.size();
  const bool may_return = stmt != nullptr && may_keep_ && is_whole && !has_attached() &&
                          disabled_optimizations_ == faulty_optimizations_ &&
                          sqlite3_stmt_isexplain(stmt) == 0 && sqlite3_sql(stmt) == sql;
  PreparedStatement prepared(stmt, control_, may_return ? this : nullptr);
  // Read, not prepared, for a PRAGMA would take effect by that.
  if (!is_whole && !IsBlankSql(tail)) return SQLITE_MISUSE;
  *statement = std::move(prepared);
  return SQLITE_OK;
}

int StatementCache::PrepareNext(std::string_view* sql, PreparedStatement* statement) {
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  const int rc = Compile(sql->data(), static_cast<int>(sql->size()), 0, &stmt, &tail);
  if (rc != SQLITE_OK) return rc;
  sql->remove_prefix(tail - sql->data());
  *statement = PreparedStatement(stmt, control_, nullptr);
  return SQLITE_OK;
}

bool StatementCache::IsQuick(const std::string& sql) const {
  const auto found = by_sql_.find(sql);
  return found != by_sql_.end() && found->second->is_quick;
}

void StatementCache::Return(const Idle& idle) {
  sqlite3_stmt* const stmt = idle.stmt;
  sqlite3_reset(stmt);
  sqlite3_clear_bindings(stmt);
  const auto [it, is_new] = by_sql_.try_emplace(sqlite3_sql(stmt));
  if (!is_new || capacity_ == 0) {  // another copy of it is idle already
    if (is_new) by_sql_.erase(it);
    sqlite3_finalize(stmt);
    return;
  }
  order_.push_front(idle);
  it->second = order_.begin();
  if (order_.size() <= capacity_) return;
  sqlite3_stmt* oldest = order_.back().stmt;
  order_.pop_back();
  by_sql_.erase(sqlite3_sql(oldest));
  sqlite3_finalize(oldest);
}

void StatementCache::Clear() {
  for (const Idle& idle : order_) sqlite3_finalize(idle.stmt);
  order_.clear();
  by_sql_.clear();
}

}  // namespace sextant::sql
