// DatabaseTranslator: translates statements with the schema of one SQLite connection, and keeps the
// translations until that schema changes.
//
// Thread-safety: none, as of the connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/dialect/constraint_errors.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/translate.h"
#include "frontend/dialect/translation_cache.h"
#include "sql/schema/database.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::mysql {

class DatabaseTranslator : private Schema {
 public:
  // It must be destroyed before the connection is closed.
  explicit DatabaseTranslator(sqlite3* db) : db_(db) {}

  // TableInfo::identity, by the table's name in lower case.
  using Identities = std::map<std::string, std::vector<std::string>>;
  // What the owner knows of the connection.
  struct State {
    bool has_mysql_semantics = false;
    bool may_have_temporary_tables = true;
    std::optional<uint32_t> schema_version;  // when the database was last read
    const Identities* identities = nullptr;  // it changes only with the schema
  };
  // Reads the database, to learn whether its schema has changed. If that fails, the result has no
  // SQL, and sqlite_code() says why.
  absl::StatusOr<Translation> Translate(const sql::MysqlMode& mode, const State& state);
  int sqlite_code() const { return sqlite_code_; }
  // How many statements all translators have translated, and not found.
  static uint64_t translations();

  // The same if it is known for this version of the schema. It does not read the database.
  Translation Find(const sql::MysqlMode& mode, const State& state) const;

  // Puts the error of the last translation's statement into MySQL's words, where it has them.
  void Explain(const TypedSql& typed, const KeyValues& key_values, sql::Error* error);

  // A table or view as it is now, until the next call. Null: there is none, or see sqlite_code().
  const TableInfo* FindCurrent(std::string_view name, const State& state);
  // Whether a translation has found another schema since the last call.
  bool TakeSchemaChange() { return std::exchange(has_schema_changed_, false); }
  bool has_shards() const override { return state_.identities != nullptr; }

 private:
  using Statement = sql::SqliteStatement;

  const TableInfo* Find(std::string_view name) override;
  bool has_mysql_semantics() const override { return state_.has_mysql_semantics; }
  absl::Status CheckNames(const std::string& query) override;

  Statement Prepare(const std::string& sql);
  bool CheckSchema(const State& state);
  size_t HashSchema();
  std::optional<TableInfo> Load(std::string_view name);
  std::optional<TableInfo> DescribeView(std::string_view name);
  void TypeExpressions(const schema::Object& view, TableInfo* info);
  void Forget();

  sqlite3* const db_;
  // SQLite compiles it again when the schema has changed, but also after a switch or new
  // statistics.
  Statement probe_;
  size_t schema_hash_ = 0;  // at that time
  int sqlite_code_ = SQLITE_OK;
  bool has_schema_changed_ = true;
  State state_;
  std::map<std::string, TableInfo> tables_;  // by name in upper case
  TranslationCache translations_{/*max_bytes=*/256 << 10, /*max_entry_bytes=*/64 << 10};
  int nested_views_ = 0;  // whose types are being found
};

}  // namespace sextant::mysql
