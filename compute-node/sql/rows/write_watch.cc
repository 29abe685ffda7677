// See write_watch.h.
#include "compute-node/sql/rows/write_watch.h"

#include <cstring>
#include <string_view>
#include <utility>

#include "compute-node/sql/rows/hook_numbering.h"

namespace sextant::sql {
namespace {

bool IsSameValue(sqlite3_value* a, sqlite3_value* b) {
  const int type = sqlite3_value_type(a);
  const int other = sqlite3_value_type(b);
  // A whole number in a REAL column may be of either type.
  if ((type == SQLITE_FLOAT && other == SQLITE_INTEGER) ||
      (other == SQLITE_FLOAT && (type == SQLITE_INTEGER || type == SQLITE_FLOAT))) {
    return sqlite3_value_double(a) == sqlite3_value_double(b);
  }
  if (type != other) return false;
  if (type == SQLITE_NULL) return true;
  if (type == SQLITE_INTEGER) return sqlite3_value_int64(a) == sqlite3_value_int64(b);
  const int size = sqlite3_value_bytes(a);
  return size == sqlite3_value_bytes(b) &&
         (size == 0 || std::memcmp(sqlite3_value_blob(a), sqlite3_value_blob(b), size) == 0);
}

}  // namespace

WriteWatch::WriteWatch(sqlite3* db) : db_(db) {
  HookCountsVirtualColumns();  // Its first call must precede all statements.
  sqlite3_create_function_v2(db, "mysql_given_id", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, this,
                             &GivenId, nullptr, nullptr, nullptr);
  sqlite3_create_function_v2(db, "mysql_key", 2, SQLITE_UTF8 | SQLITE_DIRECTONLY, this, &KeyValue,
                             nullptr, nullptr, nullptr);
  sqlite3_create_function_v2(db, "mysql_last_insert_id", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, this,
                             &LastInsertId, nullptr, nullptr, nullptr);
}

void WriteWatch::Begin(const StatementKind& kind, const MysqlMode& mode) {
  report_ = {};
  keys_.clear();
  old_values_.Forget();
  written_rows_ = 0;
  keeps_zero_id_ = mode.keeps_zero_id;
  table_ = kind.verb == Verb::kDelete ? "" : kind.target.table;
  if (!table_.empty()) next_ = Install(db_, this);
}

void WriteWatch::End() {
  if (!table_.empty()) Install(db_, next_);
  keeps_zero_id_ = true;
  given_.clear();
}

void WriteWatch::OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                             int64_t rowid_after) {
  if (next_ != nullptr) next_->OnPreupdate(op, database, table, rowid_before, rowid_after);
  // Triggers are deeper, and a virtual table writes tables of its own.
  if (sqlite3_preupdate_depth(db_) > 0 || sqlite3_stricmp(table, table_.c_str()) != 0) return;
  if (op == SQLITE_DELETE) {
    ++report_.replaced;
    return;
  }
  ++written_rows_;
  report_.last_id = rowid_after;
  if (op == SQLITE_UPDATE) {
    ++report_.updated;
    if (rowid_before == rowid_after && !IsRowChanged({database, table, rowid_before}))
      ++report_.unchanged;
  } else if (given_.erase(rowid_after) == 0 && report_.generated_id == 0) {
    report_.generated_id = rowid_after;
  }
}

bool WriteWatch::IsRowChanged(const OldValues::HookedRow& row) {
  for (int i = 0; i < sqlite3_preupdate_count(db_); ++i) {
    sqlite3_value* const before = old_values_.Read(db_, row, i);
    sqlite3_value* after = nullptr;
    // Virtual columns have no old value. Unless the hook counts them, they come last.
    if (before == nullptr && HookCountsVirtualColumns()) continue;
    if (before == nullptr) break;
    if (sqlite3_preupdate_new(db_, i, &after) != SQLITE_OK) break;
    if (!IsSameValue(before, after)) return true;
  }
  return false;
}

bool WriteWatch::HasAutoincrement() const {
  int is_autoincrement = 0;
  sqlite3_table_column_metadata(db_, nullptr, table_.c_str(), "_rowid_", nullptr, nullptr, nullptr,
                                nullptr, &is_autoincrement);
  return is_autoincrement != 0;
}

// Whether a column is the rowid, as INTEGER PRIMARY KEY is. The table is not read.
bool WriteWatch::HasIdColumn() const {
  char* const sql = sqlite3_mprintf("SELECT _rowid_ FROM \"%w\"", table_.c_str());
  sqlite3_stmt* stmt = nullptr;
  if (sql != nullptr) sqlite3_prepare_v2(db_, sql, -1, &stmt, nullptr);
  const char* const column = stmt != nullptr ? sqlite3_column_origin_name(stmt, 0) : nullptr;
  const bool has_column = column != nullptr && std::string_view(column) != "rowid";
  sqlite3_finalize(stmt);
  sqlite3_free(sql);
  return has_column;
}

WriteReport WriteWatch::Report() const {
  WriteReport report = report_;
  if (report.last_id == 0 && report.generated_id == 0) return report;
  if (HasAutoincrement()) return report;
  const bool has_inserted = written_rows_ > report.updated;
  if (!has_inserted || !HasIdColumn()) report.last_id = report.generated_id = 0;
  return report;
}

// SQLite may compute the values of all rows first. The last ones are then not those that failed.
std::map<std::string, std::string> WriteWatch::TakeKeyValues() {
  std::map<std::string, std::string> values;
  for (auto& [column, last] : std::exchange(keys_, {})) {
    if (last.count == written_rows_ + 1) values[column] = std::move(last.text);
  }
  return values;
}

void WriteWatch::KeyValue(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  constexpr size_t kMaxShownBytes = 192;
  auto& self = *static_cast<WriteWatch*>(sqlite3_user_data(context));
  sqlite3_result_value(context, values[0]);
  const bool is_blob = sqlite3_value_type(values[0]) == SQLITE_BLOB;
  const auto* const text = reinterpret_cast<const char*>(sqlite3_value_text(values[0]));
  const auto* const column = reinterpret_cast<const char*>(sqlite3_value_text(values[1]));
  // A client's own calls must not fill the memory.
  const bool is_full = std::ssize(self.keys_) > sqlite3_limit(self.db_, SQLITE_LIMIT_COLUMN, -1);
  if (column == nullptr || is_full || std::strlen(column) > kMaxShownBytes) return;
  LastValue& last = self.keys_[column];
  ++last.count;
  const bool is_shown = !is_blob && text != nullptr && std::strlen(text) <= kMaxShownBytes;
  last.text = is_shown ? text : "?";
}

void WriteWatch::GivenId(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  auto& self = *static_cast<WriteWatch*>(sqlite3_user_data(context));
  const int type = sqlite3_value_numeric_type(values[0]);
  if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) {
    const bool is_zero = sqlite3_value_double(values[0]) == 0;
    if (is_zero && !self.keeps_zero_id_ && self.HasAutoincrement()) return;
    if (self.report_.generated_id == 0) self.given_.insert(sqlite3_value_int64(values[0]));
  }
  sqlite3_result_value(context, values[0]);
}

void WriteWatch::LastInsertId(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  auto& self = *static_cast<WriteWatch*>(sqlite3_user_data(context));
  const bool is_null = sqlite3_value_type(values[0]) == SQLITE_NULL;
  self.report_.named_id = sqlite3_value_int64(values[0]);
  if (!is_null) sqlite3_result_int64(context, *self.report_.named_id);
}

}  // namespace sextant::sql
