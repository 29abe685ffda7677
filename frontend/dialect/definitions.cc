// See definitions.h. Here only tokens and expressions are translated. The clauses are read by the
// compute node, which has the schema (sql/schema/change.h).
#include "frontend/dialect/definitions.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/functions.h"
#include "frontend/dialect/name_list.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/printer.h"
#include "frontend/dialect/trigger_clauses.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"
#include "sql/request/database_settings.h"
#include "sql/schema/mysql_form.h"
#include "sql/schema/shard_key_comment.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"

namespace sextant::mysql {
namespace {

constexpr std::string_view kNoRoutines = "keep the logic in your program, or in triggers";
// What only MySQL defines, and what to do instead.
constexpr std::pair<std::string_view, std::string_view> kRefusedObjects[] = {
    {"DATABASE", "databases are managed by `sextant database`"},
    {"SCHEMA", "databases are managed by `sextant database`"},
    {"EVENT", "run the statement from a scheduler"},
    {"FULLTEXT", "use SQLite's FTS5"},
    {"FUNCTION", kNoRoutines},
    {"PROCEDURE", kNoRoutines},
    {"ROLE", "users are managed by `sextant user`"},
    {"SEQUENCE", "use AUTO_INCREMENT"},
    {"SPATIAL", "use SQLite's R*Tree"},
    {"USER", "users are managed by `sextant user`"},
};

// MySQL's. A definition may name any of them, and its text is UTF-8 all the same.
constexpr std::string_view kCharsets =
    "armscii8,ascii,big5,binary,cp1250,cp1251,cp1256,cp1257,cp850,cp852,cp866,cp932,dec8,default,"
    "eucjpms,euckr,gb18030,gb2312,gbk,geostd8,greek,hebrew,hp8,keybcs2,koi8r,koi8u,latin1,latin2,"
    "latin5,latin7,macce,macroman,sjis,swe7,tis620,ucs2,ujis,utf16,utf16le,utf32,utf8,utf8mb3,"
    "utf8mb4";

class TriggerSchema : public Schema {
 public:
  TriggerSchema(Schema* all, std::string_view table) : all_(all), table_(table) {}
  const TableInfo* Find(std::string_view name) override {
    return all_->Find(name == kTableOfTrigger ? table_ : name);
  }
  bool has_mysql_semantics() const override { return all_->has_mysql_semantics(); }
  bool has_shards() const override { return all_->has_shards(); }

 private:
  Schema* const all_;
  const std::string_view table_;
};

// As in MySQL, a view keeps the columns that its stars had at first. `copy` is one of `source`, of
// which the query is a part.
void SpellOutStars(const Select& select, std::string_view source, std::string* copy) {
  for (size_t i = select.cores.size(); i-- > 0;) {
    const SelectCore& core = select.cores[i];
    if (core.nested != nullptr) SpellOutStars(*core.nested, source, copy);
    for (auto star = core.columns.rbegin(); star != core.columns.rend(); ++star) {
      if (star->spelled_out.empty()) continue;
      const size_t at = star->source.data() - source.data();
      std::string list = source[at - 1] == ' ' ? "" : " ";
      for (const Expr& column : star->spelled_out) {
        if (&column != star->spelled_out.data()) list += ", ";
        list += Text(QuoteName(column.table), ".", QuoteName(column.text));
      }
      copy->replace(at, star->source.size(), list);
    }
  }
}

class DefinitionWriter {
 public:
  DefinitionWriter(Cursor& cursor, Schema* schema) : cursor_(cursor), schema_(schema) {}

  std::string Write() {
    if (cursor_.Accept("TRUNCATE")) {
      cursor_.Accept("TABLE");
      return AsDefinition("TRUNCATE " + Path());
    }
    if (cursor_.Is("ALTER DATABASE SET")) return CopyRest(cursor_);  // the engine's settings
    const std::string_view verb =
        cursor_.AcceptAny({"CREATE OR REPLACE", "CREATE", "ALTER", "DROP", "RENAME"});
    if (verb.empty()) return CopyRest(cursor_);
    SkipOwnership();
    const bool is_temporary = !cursor_.AcceptAny({"TEMPORARY", "TEMP"}).empty();
    const std::string head = Text(verb, is_temporary ? " TEMPORARY " : " ");
    if (verb != "DROP" && cursor_.Accept("VIEW")) return View(verb == "CREATE", head);
    if (verb == "CREATE OR REPLACE")
      cursor_.Refuse("CREATE OR REPLACE of anything but a view", "drop it first");
    if (verb == "CREATE" && cursor_.Accept("TRIGGER")) return Trigger(head);
    if (verb == "CREATE" && cursor_.Accept("TABLE")) return CreateTable(head);
    if (verb == "CREATE" && cursor_.IsAny({"INDEX", "UNIQUE INDEX"})) return CreateIndex();
    if (!cursor_.AcceptAny({"TABLE", "TABLES"}).empty())
      return AsDefinition(head + "TABLE " + Clauses());
    for (size_t i = 0; verb == "DROP" && cursor_.Peek(i).kind != Token::kEnd; ++i) {
      cursor_.ResolveDatabase(i);
    }
    if (verb == "DROP" && cursor_.IsAny({"VIEW", "INDEX"})) return DropViewOrIndex();
    if (verb == "ALTER" && !cursor_.AcceptAny({"DATABASE", "SCHEMA"}).empty())
      return AlterDatabase();
    if (IsOwnDatabase(verb) || (verb == "DROP" && TakeMissingRoutine()))
      return "PRAGMA main.nothing_to_do";  // SQLite ignores what it does not know
    for (const auto& [word, advice] : kRefusedObjects) {
      if (cursor_.Is(word)) cursor_.Refuse(Text(verb, " ", word), advice);
    }
    return head + CopyRest(cursor_);
  }

  bool has_expressions() const { return has_expressions_; }
  bool is_definition() const { return is_definition_; }
  const std::string& warning() const { return warning_; }

 private:
  // The text is for schema::Change, and not for SQLite.
  std::string AsDefinition(std::string text) {
    is_definition_ = true;
    return text;
  }

  // Every object runs with the rights of its caller.
  void SkipOwnership() {
    while (cursor_.IsAny({"ALGORITHM =", "DEFINER =", "SQL SECURITY"})) {
      cursor_.Take();
      cursor_.Take();
      cursor_.Take();
      cursor_.Accept("( )");
      if (cursor_.Peek().kind == Token::kVariable) cursor_.Take();
      if (cursor_.Peek().kind == Token::kName || cursor_.Peek().kind == Token::kText)
        cursor_.Take();
    }
  }

  // There are none, so the statement is done.
  bool TakeMissingRoutine() {
    if (cursor_.AcceptAny({"FUNCTION IF EXISTS", "PROCEDURE IF EXISTS", "EVENT IF EXISTS"}).empty())
      return false;
    Path();
    return true;
  }

  // A setting holds the default collation, so there are two to choose from.
  std::string AlterDatabase() {
    if (!cursor_.IsAny({"DEFAULT", "CHARACTER SET", "CHARSET", "COLLATE"}))
      cursor_.ExpectOwnDatabase();
    bool is_binary = false;
    do {
      cursor_.Accept("DEFAULT");
      const std::string_view option = cursor_.AcceptAny({"CHARACTER SET", "CHARSET", "COLLATE"});
      if (option.empty())
        cursor_.Refuse("this option of ALTER DATABASE", "see `sextant database set`");
      cursor_.Accept("=");
      const std::string name = schema::Lower(cursor_.ExpectName());
      is_binary |= name.ends_with("bin");
      const std::string_view usual = schema::CollationOf({.has_mysql_semantics = true}, {});
      if (!name.starts_with("utf8") || (option == "COLLATE" && !is_binary && name != usual)) {
        cursor_.Refuse(Text(name, " as the default of a database"),
                       Text("use utf8mb4_bin or ", usual, ", or name it in CREATE TABLE"));
      }
    } while (!cursor_.AtEnd());
    return sql::AlterDatabaseSql({{"mysql_binary_collation", is_binary}});
  }

  // CREATE DATABASE IF NOT EXISTS main
  bool IsOwnDatabase(std::string_view verb) {
    if (!cursor_.IsAny({"DATABASE", "SCHEMA"})) return false;
    const bool is_optional = verb == "CREATE" && cursor_.Is("IF NOT EXISTS", 1);
    const std::string_view own = cursor_.database();
    if (!EqualsIgnoringCase(cursor_.Peek(is_optional ? 4 : 1).text, own)) return false;
    if (verb == "CREATE" && !is_optional) {
      cursor_.Fail(
          schema::NumberedError(1007, Text("Can't create database '", own, "'; database exists")));
    }
    if (is_optional) cursor_.Rest();
    return is_optional;
  }

  std::string Path() {
    cursor_.ResolveDatabase();
    std::string path = QuoteName(cursor_.ExpectName());
    return cursor_.Accept(".") ? path + "." + QuoteName(cursor_.ExpectName()) : path;
  }

  std::string OptionalPath() {
    return cursor_.Accept("IF NOT EXISTS") ? "IF NOT EXISTS " + Path() : Path();
  }

  // In parentheses, with a note of what the client wrote.
  std::string Enclosed(Expr (*parse)(Cursor&)) {
    has_expressions_ = true;
    const size_t begin = cursor_.offset();
    const Expr expr = parse(cursor_);
    const std::string sql = cursor_.ok() ? ExpressionSql(cursor_, expr, schema_) : "";
    const std::string_view source = cursor_.SourceFrom(begin);
    return Text("(", source == sql ? "" : schema::Note(source), sql, ")");
  }

  std::string Parenthesized() {
    cursor_.Expect("(");
    std::string sql = Enclosed(ParseExpression);
    cursor_.Expect(")");
    return sql;
  }

  // MariaDB takes a call without parentheses around it.
  bool IsAtComputedDefault() {
    return cursor_.Is("(", 1) && cursor_.Peek().kind == Token::kWord &&
           !cursor_.IsAny({"CURRENT_TIMESTAMP", "NOW", "LOCALTIME", "LOCALTIMESTAMP"});
  }

  // A bare CHARSET may be the name of a column.
  void CheckCharset() {
    if (!cursor_.IsAny({"CHARACTER SET", "CHARSET =", "DEFAULT CHARSET", "TO CHARSET"})) return;
    const Token name = cursor_.Peek(cursor_.Is("=", 2) ? 3 : 2);
    if (name.kind != Token::kWord || IsListed(kCharsets, schema::Lower(name.text))) return;
    cursor_.Fail(schema::NumberedError(1115, Text("Unknown character set: '", name.text, "'")));
  }

  std::string Clauses() {
    std::string sql;
    for (Token last; !cursor_.AtEnd();) {
      CheckCharset();
      const bool is_before_expression = last.Is("CHECK") || last.Is("AS") || last.Is("DEFAULT") ||
                                        last.IsSymbol("(") || last.IsSymbol(",");
      if (is_before_expression && cursor_.Is("(") && !sql.empty()) {
        sql += " " + Parenthesized();
        last = {};
      } else if (last.Is("DEFAULT") && IsAtComputedDefault()) {
        sql += " " + Enclosed(ParseOperand);
        last = {};
      } else {
        const bool follows_opening =
            last.IsSymbol("(") || (last.IsSymbol(",") && cursor_.Peek().kind == Token::kNumber);
        cursor_.ResolveDatabase();
        last = cursor_.Take();
        const bool is_close = follows_opening || sql.empty() || last.IsSymbol("(") ||
                              last.IsSymbol(")") || last.IsSymbol(",");
        sql += (is_close ? "" : " ") + TokenSql(cursor_, last);
      }
    }
    return sql;
  }

  std::string CreateTable(const std::string& head) {
    const size_t begin = cursor_.offset();
    const std::string path = OptionalPath();
    if (!cursor_.Accept("AS") && !IsAtSelect(cursor_)) {
      const std::string clauses = Clauses();
      return AsDefinition(Text(head, "TABLE ", ShardKeyBehind(begin), path, " ", clauses));
    }
    const std::string table = head + "TABLE " + path;
    has_expressions_ = true;
    const Select select = ParseSelect(cursor_);
    const std::string query = " AS " + SelectSql(cursor_, select, schema_);
    if (!cursor_.ok() || schema_ == nullptr || !schema_->has_mysql_semantics())
      return table + query;
    // SQLite would keep only the affinity of each type.
    std::string columns;
    Typer typer(cursor_, schema_);
    for (const TypedColumn& column : typer.Resolve(select)) {
      columns += Text(columns.empty() ? " (" : ", ", QuoteName(column.name), " ", TypeOf(column),
                      AttributesOf(column, select.cores[0], typer));
    }
    return columns.empty() ? table + query : AsDefinition(Text(table, columns, ")", query));
  }

  // A dump's comment behind the tokens from `begin` on. A router looks for it before the name.
  std::string ShardKeyBehind(size_t begin) {
    if (!cursor_.ok()) return "";
    const std::optional<std::string> key =
        schema::ShardKeyIn(cursor_.WholeSource().substr(begin + cursor_.SourceFrom(begin).size()));
    return key.has_value() ? schema::ShardKeyComment(*key) + " " : "";
  }

  static std::string TypeOf(const TypedColumn& column) {
    const sql::Collation collation = CollationOf(column.type);
    const std::string collate =
        collation == sql::Collation::kGeneral || column.type.kind != ValueType::kText
            ? ""
            : Text(" COLLATE ", sql::MysqlName(collation));
    if (column.info != nullptr) return column.info->type + collate;
    if (column.type.kind == ValueType::kText) return "LONGTEXT" + collate;
    if (column.type.kind == ValueType::kBytes) return "LONGBLOB";
    const std::string type = DeclaredType(column.type, /*has_mysql_semantics=*/true);
    return type.substr(0, type.find(' '));
  }

  // A column of a table keeps its default, and NOT NULL unless the query can make NULL of it.
  static std::string AttributesOf(const TypedColumn& column, const SelectCore& core,
                                  const Typer& typer) {
    const ColumnInfo* const info = column.info;
    if (info == nullptr || column.source == nullptr || info->is_generated) return "";
    const auto may_add_nulls = [&](const Source& one) {
      return one.join.starts_with("RIGHT") || one.join.starts_with("FULL") || !one.nested.empty() ||
             (&one == column.source &&
              (one.join.starts_with("LEFT") || typer.Find(one) == nullptr));
    };
    const bool is_not_null =
        (info->is_not_null || info->is_rowid) && core.nested == nullptr &&
        std::ranges::none_of(core.from, may_add_nulls) &&
        (!core.group.empty() ||
         std::ranges::none_of(core.columns, HasAggregate, &ResultColumn::value));
    return Text(is_not_null ? " NOT NULL" : "", info->default_sql.empty() ? "" : " DEFAULT ",
                info->default_sql);
  }

  std::string CreateIndex() {
    std::string sql = cursor_.Accept("UNIQUE") ? "CREATE UNIQUE INDEX " : "CREATE INDEX ";
    cursor_.Expect("INDEX");
    sql += OptionalPath();
    if (cursor_.Accept("USING")) cursor_.Take();
    cursor_.Expect("ON");
    sql += " ON " + QuoteName(cursor_.ExpectTableName()) + " (";
    cursor_.Expect("(");
    do {
      sql += (sql.back() == '(' ? "" : ", ") + KeyPart();
    } while (cursor_.Accept(","));
    cursor_.Expect(")");
    sql +=
        cursor_.Accept("WHERE") ? ") WHERE " + Enclosed(ParseExpression) : ") " + CopyRest(cursor_);
    return AsDefinition(sql);
  }

  std::string KeyPart() {
    const bool has_prefix =
        cursor_.Is("(", 1) && cursor_.Peek(2).kind == Token::kNumber && cursor_.Is(")", 3);
    const Token next = cursor_.Peek(1);
    const bool is_column = next.IsSymbol(",") || next.IsSymbol(")") || next.Is("ASC") ||
                           next.Is("DESC") || next.Is("COLLATE");
    std::string sql =
        has_prefix || is_column ? QuoteName(cursor_.ExpectName()) : Enclosed(ParseExpression);
    for (int i = 0; has_prefix && i < 3; ++i) sql += TokenSql(cursor_, cursor_.Take());
    if (cursor_.Accept("COLLATE")) sql += " COLLATE " + QuoteName(cursor_.ExpectName());
    return cursor_.AcceptAny({"ASC", "DESC"}) == "DESC" ? sql + " DESC" : sql;
  }

  // Without ON, DROP INDEX is SQLite's own.
  std::string DropViewOrIndex() {
    const bool is_mysql =
        cursor_.Is("VIEW") || cursor_.Is("ON", cursor_.Is("INDEX IF EXISTS") ? 4 : 2);
    const std::string sql = "DROP " + CopyRest(cursor_);
    return is_mysql ? AsDefinition(sql) : sql;
  }

  std::string View(bool is_new, const std::string& head) {
    has_expressions_ = true;
    const std::string name = OptionalPath();
    const size_t begin = cursor_.offset();
    std::string body;
    if (cursor_.Is("(")) {
      const std::vector<std::string_view> columns = cursor_.ExpectNames();
      body = schema::NamesSql({columns.begin(), columns.end()}) + " ";
    }
    cursor_.Expect("AS");
    const Select select = ParseSelect(cursor_);
    body += "AS " + ViewSql(cursor_, select, schema_);
    std::string source(cursor_.SourceFrom(begin));
    if (cursor_.ok()) SpellOutStars(select, cursor_.SourceFrom(begin), &source);
    if (cursor_.Is("WITH"))
      cursor_.Refuse("WITH CHECK OPTION", "views cannot be written, so leave it out");
    const std::string view = Text("VIEW ", name, NoteIfOther(source, body), " ", body);
    return is_new ? head + view : AsDefinition("CREATE OR REPLACE " + view);
  }

  // With mysql_semantics, the same source may translate otherwise later (retranslation.h).
  std::string NoteIfOther(std::string_view source, std::string_view sql) {
    const bool has_semantics = schema_ != nullptr && schema_->has_mysql_semantics();
    return source == sql && !has_semantics ? "" : schema::Note(source);
  }

  std::string Trigger(const std::string& head) {
    has_expressions_ = true;
    const std::string name = OptionalPath();
    const size_t begin = cursor_.offset();
    std::string body;
    while (!cursor_.AtEnd() && !cursor_.Accept("ON"))
      body += TokenSql(cursor_, cursor_.Take()) + " ";
    TriggerSchema own(schema_, cursor_.Peek(cursor_.Is(".", 1) ? 2 : 0).text);
    body += "ON " + Path();
    if (cursor_.Accept("FOR EACH ROW")) body += " FOR EACH ROW";
    if (cursor_.IsAny({"FOLLOWS", "PRECEDES"}))
      cursor_.Refuse("an order of triggers", "join them into one");
    if (cursor_.Accept("WHEN")) body += " WHEN " + Enclosed(ParseExpression);
    body += " BEGIN ";
    const bool is_block = cursor_.Accept("BEGIN");
    do {
      if (const std::string_view word = cursor_.AcceptAny(
              {"SET", "IF", "CASE", "DECLARE", "SIGNAL", "CALL", "WHILE", "LOOP", "REPEAT"});
          !word.empty()) {
        cursor_.Refuse(Text(word, " in a trigger"),
                       "use INSERT, UPDATE and DELETE, and SQLite's WHEN and RAISE()");
      }
      body += TriggerStepSql(cursor_, schema_ != nullptr ? &own : nullptr, &warning_);
    } while (is_block && cursor_.AcceptSemicolon() && !cursor_.Is("END"));
    if (is_block) cursor_.Expect("END");
    body += "END";
    return Text(head, "TRIGGER ", name, NoteIfOther(cursor_.SourceFrom(begin), body), " ", body);
  }

  Cursor& cursor_;
  Schema* const schema_;
  bool has_expressions_ = false, is_definition_ = false;
  std::string warning_;
};

}  // namespace

absl::StatusOr<Plan> TranslateDefinition(Cursor& cursor, Schema* schema) {
  // TRUNCATE is part of the transaction even where definitions commit it.
  Plan plan{.effect = cursor.Is("TRUNCATE") ? Plan::kWrites : Plan::kDefines};
  DefinitionWriter writer(cursor, schema);
  plan.sql.sql = writer.Write();
  plan.is_definition = writer.is_definition();
  plan.warning = writer.warning();
  if (writer.has_expressions() && cursor.AtEnd()) plan.source = cursor.WholeSource();
  return plan;
}

}  // namespace sextant::mysql
