// See mysql_form.h.
#include "sql/schema/mysql_form.h"

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/declare.h"
#include "sql/schema/present_names.h"
#include "sql/schema/shard_key_comment.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kFolding = "utf8mb4_general_ci";
constexpr std::string_view kExact = "utf8mb4_bin";

// SQLite's text with MySQL's quotes.
std::string Requoted(std::string_view sql) {
  std::string text;
  sql::Lexer lexer(sql);
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    text += token.kind == sql::Token::kQuotedName ? Quoted(Unquoted(token))
            : token.kind == sql::Token::kString   ? MysqlLiteral(Unquoted(token))
            : token.kind == sql::Token::kComment  ? " "
                                                  : std::string(token.text);
  }
  return text;
}

std::optional<std::string> ShownNow(std::string_view sql) {
  const std::optional<int64_t> digits = DigitsOfNow(sql);
  if (!digits.has_value()) return std::nullopt;
  return Text("CURRENT_TIMESTAMP", *digits > 0 ? Text("(", *digits, ")") : "");
}

std::string ShownBits(int64_t value) {
  std::string digits;
  for (auto rest = static_cast<uint64_t>(value); rest != 0 || digits.empty(); rest >>= 1) {
    digits.insert(0, (rest & 1) != 0 ? "1" : "0");
  }
  return Text("b'", digits, "'");
}

bool HasComputedDefault(const Column& column) {
  return !column.default_value.sql.empty() && !LiteralValue(column.default_value.sql).has_value();
}

// MySQL and MariaDB must be able to load a dump. One that lacks the collation skips the comment,
// and takes its default. Only Sextant runs a comment with the version 99998.
std::string CollateClause(std::string_view keyword, std::string_view collation) {
  if (collation == "utf8mb4_0900_bin") return Text(" ", keyword, kExact);
  const sql::Collation order = sql::CollationOfMysql(collation);
  if (order != sql::Collation::kUca900 && order != sql::Collation::kNoCase)
    return Text(" ", keyword, collation);
  return Text(order == sql::Collation::kUca900 ? " /*!80000 " : " /*!99998 ", keyword, collation,
              " */");
}

// SQLite's own types become the MySQL types that hold all their values.
std::string PortableType(const Column& column, const Table& table) {
  const ColumnType type = ShownType(column);
  if (type.name == "integer") return type.is_unsigned ? "bigint unsigned" : "bigint";
  if (type.name == "numeric") return "double";
  const bool is_unbounded =
      type.family == Family::kOther || (type.name == "varchar" && !type.length.has_value());
  const bool is_in_key = std::ranges::any_of(table.indexes, [&](const Index& index) {
    return std::ranges::any_of(index.parts, [&](const KeyPart& part) {
      return part.prefix == 0 && IsSameName(part.column, column.name);
    });
  });
  if (is_in_key && type.family == Family::kBlob) return "varbinary(255)";
  if (is_in_key && (is_unbounded || type.family == Family::kText)) return "varchar(255)";
  return is_unbounded ? "longtext" : absl::StrReplaceAll(type.Text(), {{"\\", "\\\\"}});
}

std::string DefaultClause(const Column& column, const Table& table) {
  const std::optional<std::string> value = ShownDefault(column);
  const Family family = column.type.family;
  if (!value.has_value()) {
    const bool is_large = family == Family::kText || family == Family::kBlob;
    return column.is_not_null || table.IsKey(column.name) || is_large ? "" : " DEFAULT NULL";
  }
  const bool is_bare = ShownNow(column.default_value.sql) == value || family == Family::kBit ||
                       sql::Lexer(column.default_value.sql).Next().kind == sql::Token::kBlob;
  if (is_bare && !value->empty()) return " DEFAULT " + *value;
  return HasComputedDefault(column) ? Text(" DEFAULT (", *value, ")")
                                    : " DEFAULT " + MysqlLiteral(*value);
}

std::string ColumnLine(const Column& column, const Table& table, std::string_view table_collation) {
  std::string line = Text(Quoted(column.name), " ", PortableType(column, table));
  if (const std::string_view own = CollationOf(column); !own.empty() && own != table_collation) {
    line += Text(" CHARACTER SET ", CharsetOf(own), CollateClause("COLLATE ", own));
  }
  const bool is_generated = !column.generated.sql.empty();
  if (is_generated) {
    line += Text(" GENERATED ALWAYS AS (", ShownExpression(column.generated, table), ") ",
                 column.is_stored ? "STORED" : "VIRTUAL");
  } else {
    const bool is_required = column.is_not_null || table.IsKey(column.name);
    line += is_required ? " NOT NULL" : column.type.name == "timestamp" ? " NULL" : "";
    line += table.RowidColumn() == &column ? " AUTO_INCREMENT" : DefaultClause(column, table);
  }
  if (const auto now = ShownNow(column.on_update_sql)) line += " ON UPDATE " + *now;
  return column.comment.empty() ? line : line + " COMMENT " + MysqlLiteral(column.comment);
}

std::string IndexLine(const Index& index, const Table& table) {
  std::vector<std::string> parts;
  for (const KeyPart& part : index.parts) {
    parts.push_back(Text(
        part.column.empty() ? Text("(", ShownExpression(part.expression, table), ")")
                            : Quoted(part.column),
        part.prefix > 0 ? Text("(", part.prefix, ")") : "", part.is_descending ? " DESC" : ""));
  }
  return Text(
      index.is_primary() ? "PRIMARY KEY"
                         : Text(index.is_unique ? "UNIQUE KEY " : "KEY ", Quoted(index.name)),
      " (", absl::StrJoin(parts, ","), ")",
      index.comment.empty() ? "" : " COMMENT " + MysqlLiteral(index.comment),
      // MySQL has no partial index, and must not take this one for a whole one.
      index.is_unique && !index.is_in_table && !index.tail.empty() ? " " + Requoted(index.tail)
                                                                   : "");
}

std::string ForeignKeyLine(const Database& database, const ForeignKey& key) {
  const auto action = [](std::string_view event, const std::string& what) {
    return what.empty() || what == "NO ACTION" ? "" : Text(" ON ", event, " ", what);
  };
  return Text("CONSTRAINT ", Quoted(key.name), " FOREIGN KEY ", NamesSql(key.columns),
              " REFERENCES ", Quoted(key.parent), " ", NamesSql(database.ParentColumns(key)),
              action("DELETE", key.on_delete), action("UPDATE", key.on_update));
}

}  // namespace

std::string_view CollationOf(const Database& database, const Table& table) {
  const bool is_in_force = database.has_mysql_semantics || !table.collation.ends_with("_ci");
  if (!table.collation.empty() && is_in_force) return table.collation;
  return database.has_mysql_semantics ? kFolding : kExact;
}

std::string_view CollationOf(const Column& column) {
  if (!column.type.is_text()) return "";
  const sql::Collation in_force = sql::CollationOfSqlite(column.collation);
  const std::string& declared = column.mysql_collation;
  const bool is_true = !declared.empty() && sql::NearestMysqlName(declared) == declared &&
                       sql::CollationOfMysql(declared) == in_force;
  return is_true ? declared : sql::MysqlName(in_force);
}

std::string_view CharsetOf(std::string_view collation) {
  return collation.substr(0, collation.find('_'));
}

ColumnType ShownType(const Column& column) {
  ColumnType type = column.type;
  const bool is_boolean = type.name == "tinyint" && type.length == 1 && !type.is_unsigned;
  const bool is_temporal = type.family == Family::kDateTime || type.family == Family::kTime;
  if ((type.family == Family::kInteger && !is_boolean) || type.family == Family::kYear ||
      type.family == Family::kText || type.family == Family::kBlob ||
      (is_temporal && type.length == 0)) {
    type.length.reset();
  }
  if (type.family == Family::kDecimal) {
    type.length = type.length.value_or(10);
    type.scale = type.scale.value_or(0);
  }
  if (type.name == "char" || type.name == "binary" || type.name == "bit") {
    type.length = type.length.value_or(1);
  }
  return type;
}

// SQLite renames a column in the expression, but not in its note.
std::string ShownExpression(const Expression& expression, const Table& table) {
  const bool is_outdated = std::ranges::any_of(table.columns, [&](const Column& column) {
    return HasName(expression.sql, column.name) && !HasName(expression.mysql, column.name);
  });
  return expression.mysql.empty() || is_outdated ? Requoted(expression.sql) : expression.mysql;
}

std::string ShownCheck(const Check& check, const Table& table) {
  const std::string condition = ShownExpression(check.condition, table);
  SqlReader in(condition);
  in.Parenthesized();
  return in.status().ok() && in.AtEnd() ? condition : Text("(", condition, ")");
}

std::optional<std::string> ShownDefault(const Column& column) {
  Expression expression = column.default_value;
  if (!expression.mysql.empty() && HasComputedDefault(column)) return expression.mysql;
  if (std::optional<std::string> now = ShownNow(expression.sql)) return now;
  if (HasComputedDefault(column)) {
    if (expression.sql[0] == '(') expression.sql = SqlReader(expression.sql).Parenthesized();
    return Requoted(expression.sql);
  }
  const sql::Value value = LiteralValue(expression.sql).value_or(sql::Value());
  if (std::holds_alternative<std::monostate>(value)) return std::nullopt;
  if (const auto* const blob = std::get_if<sql::Blob>(&value)) {
    return blob->bytes.empty() ? "" : "0x" + absl::BytesToHexString(blob->bytes);
  }
  const auto* const whole = std::get_if<int64_t>(&value);
  if (whole != nullptr && column.type.family == Family::kBit) return ShownBits(*whole);
  if (double real = 0;
      column.type.scale.has_value() && absl::SimpleAtod(sql::ToText(value), &real)) {
    return absl::StrFormat("%.*f", std::clamp<int>(*column.type.scale, 0, 38), real);
  }
  return std::holds_alternative<double>(value) ? expression.sql : sql::ToText(value);
}

std::string ShownExtra(const Column& column, const Table& table) {
  if (table.RowidColumn() == &column) return "auto_increment";
  if (!column.generated.sql.empty())
    return column.is_stored ? "STORED GENERATED" : "VIRTUAL GENERATED";
  std::string extra = HasComputedDefault(column) ? "DEFAULT_GENERATED" : "";
  const std::optional<std::string> now = ShownNow(column.on_update_sql);
  return now.has_value() ? Text(extra, extra.empty() ? "" : " ", "on update ", *now) : extra;
}

std::vector<const Index*> SortedIndexes(const Table& table) {
  std::vector<const Index*> sorted;
  for (const Index& index : table.indexes) sorted.push_back(&index);
  std::ranges::stable_sort(sorted, {}, [](const Index* index) {
    return index->is_primary() ? 0 : index->is_unique ? 1 : 2;
  });
  return sorted;
}

std::string ShowCreateTable(const Database& database, const Table& table) {
  const std::string_view collation = CollationOf(database, table);
  std::vector<std::string> lines;
  for (const Column& column : table.columns) lines.push_back(ColumnLine(column, table, collation));
  for (const Index* index : SortedIndexes(table)) lines.push_back(IndexLine(*index, table));
  for (const ForeignKey& key : table.foreign_keys) lines.push_back(ForeignKeyLine(database, key));
  for (const Check& check : table.checks) {
    lines.push_back(
        Text("CONSTRAINT ", Quoted(check.name), " CHECK (", ShownCheck(check, table), ")"));
  }
  return Text("CREATE TABLE ", Quoted(table.name), " (\n  ", absl::StrJoin(lines, ",\n  "),
              "\n) ENGINE=InnoDB",
              table.next_id > 1 ? Text(" AUTO_INCREMENT=", *table.next_id) : "",
              " DEFAULT CHARSET=", CharsetOf(collation), CollateClause("COLLATE=", collation),
              table.comment.empty() ? "" : " COMMENT=" + MysqlLiteral(table.comment),
              table.shard_key.empty() ? "" : " " + ShardKeyComment(table.shard_key));
}

std::string ShownBody(const Object& object) {
  SqlReader in(object.sql);
  in.AcceptAny({"CREATE VIEW", "CREATE TRIGGER"});
  in.Name();
  if (std::optional<std::string> note = in.TakeNote()) return WithPresentNames(*note, in.rest());
  return Requoted({in.Mark(), object.sql.data() + object.sql.size()});
}

}  // namespace sextant::schema
