// See catalog.h.
#include "frontend/dialect/catalog.h"

#include <span>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/printer.h"

namespace sextant::mysql {
namespace {

struct CatalogView {
  std::string_view name, sql;
};

constexpr CatalogView kViews[] = {
    {"SCHEMATA",
     "SELECT 'def' AS CATALOG_NAME, 'main' AS SCHEMA_NAME, 'utf8mb4' AS "
     "DEFAULT_CHARACTER_SET_NAME, 'utf8mb4_bin' AS DEFAULT_COLLATION_NAME, NULL AS SQL_PATH"},
    {"TABLES",
     "SELECT 'def' AS TABLE_CATALOG, 'main' AS TABLE_SCHEMA, name AS TABLE_NAME, "
     "iif(type = 'view', 'VIEW', 'BASE TABLE') AS TABLE_TYPE, 'Sextant' AS ENGINE, 10 AS VERSION, "
     "NULL AS TABLE_ROWS, NULL AS DATA_LENGTH, NULL AS INDEX_LENGTH, NULL AS AUTO_INCREMENT, "
     "NULL AS CREATE_TIME, NULL AS UPDATE_TIME, 'utf8mb4_bin' AS TABLE_COLLATION, '' AS "
     "CREATE_OPTIONS, '' AS TABLE_COMMENT FROM main.sqlite_schema "
     "WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite~_%' ESCAPE '~'"},
    {"VIEWS",
     "SELECT 'def' AS TABLE_CATALOG, 'main' AS TABLE_SCHEMA, name AS TABLE_NAME, sql AS "
     "VIEW_DEFINITION, 'NONE' AS CHECK_OPTION, 'NO' AS IS_UPDATABLE FROM main.sqlite_schema "
     "WHERE type = 'view'"},
    {"COLUMNS",
     "SELECT 'def' AS TABLE_CATALOG, 'main' AS TABLE_SCHEMA, t.name AS TABLE_NAME, c.name AS "
     "COLUMN_NAME, c.cid + 1 AS ORDINAL_POSITION, iif(c.dflt_value LIKE '''%''', "
     "replace(substr(c.dflt_value, 2, length(c.dflt_value) - 2), '''''', ''''), c.dflt_value) AS "
     "COLUMN_DEFAULT, iif(c.\"notnull\" OR c.pk, 'NO', 'YES') AS IS_NULLABLE, "
     "lower(trim(substr(c.type, 1, instr(c.type || '(', '(') - 1))) AS DATA_TYPE, "
     "NULL AS CHARACTER_MAXIMUM_LENGTH, NULL AS CHARACTER_OCTET_LENGTH, NULL AS NUMERIC_PRECISION, "
     "NULL AS NUMERIC_SCALE, NULL AS DATETIME_PRECISION, 'utf8mb4' AS CHARACTER_SET_NAME, "
     "'utf8mb4_bin' AS COLLATION_NAME, lower(c.type) AS COLUMN_TYPE, CASE WHEN c.pk THEN 'PRI' "
     "WHEN EXISTS (SELECT 1 FROM pragma_index_list(t.name) i JOIN pragma_index_info(i.name) k "
     "WHERE i.\"unique\" AND k.name = c.name AND k.seqno = 0 AND (SELECT count(*) FROM "
     "pragma_index_info(i.name)) = 1) THEN 'UNI' WHEN EXISTS (SELECT 1 FROM "
     "pragma_index_list(t.name) i JOIN pragma_index_info(i.name) k WHERE k.name = c.name AND "
     "k.seqno = 0) THEN 'MUL' ELSE '' END AS COLUMN_KEY, iif(c.pk AND upper(c.type) = 'INTEGER' "
     "AND (SELECT max(pk) FROM pragma_table_xinfo(t.name)) = 1, 'auto_increment', '') AS EXTRA, "
     "'select,insert,update,references' AS PRIVILEGES, '' AS COLUMN_COMMENT, '' AS "
     "GENERATION_EXPRESSION FROM main.sqlite_schema t JOIN pragma_table_xinfo(t.name) c "
     "WHERE t.type IN ('table', 'view') AND t.name NOT LIKE 'sqlite~_%' ESCAPE '~' AND c.hidden <> "
     "1"},
    {"STATISTICS",
     "SELECT 'def' AS TABLE_CATALOG, 'main' AS TABLE_SCHEMA, t.name AS TABLE_NAME, NOT "
     "i.\"unique\" AS NON_UNIQUE, 'main' AS INDEX_SCHEMA, iif(i.origin = 'pk', 'PRIMARY', i.name) "
     "AS INDEX_NAME, k.seqno + 1 AS SEQ_IN_INDEX, k.name AS COLUMN_NAME, 'A' AS COLLATION, NULL AS "
     "CARDINALITY, NULL AS SUB_PART, NULL AS PACKED, '' AS NULLABLE, 'BTREE' AS INDEX_TYPE, '' AS "
     "COMMENT, '' AS INDEX_COMMENT FROM main.sqlite_schema t JOIN pragma_index_list(t.name) i JOIN "
     "pragma_index_info(i.name) k WHERE t.type = 'table' UNION ALL "
     "SELECT 'def', 'main', t.name, 0, 'main', 'PRIMARY', 1, c.name, 'A', NULL, NULL, NULL, '', "
     "'BTREE', '', '' FROM main.sqlite_schema t JOIN pragma_table_info(t.name) c WHERE t.type = "
     "'table' AND c.pk = 1 AND NOT EXISTS (SELECT 1 FROM pragma_index_list(t.name) i WHERE "
     "i.origin = 'pk')"},
    {"KEY_COLUMN_USAGE",
     "SELECT 'def' AS CONSTRAINT_CATALOG, 'main' AS CONSTRAINT_SCHEMA, 'PRIMARY' AS "
     "CONSTRAINT_NAME, 'def' AS TABLE_CATALOG, 'main' AS TABLE_SCHEMA, t.name AS TABLE_NAME, "
     "c.name AS COLUMN_NAME, c.pk AS ORDINAL_POSITION, NULL AS POSITION_IN_UNIQUE_CONSTRAINT, NULL "
     "AS REFERENCED_TABLE_SCHEMA, NULL AS REFERENCED_TABLE_NAME, NULL AS REFERENCED_COLUMN_NAME "
     "FROM main.sqlite_schema t JOIN pragma_table_info(t.name) c WHERE t.type = 'table' AND c.pk "
     "UNION ALL SELECT 'def', 'main', i.name, 'def', 'main', t.name, k.name, k.seqno + 1, NULL, "
     "NULL, NULL, NULL FROM main.sqlite_schema t JOIN pragma_index_list(t.name) i JOIN "
     "pragma_index_info(i.name) k WHERE t.type = 'table' AND i.\"unique\" AND i.origin <> 'pk' "
     "UNION ALL SELECT 'def', 'main', t.name || '_fk_' || f.id, 'def', 'main', t.name, f.\"from\", "
     "f.seq + 1, f.seq + 1, 'main', f.\"table\", f.\"to\" FROM main.sqlite_schema t JOIN "
     "pragma_foreign_key_list(t.name) f WHERE t.type = 'table'"},
};

struct ShowRule {
  std::string_view words;   // after SHOW
  std::string_view sql;     // "$T": the table that is named, as text
  std::string_view column;  // that LIKE is about
};
// SHOW FULL, EXTENDED, GLOBAL and SESSION are the same without.
constexpr ShowRule kShowRules[] = {
    {"DATABASES", "SELECT 'main' AS `Database`", "`Database`"},
    {"SCHEMAS", "SELECT 'main' AS `Database`", "`Database`"},
    {"FULL TABLES", "SELECT TABLE_NAME AS Tables_in_main, TABLE_TYPE AS Table_type FROM ($TABLES)",
     "Tables_in_main"},
    {"TABLES", "SELECT TABLE_NAME AS Tables_in_main FROM ($TABLES)", "Tables_in_main"},
    {"TABLE STATUS",
     "SELECT TABLE_NAME AS Name, ENGINE AS Engine, VERSION AS Version, TABLE_COLLATION AS "
     "Collation, TABLE_COMMENT AS Comment FROM ($TABLES)",
     "Name"},
    {"FULL COLUMNS",
     "SELECT COLUMN_NAME AS Field, COLUMN_TYPE AS Type, COLLATION_NAME AS Collation, IS_NULLABLE "
     "AS `Null`, COLUMN_KEY AS `Key`, COLUMN_DEFAULT AS `Default`, EXTRA AS Extra, PRIVILEGES AS "
     "Privileges, COLUMN_COMMENT AS Comment FROM ($COLUMNS) WHERE TABLE_NAME = $T COLLATE NOCASE",
     "Field"},
    {"COLUMNS",
     "SELECT COLUMN_NAME AS Field, COLUMN_TYPE AS Type, IS_NULLABLE AS `Null`, COLUMN_KEY AS "
     "`Key`, COLUMN_DEFAULT AS `Default`, EXTRA AS Extra FROM ($COLUMNS) WHERE TABLE_NAME = $T "
     "COLLATE NOCASE",
     "Field"},
    {"INDEX",
     "SELECT TABLE_NAME AS `Table`, NON_UNIQUE AS Non_unique, INDEX_NAME AS Key_name, SEQ_IN_INDEX "
     "AS Seq_in_index, COLUMN_NAME AS Column_name, COLLATION AS Collation, CARDINALITY AS "
     "Cardinality, SUB_PART AS Sub_part, PACKED AS Packed, NULLABLE AS `Null`, INDEX_TYPE AS "
     "Index_type, COMMENT AS Comment, INDEX_COMMENT AS Index_comment FROM ($STATISTICS) WHERE "
     "TABLE_NAME = $T COLLATE NOCASE",
     "Key_name"},
    {"CREATE TABLE",
     "SELECT name AS `Table`, sql AS `Create Table` FROM main.sqlite_schema WHERE type = 'table' "
     "AND name = $T COLLATE NOCASE",
     "`Table`"},
    {"CREATE VIEW",
     "SELECT name AS `View`, sql AS `Create View` FROM main.sqlite_schema WHERE type = 'view' "
     "AND name = $T COLLATE NOCASE",
     "`View`"},
    {"VARIABLES", "$VARIABLES", "Variable_name"},
    {"STATUS", "SELECT 'Ssl_cipher' AS Variable_name, '' AS Value", "Variable_name"},
    {"WARNINGS", "SELECT '' AS Level, 0 AS Code, '' AS Message LIMIT 0", "Level"},
    {"ERRORS", "SELECT '' AS Level, 0 AS Code, '' AS Message LIMIT 0", "Level"},
    {"ENGINES",
     "SELECT 'Sextant' AS Engine, 'DEFAULT' AS Support, 'SQLite on a replicated log' AS Comment, "
     "'YES' AS Transactions, 'NO' AS XA, 'YES' AS Savepoints",
     "Engine"},
    {"COLLATION",
     "SELECT 'utf8mb4_bin' AS Collation, 'utf8mb4' AS Charset, 46 AS Id, 'Yes' AS `Default`, 'Yes' "
     "AS Compiled, 1 AS Sortlen",
     "Collation"},
    {"CHARACTER SET",
     "SELECT 'utf8mb4' AS Charset, 'UTF-8' AS Description, 'utf8mb4_bin' AS `Default collation`, 4 "
     "AS Maxlen",
     "Charset"},
};
// Other names of the same.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"FIELDS", "COLUMNS"}, {"INDEXES", "INDEX"}, {"KEYS", "INDEX"}, {"CHARSET", "CHARACTER SET"}};

void ReplaceIn(std::string* sql, std::string_view what, std::string_view by) {
  const size_t at = sql->find(what);
  if (at != std::string::npos) sql->replace(at, what.size(), by);
}

// The last part of a name such as `main`.`table`; moves *at behind it.
absl::StatusOr<std::string> TakeName(const Tokens& tokens, size_t* at) {
  if (*at >= tokens.size() || !tokens[*at].IsName()) {
    return absl::InvalidArgumentError("the name of a table is missing");
  }
  std::string name(tokens[(*at)++].text);
  while (*at + 1 < tokens.size() && tokens[*at].IsSymbol(".")) {
    name = tokens[*at + 1].text;
    *at += 2;
  }
  return name;
}

std::string_view WithoutSynonym(const std::string& word) {
  for (const auto& [other, name] : kSynonyms) {
    if (word == other) return name;
  }
  return word;
}

const ShowRule* FindRule(const Tokens& tokens, size_t* at) {
  std::string words;
  for (size_t i = 1; i < tokens.size() && i <= 3; ++i) {
    const std::string word = Upper(tokens[i].text);
    if (word == "EXTENDED" || word == "GLOBAL" || word == "SESSION") continue;
    words += Text(words.empty() ? "" : " ", WithoutSynonym(word));
    for (const ShowRule& rule : kShowRules) {
      if (rule.words != words) continue;
      *at = i + 1;
      return &rule;
    }
  }
  return nullptr;
}

// LIKE 'pattern' or WHERE ..., over the rule's result.
absl::Status Filter(const Tokens& tokens, size_t at, std::string_view column, std::string* sql) {
  if (at == tokens.size()) return absl::OkStatus();
  if (tokens[at].Is("LIKE") && at + 2 == tokens.size() && tokens[at + 1].kind == Token::kText) {
    *sql = Text("SELECT * FROM (", *sql, ") WHERE ", column, " LIKE ",
                QuoteText(tokens[at + 1].text), " ESCAPE '\\'");
    return absl::OkStatus();
  }
  if (tokens[at].Is("WHERE")) {
    *sql = Text("SELECT * FROM (", *sql, ")");
    for (const Token& token : std::span(tokens).subspan(at)) {
      const bool is_bare = token.kind == Token::kWord || token.kind == Token::kNumber ||
                           token.kind == Token::kSymbol;
      *sql += Text(" ", is_bare                      ? std::string(token.text)
                        : token.kind == Token::kName ? QuoteName(token.text)
                                                     : QuoteText(token.text));
    }
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      Text("near \"", tokens[at].text, "\": SHOW takes LIKE 'pattern' or WHERE"));
}

}  // namespace

std::string_view CatalogSql(std::string_view name) {
  for (const CatalogView& view : kViews) {
    if (view.name == name) return view.sql;
  }
  return {};
}

absl::StatusOr<Shown> Show(const Tokens& tokens, const Session& session) {
  size_t at = 0;
  const ShowRule* const rule = FindRule(tokens, &at);
  if (rule == nullptr) {
    return absl::UnimplementedError(
        "this SHOW statement is not supported: the supported ones are SHOW DATABASES, TABLES, "
        "TABLE STATUS, COLUMNS, INDEX, CREATE TABLE, CREATE VIEW, VARIABLES, STATUS, WARNINGS, "
        "ENGINES, COLLATION, CHARACTER SET and PROCESSLIST");
  }
  Shown shown{.sql = std::string(rule->sql)};
  ReplaceIn(&shown.sql, "$VARIABLES", VariablesSql(session));
  for (const CatalogView& view : kViews) ReplaceIn(&shown.sql, Text("$", view.name), view.sql);
  const auto takes_from = [&] {
    const bool does = at < tokens.size() && (tokens[at].Is("FROM") || tokens[at].Is("IN"));
    if (does) ++at;
    return does;
  };
  if (rule->sql.find("$T ") != std::string_view::npos) {
    takes_from();
    ASSIGN_OR_RETURN(shown.table, TakeName(tokens, &at));
    ReplaceIn(&shown.sql, "$T ", QuoteText(shown.table) + " ");
  }
  if (takes_from()) {
    ASSIGN_OR_RETURN(const std::string database, TakeName(tokens, &at));
    if (Upper(database) != Upper(kDatabase)) {
      return absl::FailedPreconditionError(Text("Unknown database '", database, "'"));
    }
  }
  // A table may have no index, or no column like the pattern.
  if (at < tokens.size() || rule->words == "INDEX") shown.table.clear();
  RETURN_IF_ERROR(Filter(tokens, at, rule->column, &shown.sql));
  return shown;
}

absl::StatusOr<Shown> Describe(const Tokens& tokens, size_t at) {
  Tokens show = {{.text = "SHOW"}, {.text = "COLUMNS"}, {.text = "FROM"}};
  const size_t begin = at;
  ASSIGN_OR_RETURN(const std::string table, TakeName(tokens, &at));
  show.insert(show.end(), tokens.begin() + static_cast<std::ptrdiff_t>(begin),
              tokens.begin() + static_cast<std::ptrdiff_t>(at));
  if (at < tokens.size()) {  // of one column
    show.push_back({.text = "LIKE"});
    show.push_back({.kind = Token::kText, .text = tokens[at].text});
  }
  return Show(show, {});
}

}  // namespace sextant::mysql
