// See sqlite_query.h.
#include "sql/sqlite/sqlite_query.h"

#include <algorithm>

#include "sql/sqlite/collations.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::sql {

int OpenSqlite(const std::string& path, int flags, SqliteDatabase* db, const char* vfs) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &opened, flags, vfs);
  db->reset(opened);
  return code == SQLITE_OK ? DefineCollations(opened) : code;
}

SqliteQuery::SqliteQuery(sqlite3* db, const std::string& sql, const Row& parameters) {
  sqlite3_stmt* prepared = nullptr;
  code_ = sqlite3_prepare_v2(db, sql.c_str(), -1, &prepared, nullptr);
  statement_.reset(prepared);
  if (code_ == SQLITE_OK && prepared == nullptr) code_ = SQLITE_DONE;  // the text is blank
  const int count =
      std::min(static_cast<int>(parameters.size()), sqlite3_bind_parameter_count(prepared));
  for (int i = 0; i < count && code_ == SQLITE_OK; ++i) {
    code_ = BindCopy(prepared, i + 1, parameters[i]);
  }
}

bool SqliteQuery::Next() {
  if (code_ != SQLITE_OK) return false;
  const int stepped = sqlite3_step(statement());
  if (stepped != SQLITE_ROW) code_ = stepped;
  return stepped == SQLITE_ROW;
}

int SqliteQuery::Finish(std::vector<Row>* rows) {
  while (Next()) {
    if (rows != nullptr) rows->push_back(CopyOfRow(statement()));
  }
  return code();
}

std::string SqliteQuery::TextAt(int column) const {
  const auto* const text = reinterpret_cast<const char*>(sqlite3_column_text(statement(), column));
  return text != nullptr ? text : "";
}

}  // namespace sextant::sql
