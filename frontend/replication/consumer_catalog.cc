// See consumer_catalog.h.
#include "frontend/replication/consumer_catalog.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/cursor.h"
#include "frontend/replication/replica_table.h"
#include "sql/changes/table_shape.h"
#include "sql/collation/names.h"
#include "sql/request/outline.h"
#include "sql/text/lexer.h"

namespace sextant::replication {
namespace {

constexpr std::string_view kCatalogPrefix = "information_schema.";

bool IsBinlogVariable(std::string_view name) {
  const std::string bare = mysql::Upper(name.substr(name.find_last_of("@.") + 1));
  return bare == "BINLOG_CHECKSUM" || bare == "BINLOG_FORMAT" || bare == "BINLOG_ROW_IMAGE" ||
         bare == "BINLOG_ROW_METADATA";
}

schema::Column ColumnOfEvents(const ReplicaColumn& told, const schema::Table& table) {
  const schema::Column* const declared = table.Find(told.name);
  schema::Column column = declared != nullptr ? *declared : schema::Column{.name = told.name};
  column.type = told.type;
  column.collation = told.folds_case ? sql::SqliteName(sql::Collation::kGeneral) : "";
  column.mysql_collation.clear();
  return column;
}

}  // namespace

bool NamesBinlogVariable(std::string_view statement) {
  // Spares all other statements a second pass of the lexer.
  constexpr size_t kMaxBytes = 4096;
  if (statement.size() > kMaxBytes || (statement.find("binlog_") == std::string_view::npos &&
                                       statement.find("BINLOG_") == std::string_view::npos)) {
    return false;
  }
  mysql::Cursor in(statement);
  const bool is_show = in.Is("SHOW"), is_set = in.Is("SET");
  return std::ranges::any_of(in.Rest(), [&](const mysql::Token& token) {
    const bool is_variable = token.kind == mysql::Token::kVariable
                                 ? token.text.starts_with("@@")
                                 : (is_show && token.kind == mysql::Token::kText) ||
                                       (is_set && token.kind == mysql::Token::kWord);
    return is_variable && IsBinlogVariable(token.text);
  });
}

// SHOW CREATE TABLE is not among them, because a dump is restored from it.
std::optional<std::string> ConsumerCatalogName(std::string_view virtual_table) {
  for (const char* name : {"COLUMNS", "STATISTICS", "KEY_COLUMN_USAGE", "TABLE_CONSTRAINTS"}) {
    if (virtual_table == Text(kCatalogPrefix, name)) return Text(kCatalogPrefix, "BINLOG_", name);
  }
  return std::nullopt;
}

void UseConsumerCatalog(sql::Statement* statement) {
  if (statement->sql.find(kCatalogPrefix) == std::string::npos ||
      sql::Classify(statement->sql).verb != sql::Verb::kSelect) {
    return;
  }
  std::string changed;
  sql::Lexer lexer(statement->sql);
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    const bool is_name = token.kind == sql::Token::kQuotedName;
    const auto name = is_name ? ConsumerCatalogName(token.Unquoted().text) : std::nullopt;
    changed += name.has_value() ? schema::Quoted(*name) : std::string(token.text);
  }
  if (changed == statement->sql) return;
  sql::ReplaceSql(statement, std::move(changed));
  if (!statement->mysql.has_value()) return;
  statement->mysql->source.clear();  // it names the usual tables
  statement->mysql->database.clear();
}

absl::StatusOr<schema::Table> AsInEvents(const schema::Object& object, schema::Table table) {
  if (object.type != "table" || object.is_temporary) return table;
  const absl::StatusOr<changes::Shape> shape = changes::ShapeOf(object.name, object.sql);
  if (absl::IsDataLoss(shape.status())) return table;  // a virtual table
  RETURN_IF_ERROR(shape.status());
  const absl::StatusOr<ReplicaTable> told = ReplicaTableOf(**shape);
  if (!told.ok()) return table;
  std::vector<schema::Column> columns;
  columns.reserve(told->columns.size());
  for (const ReplicaColumn& column : told->columns)
    columns.push_back(ColumnOfEvents(column, table));
  table.columns = std::move(columns);
  const auto is_left_out = [&](const schema::KeyPart& part) {
    return !part.column.empty() && table.Find(part.column) == nullptr;
  };
  std::erase_if(table.indexes, [&](const schema::Index& index) {
    return std::ranges::any_of(index.parts, is_left_out);
  });
  if ((*shape)->has_added_key) {
    table.indexes.push_back(
        {.name = "PRIMARY", .parts = {{.column = table.columns[0].name}}, .is_unique = true});
  }
  return table;
}

}  // namespace sextant::replication
