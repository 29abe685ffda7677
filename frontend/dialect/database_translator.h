// DatabaseTranslator: translates statements with the schema of one SQLite connection, and keeps the
// translations until that schema changes.
//
// Thread-safety: none, as of the connection.
#pragma once

#include <sqlite3.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "absl/status/statusor.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/translate.h"

namespace sextant::mysql {

class DatabaseTranslator : private Schema {
 public:
  // It must be destroyed before the connection is closed.
  explicit DatabaseTranslator(sqlite3* db) : db_(db) {}

  using Translation = std::shared_ptr<const TypedSql>;
  // Reads the database, to learn whether its schema has changed. If that fails, the result is null
  // and sqlite_code() says why. `has_temporary_tables`: whether it may have any.
  absl::StatusOr<Translation> Translate(const std::string& source, bool has_mysql_semantics,
                                        bool has_temporary_tables);
  int sqlite_code() const { return sqlite_code_; }

  // Whether the schema changed nothing in this translation when it was last looked at. A read may
  // then run as the frontend has translated it, without another look.
  bool IsUnchanged(const std::string& source, const std::string& sql,
                   bool has_mysql_semantics) const;
  // After each run. If SQLite compiled the statement for it, the schema may be new.
  void NoteRun(sqlite3_stmt* stmt);

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* stmt) const { sqlite3_finalize(stmt); }
  };
  using Statement = std::unique_ptr<sqlite3_stmt, Finalize>;

  const TableInfo* Find(std::string_view name) override;
  bool has_mysql_semantics() const override { return has_mysql_semantics_; }

  Statement Prepare(const std::string& sql);
  bool CheckSchema();
  std::optional<TableInfo> Load(std::string_view name);
  std::optional<TableInfo> DescribeView(std::string_view name);
  void Forget();

  sqlite3* const db_;
  Statement probe_;  // SQLite compiles it again when the schema has changed
  int sqlite_code_ = SQLITE_OK;
  bool has_mysql_semantics_ = false, has_temporary_tables_ = false;
  bool may_be_outdated_ = true;
  std::map<std::string, TableInfo> tables_;  // by name in upper case
  std::unordered_map<std::string, Translation> translations_;
  size_t bytes_ = 0;  // of the translations
};

}  // namespace sextant::mysql
