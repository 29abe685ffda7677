// See catalog.h.
#include "frontend/dialect/catalog.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "frontend/dialect/mysql_lists.h"
#include "frontend/dialect/name_list.h"
#include "frontend/dialect/printer.h"
#include "sql/schema/sql_reader.h"

namespace sextant::mysql {
namespace {

// As CatalogQuery takes them.
constexpr std::pair<std::string_view, std::string_view> kCatalog[] = {
    {"SCHEMATA",
     "'def' CATALOG_NAME, 'main' SCHEMA_NAME, 'utf8mb4' DEFAULT_CHARACTER_SET_NAME, "
     "mysql_default_collation() DEFAULT_COLLATION_NAME, NULL SQL_PATH, 'NO' DEFAULT_ENCRYPTION"},
    {"TABLES",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE, ENGINE, 10 VERSION, "
     "'Dynamic' ROW_FORMAT, NULL TABLE_ROWS, NULL AVG_ROW_LENGTH, NULL DATA_LENGTH, "
     "NULL MAX_DATA_LENGTH, NULL INDEX_LENGTH, NULL DATA_FREE, AUTO_INCREMENT, NULL CREATE_TIME, "
     "NULL UPDATE_TIME, NULL CHECK_TIME, TABLE_COLLATION, NULL CHECKSUM, '' CREATE_OPTIONS, "
     "TABLE_COMMENT FROM $TABLES$"},
    {"VIEWS",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION, 'NONE' CHECK_OPTION, "
     "'NO' IS_UPDATABLE, 'root@%' DEFINER, 'INVOKER' SECURITY_TYPE, 'utf8mb4' "
     "CHARACTER_SET_CLIENT, 'utf8mb4_general_ci' COLLATION_CONNECTION FROM $DEFINITIONS$ "
     "WHERE VIEW_DEFINITION NOTNULL"},
    {"COLUMNS",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, ORDINAL_POSITION, "
     "COLUMN_DEFAULT, IS_NULLABLE, DATA_TYPE, CHARACTER_MAXIMUM_LENGTH, CHARACTER_OCTET_LENGTH, "
     "NUMERIC_PRECISION, NUMERIC_SCALE, DATETIME_PRECISION, CHARACTER_SET_NAME, COLLATION_NAME, "
     "COLUMN_TYPE, COLUMN_KEY, EXTRA, 'select,insert,update,references' PRIVILEGES, "
     "COLUMN_COMMENT, GENERATION_EXPRESSION, NULL SRS_ID FROM $COLUMNS$"},
    {"STATISTICS",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME, NON_UNIQUE, 'main' INDEX_SCHEMA, "
     "INDEX_NAME, SEQ_IN_INDEX, COLUMN_NAME, COLLATION, NULL CARDINALITY, SUB_PART, NULL PACKED, "
     "NULLABLE, 'BTREE' INDEX_TYPE, '' COMMENT, INDEX_COMMENT, 'YES' IS_VISIBLE, EXPRESSION "
     "FROM $STATISTICS$"},
    {"KEY_COLUMN_USAGE",
     "'def' CONSTRAINT_CATALOG, 'main' CONSTRAINT_SCHEMA, CONSTRAINT_NAME, 'def' TABLE_CATALOG, "
     "'main' TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, ORDINAL_POSITION, "
     "POSITION_IN_UNIQUE_CONSTRAINT, "
     "iif(REFERENCED_TABLE_SCHEMA NOTNULL, 'main', NULL) REFERENCED_TABLE_SCHEMA, "
     "REFERENCED_TABLE_NAME, "
     "REFERENCED_COLUMN_NAME FROM $KEY_COLUMN_USAGE$"},
    {"TABLE_CONSTRAINTS",
     "'def' CONSTRAINT_CATALOG, 'main' CONSTRAINT_SCHEMA, CONSTRAINT_NAME, 'main' TABLE_SCHEMA, "
     "TABLE_NAME, CONSTRAINT_TYPE, 'YES' ENFORCED FROM $TABLE_CONSTRAINTS$"},
    {"REFERENTIAL_CONSTRAINTS",
     "'def' CONSTRAINT_CATALOG, 'main' CONSTRAINT_SCHEMA, CONSTRAINT_NAME, 'def' "
     "UNIQUE_CONSTRAINT_CATALOG, 'main' UNIQUE_CONSTRAINT_SCHEMA, UNIQUE_CONSTRAINT_NAME, 'NONE' "
     "MATCH_OPTION, UPDATE_RULE, DELETE_RULE, TABLE_NAME, REFERENCED_TABLE_NAME "
     "FROM $REFERENTIAL_CONSTRAINTS$"},
    {"CHECK_CONSTRAINTS",
     "'def' CONSTRAINT_CATALOG, 'main' CONSTRAINT_SCHEMA, CONSTRAINT_NAME, CHECK_CLAUSE "
     "FROM $CHECK_CONSTRAINTS$"},
    {"TRIGGERS",
     "'def' TRIGGER_CATALOG, 'main' TRIGGER_SCHEMA, TRIGGER_NAME, EVENT_MANIPULATION, 'def' "
     "EVENT_OBJECT_CATALOG, 'main' EVENT_OBJECT_SCHEMA, TABLE_NAME EVENT_OBJECT_TABLE, "
     "ACTION_STATEMENT, 'ROW' ACTION_ORIENTATION, ACTION_TIMING, 'OLD' "
     "ACTION_REFERENCE_OLD_ROW, 'NEW' ACTION_REFERENCE_NEW_ROW, '' SQL_MODE, 'root@%' DEFINER "
     "FROM $TRIGGERS$"},
    {"COLLATIONS",
     "column1 COLLATION_NAME, substr(column1, 1, 7) CHARACTER_SET_NAME, column2 ID, "
     "iif(column1 = mysql_default_collation() OR column2 = 33, 'Yes', '') IS_DEFAULT, 'Yes' "
     "IS_COMPILED, 1 SORTLEN, iif(column2 IN (255, 1024) OR column1 GLOB '*_bin', 'NO PAD', 'PAD "
     "SPACE') "
     "PAD_ATTRIBUTE FROM (VALUES ('utf8mb4_bin', 46), ('utf8mb4_general_ci', 45), "
     "('utf8mb4_unicode_ci', 224), ('utf8mb4_unicode_520_ci', 246), ('utf8mb4_0900_ai_ci', 255), "
     "('utf8mb3_general_ci', 33), ('utf8mb3_bin', 83), ('utf8mb3_unicode_ci', 192), "
     "('utf8mb3_unicode_520_ci', 214), ('utf8mb4_0900_bin', 309), ('utf8mb4_nocase_ci', 1024))"},
    {"COLLATION_CHARACTER_SET_APPLICABILITY",
     "COLLATION_NAME, CHARACTER_SET_NAME FROM (@COLLATIONS)"},
    {"CHARACTER_SETS",
     "CHARACTER_SET_NAME, COLLATION_NAME DEFAULT_COLLATE_NAME, 'UTF-8' DESCRIPTION, 4 MAXLEN "
     "FROM (@COLLATIONS) WHERE IS_DEFAULT = 'Yes'"},
    {"ENGINES",
     "'InnoDB' COLLATE NOCASE ENGINE, 'DEFAULT' COLLATE NOCASE SUPPORT, 'Sextant: SQLite on a "
     "replicated log' COMMENT, 'YES' "
     "TRANSACTIONS, 'NO' XA, 'YES' SAVEPOINTS"},
    // A table without partitions has one row.
    {"PARTITIONS",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME FROM $TABLES$ WHERE TABLE_TYPE <> "
     "'VIEW'"},
    {"SCHEMATA_EXTENSIONS", "'def' CATALOG_NAME, 'main' SCHEMA_NAME, '' OPTIONS"},
    {"TABLES_EXTENSIONS", "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME FROM $TABLES$"},
    {"COLUMNS_EXTENSIONS",
     "'def' TABLE_CATALOG, 'main' TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME FROM $COLUMNS$"},
    {"TABLE_CONSTRAINTS_EXTENSIONS",
     "'def' CONSTRAINT_CATALOG, 'main' CONSTRAINT_SCHEMA, CONSTRAINT_NAME, TABLE_NAME FROM "
     "$TABLE_CONSTRAINTS$"},
    {"USER_PRIVILEGES",
     "printf('%Q@%Q', replace(?, '@%', ''), '%') GRANTEE, 'def' TABLE_CATALOG, value "
     "PRIVILEGE_TYPE, "
     "'NO' IS_GRANTABLE FROM json_each(?)"},
};

// MySQL has rows in these, which are not known here. All other tables of its list are empty.
constexpr std::pair<std::string_view, std::string_view> kRefusedCatalog[] = {
    {"INNODB_TRX", "use SHOW PROCESSLIST"},
    {"KEYWORDS", "put names in backticks"},
    {"PROCESSLIST", "use SHOW PROCESSLIST"},
    {"VIEW_TABLE_USAGE", "read information_schema.VIEWS"}};

// With MySQL's columns in MySQL's order. Those that `known` lacks are NULL.
std::string Completed(const std::string& known, const TypedColumns& columns) {
  std::string list;
  bool is_complete = true;
  for (const TypedColumn& column : columns) {
    const bool is_known = schema::HasName(known, column.name);
    is_complete &= is_known;
    list += Text(list.empty() ? "" : ", ", is_known ? "" : "NULL ", QuoteName(column.name));
  }
  if (is_complete) return known;
  return Text("SELECT ", list, known.empty() ? " LIMIT 0" : " FROM (" + known + ")");
}

}  // namespace

TypedColumns CatalogColumns(std::string_view name) {
  const auto* const table = std::ranges::find(kListedCatalog, Upper(name), &ListedTable::name);
  if (table == std::end(kListedCatalog)) return {};
  TypedColumns columns;
  for (const std::string_view column : NamesOf(table->columns)) {
    columns.push_back({column.substr(0, column.find_first_of("#@")),
                       {column.ends_with('#')   ? ValueType::kInteger
                        : column.ends_with('@') ? ValueType::kDateTime
                                                : ValueType::kUnknown}});
  }
  return columns;
}

std::string CatalogSql(Cursor& cursor, std::string_view name) {
  const TypedColumns columns = CatalogColumns(name);
  if (columns.empty()) {
    cursor.Fail(
        schema::NumberedError(1109, Text("Unknown table '", name, "' in information_schema")));
  }
  for (const auto& [refused, advice] : kRefusedCatalog) {
    if (EqualsIgnoringCase(refused, name)) cursor.Refuse(Text("information_schema.", name), advice);
  }
  for (const auto& [known, sql] : kCatalog) {
    if (EqualsIgnoringCase(known, name)) return Completed(CatalogQuery(cursor, sql), columns);
  }
  return Completed("", columns);
}

// No name of a database needs escaping.
std::string WithDatabase(std::string_view text, std::string_view database) {
  return absl::StrReplaceAll(std::string(text),
                             {{"'main'", Text("'", database, "'")},
                              {"`main`", Text("`", database, "`")},
                              {"Tables_in_main", Text("`Tables_in_", database, "`")}});
}

std::string CatalogQuery(Cursor& cursor, std::string_view text) {
  std::string sql = Text("SELECT ", WithDatabase(text, cursor.database()));
  if (const size_t at = sql.find("(@"); at != std::string::npos) {
    const size_t size = sql.find(')', at) - at - 1;
    sql.replace(at + 1, size, CatalogSql(cursor, sql.substr(at + 2, size - 1)));
  }
  return absl::StrReplaceAll(sql, {{" $", " `information_schema."}, {"$", "`"}});
}

std::string_view PrivilegesOf(auth::Role role) {
  constexpr std::string_view kAll =
      "SELECT,SHOW DATABASES,SHOW VIEW,REPLICATION SLAVE,REPLICATION CLIENT,"
      "INSERT,UPDATE,DELETE,CREATE,DROP,REFERENCES,INDEX,ALTER,CREATE TEMPORARY TABLES,LOCK TABLES,"
      "CREATE VIEW,TRIGGER,PROCESS,SUPER";
  if (role == auth::Role::kAdmin) return kAll;
  return kAll.substr(0, kAll.find(role == auth::Role::kReader ? ",INSERT" : ",PROCESS"));
}

}  // namespace sextant::mysql
