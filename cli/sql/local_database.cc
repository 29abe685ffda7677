// See local_database.h.
#include "cli/sql/local_database.h"

#include <sqlite3.h>

namespace sextant::cli {
namespace {

v1::SqlValue ValueOf(sqlite3_stmt* statement, int column) {
  v1::SqlValue value;
  const auto bytes = [&] {
    const void* data = sqlite3_column_blob(statement, column);
    const auto size = static_cast<size_t>(sqlite3_column_bytes(statement, column));
    return data == nullptr ? std::string() : std::string(static_cast<const char*>(data), size);
  };
  switch (sqlite3_column_type(statement, column)) {
    case SQLITE_INTEGER:
      value.set_integer(sqlite3_column_int64(statement, column));
      break;
    case SQLITE_FLOAT:
      value.set_real(sqlite3_column_double(statement, column));
      break;
    case SQLITE_TEXT:
      value.set_text(bytes());
      break;
    case SQLITE_BLOB:
      value.set_blob(bytes());
      break;
    default:
      value.set_null(true);
  }
  return value;
}

}  // namespace

absl::StatusOr<LocalDatabase> LocalDatabase::Open(const std::string& path, Access access) {
  const int flags =
      access == Access::kRead ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
  // Nobody else uses a new file, and on NFS SQLite's lock would conflict with that of AtomicFile.
  const char* const vfs = access == Access::kCreate ? "unix-none" : nullptr;
  LocalDatabase database;
  const int code = sql::OpenSqlite(path, flags, &database.database_, vfs);
  if (code == SQLITE_OK) return database;
  return absl::NotFoundError(path + ": " + sqlite3_errstr(code));
}

absl::Status LocalDatabase::Query(const std::string& sql,
                                  const std::vector<std::string>& text_parameters,
                                  const std::function<void(const v1::Row&)>& on_row) {
  sql::SqliteQuery query(database_.get(), sql,
                         sql::Row(text_parameters.begin(), text_parameters.end()));
  sqlite3_stmt* const statement = query.statement();
  while (query.Next()) {
    v1::Row row;
    for (int i = 0; i < sqlite3_column_count(statement); ++i) {
      *row.add_values() = ValueOf(statement, i);
    }
    on_row(row);
  }
  if (query.code() == SQLITE_OK) return absl::OkStatus();
  return absl::InvalidArgumentError(sqlite3_errmsg(database_.get()));
}

absl::Status LocalDatabase::Run(const std::string& sql) {
  return Query(sql, {}, [](const v1::Row&) {});
}

}  // namespace sextant::cli
