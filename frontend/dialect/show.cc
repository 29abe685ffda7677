// See show.h.
#include "frontend/dialect/show.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_replace.h"
#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "frontend/dialect/catalog.h"
#include "frontend/dialect/mysql_lists.h"
#include "frontend/dialect/name_list.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "sql/shard/own_tables.h"

namespace sextant::mysql {
namespace {

// SQLite's own catalog has these, so they also work if the node does not translate. A node that
// translates the statement again leaves out the shadow tables of virtual tables.
std::string FromTableNames(bool is_at_node) {
  std::string sql =
      " FROM main.sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite~_%' "
      "ESCAPE '~'";
  for (const std::string_view name : auth::kInternalTables) {
    sql += Text(" AND name <> ", QuoteText(name));
  }
  for (const std::string_view definition : shard::kOwnDefinitions) {
    sql += Text(" AND sql <> ", QuoteText(definition));
  }
  if (is_at_node) {
    sql +=
        " AND (NOT EXISTS (SELECT 1 FROM main.sqlite_schema WHERE type = 'table' AND rootpage = 0) "
        "OR "
        "name IN (SELECT TABLE_NAME FROM `information_schema.TABLES`))";
  }
  return sql + " ORDER BY name";
}

struct ShowRule {
  std::string_view words;  // after SHOW
  // As CatalogQuery takes it. "?" at its end: the name that follows. "#": FromTableNames().
  // Empty: there are no rows, and the columns are MySQL's.
  std::string_view sql;
  std::string_view column;    // that LIKE is about
  std::string_view variable;  // whose value is its parameter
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
     "TABLE_NAME `Table`, ifnull(DEFINITION, mysql_fail('mysql:1235 a dump of the contentless "
     "table ' || TABLE_NAME || ' is not supported: leave it out, or use .dump of `sextant sql`')) "
     "`Create Table` FROM $DEFINITIONS$ WHERE TABLE_NAME = ?"},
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
     "Statement, ACTION_TIMING Timing, NULL Created, '' sql_mode, 'root@%' Definer, 'utf8mb4' "
     "character_set_client, NULL collation_connection, NULL `Database Collation` FROM $TRIGGERS$",
     "`Table`"},
    {"VARIABLES", "key AS Variable_name, value AS Value FROM json_each(?)", "Variable_name",
     kAllVariables},
    {"STATUS",
     "'Ssl_cipher' Variable_name, NULL Value UNION ALL SELECT 'Threads_running', CAST(? AS TEXT)",
     "Variable_name", kRunningSessions},
    {"PRIVILEGES", "value Privilege, NULL Context, NULL Comment FROM json_each(?)", "",
     kAllPrivileges},
    {"OPEN TABLES", "'main' `Database`, name `Table`, NULL In_use, NULL Name_locked#", "`Table`"},
    {"ENGINES",
     "ENGINE Engine, SUPPORT Support, COMMENT Comment, TRANSACTIONS Transactions, XA, SAVEPOINTS "
     "Savepoints FROM (@ENGINES)",
     "Engine"},
    {"COLLATION",
     "COLLATION_NAME Collation, CHARACTER_SET_NAME Charset, ID Id, IS_DEFAULT `Default`, "
     "IS_COMPILED Compiled, SORTLEN Sortlen, PAD_ATTRIBUTE Pad_attribute FROM (@COLLATIONS)",
     "Collation"},
    {"CHARACTER SET",
     "CHARACTER_SET_NAME Charset, DESCRIPTION Description, DEFAULT_COLLATE_NAME `Default "
     "collation`, MAXLEN Maxlen FROM (@CHARACTER_SETS)",
     "Charset"},
    {"EVENTS", "", "Name"},
    {"FUNCTION STATUS", "", "Name"},
    {"PROCEDURE STATUS", "", "Name"},
    {"PLUGINS"},
    {"PROFILE"},
    {"PROFILES"},
    {"REPLICA STATUS"},
    {"SLAVE STATUS"},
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

const ShowRule* FindShowRule(std::string_view words) {
  return std::ranges::find(kShowRules, words, &ShowRule::words);
}

const ShowRule* TakeShowRule(Cursor& cursor) {
  cursor.AcceptAny({"EXTENDED", "GLOBAL", "SESSION", "LOCAL", "STORAGE"});
  for (const auto& [other, words] : kShowSynonyms) {
    if (cursor.Accept(other)) return FindShowRule(words);
  }
  for (const ShowRule& rule : kShowRules) {
    if (cursor.Accept(rule.words)) return &rule;
  }
  for (const ListedTable& form : kListedShowForms) {
    if (cursor.Is(form.name))
      cursor.Refuse(Text("SHOW ", form.name), "see the MySQL reference for those that exist");
  }
  cursor.Refuse("this SHOW statement", "see the MySQL reference for those that exist");
  return kShowRules;
}

std::string ShowSql(Cursor& cursor, const ShowRule& rule, bool is_at_node) {
  if (!rule.sql.empty())
    return absl::StrReplaceAll(CatalogQuery(cursor, rule.sql), {{"#", FromTableNames(is_at_node)}});
  std::string list;
  const auto* const form = std::ranges::find(kListedShowForms, rule.words, &ListedTable::name);
  for (const std::string_view column : NamesOf(form->columns))
    list += Text(list.empty() ? "" : ", ", "NULL ", QuoteName(column));
  return Text("SELECT ", list, " LIMIT 0");
}

// LIKE or WHERE, around the query.
void TakeFilter(Cursor& cursor, const ShowRule& rule, bool is_show, std::string* sql) {
  if (cursor.Accept("WHERE")) {
    const Expr condition = ParseExpression(cursor);
    if (cursor.ok())
      *sql = Text("SELECT * FROM (", *sql, ") WHERE ", ExpressionSql(cursor, condition));
    return;
  }
  if (is_show) cursor.Expect("LIKE");
  *sql = Text("SELECT * FROM (", *sql, ") WHERE ", WithDatabase(rule.column, cursor.database()),
              " LIKE ", QuoteText(cursor.ExpectName()), " ESCAPE '\\'");
}

}  // namespace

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
  sql = ShowSql(cursor, *rule, /*is_at_node=*/schema != nullptr);
  if (!rule->variable.empty())
    plan.sql.hidden.push_back({.fact = Fact::kVariable, .value = std::string(rule->variable)});
  if (rule->sql.ends_with('?')) sql.replace(sql.size() - 1, 1, QuoteText(plan.table));
  cursor.Accept("IF NOT EXISTS");
  if (rule->words == "CREATE DATABASE" || !cursor.AcceptAny({"FROM", "IN"}).empty())
    cursor.ExpectOwnDatabase();
  // A table may have no index, or no column like the pattern.
  if (!cursor.AtEnd() || rule->words == "INDEX") plan.table.clear();
  if (!cursor.AtEnd() && !rule->column.empty()) TakeFilter(cursor, *rule, is_show, &sql);
  if (rule->sql.ends_with('#') && cursor.parameters() == 0 && cursor.AtEnd())
    plan.source = cursor.WholeSource();
  return plan;
}

}  // namespace sextant::mysql
