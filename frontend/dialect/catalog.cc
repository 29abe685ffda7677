// See catalog.h.
#include "frontend/dialect/catalog.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "sql/shard/own_tables.h"

namespace sextant::mysql {
namespace {

// "FROM $NAME" reads a virtual table of the compute node.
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
     "ACTION_STATEMENT, 'ROW' ACTION_ORIENTATION, ACTION_TIMING, NULL CREATED, '' SQL_MODE, "
     "'root@%' DEFINER FROM $TRIGGERS$"},
    {"COLLATIONS",
     "column1 COLLATION_NAME, substr(column1, 1, 7) CHARACTER_SET_NAME, column2 ID, "
     "iif(column1 = mysql_default_collation() OR column2 = 33, 'Yes', '') IS_DEFAULT, 'Yes' "
     "IS_COMPILED, 1 SORTLEN FROM (VALUES ('utf8mb4_bin', 46), ('utf8mb4_general_ci', 45), "
     "('utf8mb4_unicode_ci', 224), ('utf8mb4_unicode_520_ci', 246), ('utf8mb4_0900_ai_ci', 255), "
     "('utf8mb3_general_ci', 33), ('utf8mb3_bin', 83), ('utf8mb3_unicode_ci', 192))"},
    {"COLLATION_CHARACTER_SET_APPLICABILITY",
     "COLLATION_NAME, CHARACTER_SET_NAME FROM (@COLLATIONS)"},
    {"CHARACTER_SETS",
     "CHARACTER_SET_NAME, COLLATION_NAME DEFAULT_COLLATE_NAME, 'UTF-8' DESCRIPTION, 4 MAXLEN "
     "FROM (@COLLATIONS) WHERE IS_DEFAULT = 'Yes'"},
    {"ENGINES",
     "'InnoDB' ENGINE, 'DEFAULT' SUPPORT, 'Sextant: SQLite on a replicated log' COMMENT, 'YES' "
     "TRANSACTIONS, 'NO' XA, 'YES' SAVEPOINTS"},
    // Tools ask for what is not supported, and find none.
    {"ROUTINES",
     "'' SPECIFIC_NAME, '' ROUTINE_SCHEMA, '' ROUTINE_NAME, '' ROUTINE_TYPE, '' ROUTINE_DEFINITION "
     "LIMIT 0"},
    {"COLUMN_STATISTICS", "'' SCHEMA_NAME, '' TABLE_NAME, '' COLUMN_NAME, '' HISTOGRAM LIMIT 0"},
    {"EVENTS", "'' EVENT_SCHEMA, '' EVENT_NAME LIMIT 0"},
    {"PARTITIONS", "'' TABLE_SCHEMA, '' TABLE_NAME, '' PARTITION_NAME, '' TABLESPACE_NAME LIMIT 0"},
    {"FILES",
     "'' FILE_NAME, '' FILE_TYPE, '' TABLESPACE_NAME, '' LOGFILE_GROUP_NAME, '' ENGINE, 0 "
     "TOTAL_EXTENTS, 0 EXTENT_SIZE, 0 INITIAL_SIZE, '' EXTRA LIMIT 0"},
};

// SQLite's own catalog has these, so they also work with a compute node of an earlier release.
std::string FromTableNames() {
  std::string sql =
      " FROM main.sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite~_%' "
      "ESCAPE '~'";
  for (const std::string_view name : auth::kInternalTables) {
    sql += Text(" AND name <> ", QuoteText(name));
  }
  for (const std::string_view definition : shard::kOwnDefinitions) {
    sql += Text(" AND sql <> ", QuoteText(definition));
  }
  return sql + " ORDER BY name";
}
constexpr std::string_view kNoRoutine = "'' Db, '' Name, '' Type LIMIT 0";

struct ShowRule {
  std::string_view words;   // after SHOW
  std::string_view sql;     // after SELECT. "?": the name that follows. "(@NAME)": of kCatalog.
  std::string_view column;  // that LIKE is about
};
constexpr ShowRule kShowRules[] = {
    {"DATABASES", "'main' `Database`", "`Database`"},
    {"FULL TABLES", "name Tables_in_main, iif(type = 'view', 'VIEW', 'BASE TABLE') Table_type#",
     "Tables_in_main"},
    {"TABLES", "name Tables_in_main#", "Tables_in_main"},
    {"TABLE STATUS",
     "TABLE_NAME Name, ENGINE Engine, VERSION Version, ROW_FORMAT Row_format, TABLE_ROWS `Rows`, "
     "AVG_ROW_LENGTH Avg_row_length, DATA_LENGTH Data_length, MAX_DATA_LENGTH Max_data_length, "
     "INDEX_LENGTH Index_length, DATA_FREE Data_free, AUTO_INCREMENT Auto_increment, CREATE_TIME "
     "Create_time, UPDATE_TIME Update_time, CHECK_TIME Check_time, TABLE_COLLATION Collation, "
     "CHECKSUM Checksum, CREATE_OPTIONS Create_options, TABLE_COMMENT Comment FROM (@TABLES)",
     "Name"},
    {"FULL COLUMNS",
     "COLUMN_NAME Field, COLUMN_TYPE Type, COLLATION_NAME Collation, IS_NULLABLE `Null`, "
     "COLUMN_KEY `Key`, COLUMN_DEFAULT `Default`, EXTRA Extra, PRIVILEGES Privileges, "
     "COLUMN_COMMENT Comment FROM (@COLUMNS) WHERE TABLE_NAME = ?",
     "Field"},
    {"COLUMNS",
     "COLUMN_NAME Field, COLUMN_TYPE Type, IS_NULLABLE `Null`, COLUMN_KEY `Key`, COLUMN_DEFAULT "
     "`Default`, EXTRA Extra FROM $COLUMNS$ WHERE TABLE_NAME = ?",
     "Field"},
    {"INDEX",
     "TABLE_NAME `Table`, NON_UNIQUE Non_unique, INDEX_NAME Key_name, SEQ_IN_INDEX Seq_in_index, "
     "COLUMN_NAME Column_name, COLLATION Collation, CARDINALITY Cardinality, SUB_PART Sub_part, "
     "PACKED Packed, NULLABLE `Null`, INDEX_TYPE Index_type, COMMENT Comment, INDEX_COMMENT "
     "Index_comment, IS_VISIBLE Visible, EXPRESSION Expression FROM (@STATISTICS) WHERE TABLE_NAME "
     "= ?",
     "Key_name"},
    {"CREATE TABLE",
     "TABLE_NAME `Table`, DEFINITION `Create Table` FROM $DEFINITIONS$ WHERE TABLE_NAME = ?"},
    {"CREATE VIEW",
     "TABLE_NAME `View`, DEFINITION `Create View`, 'utf8mb4' character_set_client, "
     "'utf8mb4_general_ci' collation_connection FROM $DEFINITIONS$ WHERE VIEW_DEFINITION NOTNULL "
     "AND TABLE_NAME = ?"},
    {"CREATE TRIGGER",
     "TRIGGER_NAME `Trigger`, '' sql_mode, DEFINITION `SQL Original Statement`, 'utf8mb4' "
     "character_set_client, 'utf8mb4_general_ci' collation_connection, mysql_default_collation() "
     "`Database Collation`, NULL Created FROM $TRIGGERS$ WHERE TRIGGER_NAME = ?"},
    {"CREATE DATABASE",
     "'main' `Database`, 'CREATE DATABASE /*!32312 IF NOT EXISTS*/ `main` /*!40100 DEFAULT "
     "CHARACTER SET utf8mb4 COLLATE ' || mysql_default_collation() || ' */' `Create Database`"},
    {"TRIGGERS",
     "TRIGGER_NAME `Trigger`, EVENT_MANIPULATION Event, TABLE_NAME `Table`, ACTION_STATEMENT "
     "Statement, ACTION_TIMING Timing, NULL Created, '' sql_mode, 'root@%' Definer FROM $TRIGGERS$",
     "`Table`"},
    {"VARIABLES", "", "Variable_name"},
    {"STATUS", "'Ssl_cipher' Variable_name, '' Value", "Variable_name"},
    {"WARNINGS", "'' Level, 0 Code, '' Message LIMIT 0", "Level"},
    {"ERRORS", "'' Level, 0 Code, '' Message LIMIT 0", "Level"},
    {"ENGINES",
     "ENGINE Engine, SUPPORT Support, COMMENT Comment, TRANSACTIONS Transactions, XA, SAVEPOINTS "
     "Savepoints FROM (@ENGINES)",
     "Engine"},
    {"COLLATION",
     "COLLATION_NAME Collation, CHARACTER_SET_NAME Charset, ID Id, IS_DEFAULT `Default`, "
     "IS_COMPILED Compiled, SORTLEN Sortlen FROM (@COLLATIONS)",
     "Collation"},
    {"CHARACTER SET",
     "CHARACTER_SET_NAME Charset, DESCRIPTION Description, DEFAULT_COLLATE_NAME `Default "
     "collation`, MAXLEN Maxlen FROM (@CHARACTER_SETS)",
     "Charset"},
    {"EVENTS", kNoRoutine, "Name"},
    {"FUNCTION STATUS", kNoRoutine, "Name"},
    {"PROCEDURE STATUS", kNoRoutine, "Name"},
};
constexpr std::pair<std::string_view, std::string_view> kShowSynonyms[] = {
    {"SCHEMAS", "DATABASES"},
    {"FIELDS", "COLUMNS"},
    {"FULL FIELDS", "FULL COLUMNS"},
    {"INDEXES", "INDEX"},
    {"KEYS", "INDEX"},
    {"CHARSET", "CHARACTER SET"},
    {"CREATE SCHEMA", "CREATE DATABASE"},
    {"FULL TRIGGERS", "TRIGGERS"},
    {"PACKAGE STATUS", "FUNCTION STATUS"},
    {"PACKAGE BODY STATUS", "FUNCTION STATUS"}};

// The texts above are written for main. No name of a database needs escaping.
std::string WithDatabase(std::string_view text, std::string_view database) {
  return absl::StrReplaceAll(std::string(text),
                             {{"'main'", Text("'", database, "'")},
                              {"`main`", Text("`", database, "`")},
                              {"Tables_in_main", Text("`Tables_in_", database, "`")}});
}

// Only our own text passes through here, never a client's.
std::string Expand(std::string_view text, std::string_view database) {
  std::string sql = Text("SELECT ", WithDatabase(text, database));
  if (const size_t at = sql.find("(@"); at != std::string::npos) {
    const size_t size = sql.find(')', at) - at - 1;
    sql.replace(at + 1, size, CatalogSql(sql.substr(at + 2, size - 1), database));
  }
  return absl::StrReplaceAll(
      sql, {{" $", " `information_schema."}, {"$", "`"}, {"#", FromTableNames()}});
}

const ShowRule* FindShowRule(std::string_view words) {
  return std::ranges::find(kShowRules, words, &ShowRule::words);
}

const ShowRule* TakeShowRule(Cursor& cursor) {
  cursor.AcceptAny({"EXTENDED", "GLOBAL", "SESSION", "STORAGE"});
  for (const auto& [other, words] : kShowSynonyms) {
    if (cursor.Accept(other)) return FindShowRule(words);
  }
  for (const ShowRule& rule : kShowRules) {
    if (cursor.Accept(rule.words)) return &rule;
  }
  cursor.Refuse("this SHOW statement", "see the MySQL reference for those that exist");
  return kShowRules;
}

}  // namespace

std::string CatalogSql(std::string_view name, std::string_view database) {
  for (const auto& [known, sql] : kCatalog) {
    if (known == name) return Expand(sql, database);
  }
  return "";
}

Plan TranslateShow(Cursor& cursor, Schema* schema) {
  const size_t begin = cursor.offset();
  const bool is_show = cursor.Take().Is("SHOW");
  const ShowRule* rule = is_show ? TakeShowRule(cursor) : FindShowRule("COLUMNS");
  Plan plan;
  if (rule->sql.ends_with('?')) {
    cursor.AcceptAny({"FROM", "IN"});
    plan.table = cursor.ExpectTableName();
  }
  // Its columns depend on whether it is a view.
  if (rule->words == "CREATE TABLE") {
    plan.source = cursor.SourceFrom(begin);
    const TableInfo* const table = schema != nullptr ? schema->Find(plan.table) : nullptr;
    if (table != nullptr && table->is_view) rule = FindShowRule("CREATE VIEW");
  }
  std::string& sql = plan.sql.sql;
  sql = Expand(rule->sql, cursor.database());
  if (rule->words == "VARIABLES") {
    sql = "SELECT key AS Variable_name, value AS Value FROM json_each(?)";
    plan.sql.hidden.push_back({.fact = Fact::kVariable, .value = std::string(kAllVariables)});
  }
  if (rule->sql.ends_with('?')) sql.replace(sql.size() - 1, 1, QuoteText(plan.table));
  cursor.Accept("IF NOT EXISTS");
  if (rule->words == "CREATE DATABASE" || !cursor.AcceptAny({"FROM", "IN"}).empty())
    cursor.ExpectOwnDatabase();
  // A table may have no index, or no column like the pattern.
  if (!cursor.AtEnd() || rule->words == "INDEX") plan.table.clear();
  if (cursor.AtEnd() || rule->column.empty()) return plan;
  if (cursor.Accept("WHERE")) {
    const Expr condition = ParseExpression(cursor);
    if (cursor.ok())
      sql = Text("SELECT * FROM (", sql, ") WHERE ", ExpressionSql(cursor, condition));
    return plan;
  }
  if (is_show) cursor.Expect("LIKE");
  sql = Text("SELECT * FROM (", sql, ") WHERE ", WithDatabase(rule->column, cursor.database()),
             " LIKE ", QuoteText(cursor.ExpectName()), " ESCAPE '\\'");
  return plan;
}

}  // namespace sextant::mysql
