// See table.h: reading definitions.
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/fills.h"
#include "sql/schema/table.h"
#include "sql/text/sqlite_message.h"

namespace sextant::schema {
namespace {

Expression ExpressionOf(std::string_view text) {
  SqlReader in(text);
  std::string mysql = in.TakeNote().value_or("");
  return {std::string(in.rest()), std::move(mysql)};
}

std::string ReadConflict(SqlReader& in) {
  return in.Accept("ON CONFLICT") ? Text("ON CONFLICT ", in.Take().text) : "";
}

std::string ReadDeferrable(SqlReader& in) {
  const char* const mark = in.Mark();
  if (in.AcceptAny({"DEFERRABLE", "NOT DEFERRABLE"}).empty()) return "";
  in.AcceptAny({"INITIALLY DEFERRED", "INITIALLY IMMEDIATE"});
  return std::string(in.Since(mark));
}

std::optional<std::string> ReadNow(SqlReader& in) {
  if (in.AcceptAny({"CURRENT_TIMESTAMP", "LOCALTIMESTAMP", "LOCALTIME"}).empty()) {
    if (!in.Is("NOW (")) return std::nullopt;
    in.Take();
  }
  int64_t digits = 0;
  if (!in.Accept("( )") && in.Accept("(")) {
    digits = in.Number();
    in.Expect(")");
  }
  if (digits > 6) in.Fail(NumberedError(1426, "Too-big precision for 'now'. Maximum is 6"));
  return NowSql(std::min<int64_t>(digits, 6));
}

void ReadReferences(SqlReader& in, ForeignKey key, Table* table) {
  key.is_new = true;
  key.parent = in.TableName();
  if (in.Is("(")) key.parent_columns = in.Names();
  for (;;) {
    const std::string_view event = in.AcceptAny({"ON DELETE", "ON UPDATE", "ON INSERT", "MATCH"});
    if (event.empty()) break;
    const std::string_view action = in.AcceptAny({"CASCADE", "RESTRICT", "SET NULL", "SET DEFAULT",
                                                  "NO ACTION", "FULL", "SIMPLE", "PARTIAL"});
    if (action.empty()) in.FailExpected("CASCADE, RESTRICT, SET NULL or NO ACTION");
    if (event == "ON DELETE") key.on_delete = action;
    if (event == "ON UPDATE") key.on_update = action;
  }
  key.deferrable = ReadDeferrable(in);
  table->foreign_keys.push_back(std::move(key));
}

void ReadCheck(SqlReader& in, std::string name, Table* table) {
  Expression condition = ExpressionOf(in.Parenthesized());
  in.Accept("ENFORCED");
  if (in.Is("NOT ENFORCED")) in.Fail(Unsupported("NOT ENFORCED", "leave the check out"));
  // That of a type is written anew from the type.
  if (!sql::IsCheckOfType(name)) table->checks.push_back({std::move(name), std::move(condition)});
}

// Earlier releases stored NOCASE for every _ci collation, and noted the name that was asked for.
// Such a table keeps NOCASE, also for columns that are added to it.
void NameCollationsInForce(Table* table) {
  const std::string_view no_case = sql::MysqlName(sql::Collation::kNoCase);
  bool is_earlier = false;
  for (Column& column : table->columns) {
    if (!column.type.is_text() || !IsSameName(column.collation, "NOCASE")) continue;
    is_earlier |= std::exchange(column.mysql_collation, no_case) != no_case;
  }
  std::string& collation = table->collation;
  if (is_earlier && (collation.empty() || collation.ends_with("_ci"))) collation = no_case;
  if (collation.empty() || sql::NearestMysqlName(collation) == collation) return;
  collation = collation.ends_with("_ci") ? no_case : sql::MysqlName(sql::Collation::kBinary);
}

void ReadCollation(SqlReader& in, Column* column) {
  std::string name = in.Name();
  if (name.find('_') == std::string::npos || sql::IsUnicode(sql::CollationOfSqlite(name))) {
    column->collation = std::move(name);
  } else {
    column->mysql_collation = sql::NormalMysqlName(name);
  }
}

bool ReadMysqlAttribute(SqlReader& in, Column* column) {
  if (in.Accept("AUTO_INCREMENT")) {
    column->is_counter = true;
  } else if (in.Accept("COMMENT")) {
    column->comment = in.Name();
  } else if (in.Accept("ON UPDATE")) {
    column->on_update_sql = ReadNow(in).value_or("");
    if (column->on_update_sql.empty()) in.FailExpected("CURRENT_TIMESTAMP");
  } else if (in.Accept("BINARY")) {
    column->mysql_collation = "utf8mb4_bin";
  } else if (!in.AcceptAny({"CHARACTER SET", "CHARSET"}).empty()) {
    if (IsSameName(in.Name(), "binary")) column->mysql_collation = "utf8mb4_bin";
  } else if (in.Is("INVISIBLE")) {
    in.Fail(Unsupported("an INVISIBLE column", "leave the word out"));
  } else {
    return in.Accept("VISIBLE");
  }
  return true;
}

// A user's comment may begin as a note does. It is one only if all of it reads as one.
void ApplyNote(std::string_view note, Column* column) {
  SqlReader in(note);
  Column noted = *column;
  noted.type = ReadColumnType(in, /*is_stored=*/false);
  if (in.Accept("COLLATE")) ReadCollation(in, &noted);
  while (ReadMysqlAttribute(in, &noted)) {
  }
  const bool is_type = noted.type.family != Family::kOther || column->type.family == Family::kOther;
  if (in.status().ok() && in.AtEnd() && is_type) *column = std::move(noted);
}

bool ReadAttribute(SqlReader& in, Column* column, Table* table) {
  const bool is_named = in.Accept("CONSTRAINT");
  std::string name = is_named && !in.Is("CHECK") ? in.Name() : "";
  Index key{.parts = {{.column = column->name}}, .is_unique = true, .is_in_table = true};
  if (!in.AcceptAny({"PRIMARY KEY", "KEY"}).empty()) {
    key.name = "PRIMARY";
    key.parts[0].is_descending = in.AcceptAny({"ASC", "DESC"}) == "DESC";
    key.tail = ReadConflict(in);
    column->is_counter |= in.Accept("AUTOINCREMENT");
    table->indexes.push_back(std::move(key));
  } else if (!in.AcceptAny({"UNIQUE KEY", "UNIQUE"}).empty()) {
    key.name = std::move(name);
    key.tail = ReadConflict(in);
    table->indexes.push_back(std::move(key));
  } else if (in.Accept("NOT NULL")) {
    column->is_not_null = true;
    column->not_null_conflict = ReadConflict(in);
  } else if (in.Accept("NULL")) {
    ReadConflict(in);
  } else if (in.Accept("DEFAULT")) {
    ReadDefaultClause(in, column);
  } else if (in.Accept("COLLATE")) {
    ReadCollation(in, column);
  } else if (in.Accept("CHECK")) {
    column->is_checked |= sql::IsCheckOfType(name) && !name.starts_with(sql::kEnumCheck);
    ReadCheck(in, std::move(name), table);
  } else if (in.Accept("REFERENCES")) {
    ReadReferences(in, {.name = std::move(name), .columns = {column->name}}, table);
  } else if (!in.AcceptAny({"GENERATED ALWAYS AS", "AS"}).empty()) {
    column->generated = ExpressionOf(in.Parenthesized());
    column->is_stored = !in.Accept("VIRTUAL") && !in.AcceptAny({"STORED", "PERSISTENT"}).empty();
  } else if (std::string deferrable = ReadDeferrable(in); !deferrable.empty()) {
    if (!table->foreign_keys.empty()) table->foreign_keys.back().deferrable = std::move(deferrable);
  } else {
    return ReadMysqlAttribute(in, column) || is_named;
  }
  return true;
}

bool EndsPart(const sql::Token& token) {
  return token.kind == sql::Token::kEnd ||
         token.IsAnyOf({",", ")", ";", "ASC", "DESC", "COLLATE", "AUTOINCREMENT"});
}

// `name`, name(10), or substr(`name`, 1, 10) as a unique prefix is stored.
bool ReadColumnPart(SqlReader& in, KeyPart* part) {
  SqlReader ahead = in;
  const bool is_substr = ahead.Accept("SUBSTR (");
  std::string column = ahead.Name();
  int64_t prefix = 0;
  if (is_substr ? ahead.Accept(",") && ahead.Number() == 1 && ahead.Accept(",")
                : ahead.Accept("(")) {
    prefix = ahead.Number();
    ahead.Expect(")");
  } else if (const std::optional<std::string> note = ahead.TakeNote()) {
    prefix = SqlReader(*note).Number();
  }
  if (!ahead.status().ok() || !EndsPart(ahead.Peek()) || (is_substr && prefix == 0)) return false;
  in = ahead;
  *part = {.column = std::move(column), .prefix = prefix};
  return true;
}

KeyPart ReadPart(SqlReader& in) {
  KeyPart part;
  if (!ReadColumnPart(in, &part)) {
    const char* const mark = in.Mark();
    const bool is_enclosed = in.Is("(");
    std::string_view inner;
    int pieces = 0;
    for (; !EndsPart(in.Peek()); ++pieces) inner = in.Is("(") ? in.Parenthesized() : in.Take().text;
    if (pieces == 0) in.FailExpected("a column");
    part.expression = ExpressionOf(is_enclosed && pieces == 1 ? inner : in.Since(mark));
  }
  if (in.Accept("COLLATE")) part.collation = in.Name();
  part.is_descending = in.AcceptAny({"ASC", "DESC"}) == "DESC";
  return part;
}

void ReadKeyOptions(SqlReader& in, Index* index, AskedWay* way = nullptr) {
  for (;;) {
    if (ReadAskedWay(in, way)) continue;
    if (in.Accept("COMMENT")) {
      index->comment = in.Name();
    } else if (in.Accept("IMPLICIT")) {
      index->is_implicit = true;
    } else if (!in.AcceptAny({"USING", "KEY_BLOCK_SIZE"}).empty()) {
      in.Accept("=");
      in.Take();
    } else if (in.AcceptAny({"VISIBLE", "INVISIBLE"}).empty()) {
      return;
    }
  }
}

// KEY and INDEX may also be the names of columns, as in `key VARCHAR(20)`.
bool IsAtIndex(const SqlReader& in) {
  if (in.Peek(1).IsAnyOf({"(", "USING", "KEY", "INDEX", "IF"}) || in.Peek(2).Is("USING"))
    return true;
  return in.Peek(2).Is("(") && in.Peek(3).kind != sql::Token::kNumber &&
         in.Peek(3).kind != sql::Token::kString && !in.Peek(1).IsAnyOf({"CHECK", "DEFAULT", "AS"});
}

}  // namespace

bool ReadAskedWay(SqlReader& in, AskedWay* way) {
  const std::string_view clause = in.AcceptAny({"ALGORITHM", "LOCK"});
  if (clause.empty()) return false;
  in.Accept("=");
  const std::string value = Lower(Unquoted(in.Take()));
  if (way != nullptr) (clause == "LOCK" ? way->lock : way->algorithm) = value;
  return true;
}

Expression ReadDefault(SqlReader& in) {
  std::string mysql = in.TakeNote().value_or("");
  if (std::optional<std::string> now = ReadNow(in)) return {*std::move(now), std::move(mysql)};
  if (in.Is("(")) {
    const Expression inner = ExpressionOf(in.Parenthesized());
    return {Text("(", inner.sql, ")"), mysql.empty() ? inner.mysql : mysql};
  }
  const std::string_view sign = in.AcceptAny({"-", "+"});
  if (in.AtEnd() || in.Peek().kind == sql::Token::kSymbol) in.FailExpected("a default value");
  return {.sql = Text(sign, in.Take().text)};
}

Column ReadColumn(SqlReader& in, Table* table, bool is_stored) {
  const char* const begin = in.Mark();
  Column column{.name = in.Name(), .is_new = !is_stored};
  const std::optional<std::string> note = in.TakeNote();
  const char* const type = in.Mark();
  if (!is_stored && in.Accept("SERIAL")) {
    column.type = ParseColumnType("bigint unsigned");
    column.is_counter = column.is_not_null = true;
    table->indexes.push_back(
        {.parts = {{.column = column.name}}, .is_unique = true, .is_in_table = true});
  } else {
    column.type = ReadColumnType(in, is_stored);
  }
  column.declared = in.Since(type);
  while (ReadAttribute(in, &column, table)) {
    if (!is_stored) in.Fail(table->CheckSize());
  }
  column.source = in.Since(begin);
  if (note.has_value()) ApplyNote(*note, &column);
  return column;
}

void ReadKey(SqlReader& in, Index* index, AskedWay* way) {
  ReadKeyOptions(in, index, way);
  in.Expect("(");
  do {
    index->parts.push_back(ReadPart(in));
  } while (in.Accept(","));
  if (!in.Is("AUTOINCREMENT")) in.Expect(")");
  ReadKeyOptions(in, index, way);
  index->tail = ReadConflict(in);
  if (!in.Is("WHERE")) return;
  const char* const where = in.Mark();
  while (!in.AtEnd()) in.Take();
  index->tail = in.Since(where);
}

bool ReadConstraint(SqlReader& in, Table* table, bool is_stored) {
  const auto is_at_kind = [&] {
    return in.Peek().IsAnyOf({"PRIMARY", "UNIQUE", "FOREIGN", "CHECK"});
  };
  const bool is_named = in.Accept("CONSTRAINT");
  std::string name = is_named && !is_at_kind() ? in.Name() : "";
  const bool is_index = !is_stored && IsAtIndex(in);
  if (is_index && in.Peek().IsAnyOf({"FULLTEXT", "SPATIAL"})) {
    in.Fail(in.Is("SPATIAL") ? Unsupported("a SPATIAL index", "use SQLite's R*Tree")
                             : Unsupported("a FULLTEXT index", "use SQLite's FTS5"));
  }
  if (!is_at_kind() && !(is_index && in.Peek().IsAnyOf({"KEY", "INDEX"}))) return is_named;
  if (in.Accept("CHECK")) {
    ReadCheck(in, std::move(name), table);
    ReadConflict(in);
    return true;
  }
  const std::string_view kind = in.AcceptAny(
      {"PRIMARY KEY", "FOREIGN KEY", "UNIQUE KEY", "UNIQUE INDEX", "UNIQUE", "KEY", "INDEX"});
  const std::string key_name = in.Is("(") || in.Is("USING") ? "" : in.Name();
  if (kind == "FOREIGN KEY") {
    ForeignKey key{.name = name.empty() ? key_name : name, .columns = in.Names()};
    in.Expect("REFERENCES");
    ReadReferences(in, std::move(key), table);
    return true;
  }
  Index index{.name = key_name.empty() ? name : key_name};
  if (IsSameName(index.name, "PRIMARY")) index.name.clear();
  if (kind == "PRIMARY KEY") index.name = "PRIMARY";
  index.is_unique = index.is_in_table = kind != "KEY" && kind != "INDEX";
  ReadKey(in, &index);
  if (in.Accept("AUTOINCREMENT )")) {
    const auto column = FindNamed(table->columns, index.parts[0].column);
    if (column != table->columns.end()) column->is_counter = true;
    index.tail = ReadConflict(in);
  }
  table->indexes.push_back(std::move(index));
  return true;
}

bool ReadTableOption(SqlReader& in, Table* table) {
  if (in.Is("PARTITION")) in.Fail(Unsupported("PARTITION BY", "leave it out"));
  const std::string_view flag = in.AcceptAny({"WITHOUT ROWID", "STRICT"});
  table->has_rowid &= flag != "WITHOUT ROWID";
  table->is_strict |= flag == "STRICT";
  if (!flag.empty()) return true;
  in.Accept("DEFAULT");
  const std::string_view option =
      in.AcceptAny({"AUTO_INCREMENT", "COLLATE", "COMMENT", "CHARACTER SET", "CHARSET", "ENGINE",
                    "ROW_FORMAT", "KEY_BLOCK_SIZE", "CHECKSUM", "PAGE_CHECKSUM", "PACK_KEYS",
                    "STATS_PERSISTENT", "STATS_AUTO_RECALC", "STATS_SAMPLE_PAGES", "MAX_ROWS",
                    "MIN_ROWS", "AVG_ROW_LENGTH", "DELAY_KEY_WRITE", "TRANSACTIONAL"});
  if (option.empty()) return ReadAskedWay(in, nullptr);
  in.Accept("=");
  if (option == "AUTO_INCREMENT") {
    table->next_id = in.Number();
  } else if (option == "COLLATE") {
    table->collation = sql::NormalMysqlName(in.Name());
  } else if (option == "COMMENT") {
    table->comment = in.Name();
  } else if (in.Take().Is("BINARY")) {
    table->collation = "utf8mb4_bin";
  }
  return true;
}

void ReadDefinitions(SqlReader& in, Table* table, bool is_stored) {
  in.Expect("(");
  const std::string note = in.TakeNote().value_or("");
  for (SqlReader noted(note); ReadTableOption(noted, table);) {
  }
  do {
    if (!ReadConstraint(in, table, is_stored)) {
      table->columns.push_back(ReadColumn(in, table, is_stored));
    }
    if (!is_stored) in.Fail(table->CheckSize());
    // SQLite needs no comma between two constraints.
  } while (in.Accept(",") ||
           in.Peek().IsAnyOf({"CONSTRAINT", "PRIMARY", "UNIQUE", "FOREIGN", "CHECK"}));
  in.Expect(")");
  while (ReadTableOption(in, table)) in.Accept(",");
}

absl::StatusOr<Table> ReadTable(std::string_view sql) {
  SqlReader in(sql);
  if (!in.Accept("CREATE TABLE"))
    return Unsupported("this change of a view or a virtual table", "create it anew");
  Table table{.name = in.Name()};
  ReadDefinitions(in, &table, /*is_stored=*/true);
  RETURN_IF_ERROR(in.status());
  for (ForeignKey& key : table.foreign_keys) key.is_new = false;
  NameCollationsInForce(&table);
  return table;
}

absl::StatusOr<Index> ReadIndex(std::string_view sql) {
  SqlReader in(sql);
  in.Expect("CREATE");
  Index index{.is_unique = in.Accept("UNIQUE")};
  in.Expect("INDEX");
  index.name = index.stored_name = in.Name();
  if (const std::string note = in.TakeNote().value_or(""); note.starts_with('`')) {
    SqlReader noted(note);
    index.name = noted.Name();
    ReadKeyOptions(noted, &index);
  }
  in.Expect("ON");
  in.Name();
  ReadKey(in, &index);
  RETURN_IF_ERROR(in.status());
  return index;
}

}  // namespace sextant::schema
