// SqliteQuery: one statement that Sextant itself runs on a SQLite connection.
//
// Thread-safety: none, as of the connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sql/request/value.h"

namespace sextant::sql {

struct SqliteDeleter {
  void operator()(sqlite3* db) const { sqlite3_close(db); }
  void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using SqliteDatabase = std::unique_ptr<sqlite3, SqliteDeleter>;
using SqliteStatement = std::unique_ptr<sqlite3_stmt, SqliteDeleter>;

// As sqlite3_open_v2. The connection has the Unicode collations.
int OpenSqlite(const std::string& path, int flags, SqliteDatabase* db, const char* vfs = nullptr);

class SqliteQuery {
 public:
  // Parameters that the statement does not have are ignored.
  SqliteQuery(sqlite3* db, const std::string& sql, const Row& parameters = {});

  // Moves to the next row. False: there is none, or the query has failed.
  bool Next();
  // Runs it to its end, and returns code(). `rows` may be null.
  int Finish(std::vector<Row>* rows = nullptr);
  // SQLITE_OK until it fails. The connection has the message.
  int code() const { return code_ == SQLITE_DONE ? SQLITE_OK : code_; }

  sqlite3_stmt* statement() const { return statement_.get(); }
  int64_t IntegerAt(int column) const { return sqlite3_column_int64(statement(), column); }
  // Up to its first zero byte. NULL is empty.
  std::string TextAt(int column) const;

 private:
  SqliteStatement statement_;
  int code_ = SQLITE_OK;
};

}  // namespace sextant::sql
