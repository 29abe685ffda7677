// See printer.h, and sql_writer.h for what all parts of a statement are written with.
#include "frontend/dialect/printer.h"

#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/text.h"
#include "frontend/dialect/coercion.h"
#include "frontend/dialect/sql_mode.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/types.h"
#include "sql/text/quote.h"

namespace sextant::mysql {
namespace {

SqlWriter DefinitionOf(Cursor& cursor, const Select& select, Schema* schema, Typer::Stars stars,
                       bool is_strict) {
  SqlWriter out(cursor, schema, /*is_definition=*/true);
  if (is_strict) out.BeStrict();
  if (cursor.ok()) Typer(cursor, schema, stars).Resolve(select);
  out.Print(select);
  return out;
}

}  // namespace

std::string QuoteName(std::string_view name) { return sql::InQuotes(name, '`'); }

std::string QuoteBytes(std::string_view bytes) {
  return Text("X'", absl::BytesToHexString({bytes.data(), bytes.size()}), "'");
}

std::string QuoteText(std::string_view text) {
  if (text.find('\0') == std::string::npos) return sql::InQuotes(text, '\'');
  return Text("CAST(", QuoteBytes(text), " AS TEXT)");
}

std::string ExpressionSql(Cursor& cursor, const Expr& expr, Schema* schema,
                          const TableInfo* table) {
  Typer typer(cursor, schema);
  if (table != nullptr) typer.Declare("", *table);
  typer.Resolve(expr);
  SqlWriter out(cursor, schema, /*is_definition=*/true);
  out.UseOnlyStockFunctions();
  out.Print(expr);
  return out.TakeSql();
}

std::string SelectSql(Cursor& cursor, const Select& select, Schema* schema) {
  return DefinitionOf(cursor, select, schema, Typer::Stars::kMerged,
                      /*is_strict=*/!cursor.has_mode(kLenient))
      .TakeSql();
}

// A query of the view would not know that it locks.
std::string ViewSql(Cursor& cursor, const Select& select, Schema* schema) {
  SqlWriter out = DefinitionOf(cursor, select, schema, Typer::Stars::kOuter, /*is_strict=*/false);
  if (out.locks())
    cursor.Refuse("FOR UPDATE in a view", "write it in the query that reads the view");
  std::string sql = out.TakeSql();
  if (cursor.ok() && out.has_semantics()) cursor.Fail(schema->CheckNames(sql));
  return sql;
}

std::string TokenSql(Cursor& cursor, const Token& token) {
  if (token.kind == Token::kParameter || token.kind == Token::kVariable) {
    cursor.Refuse(Text(token.text, " in this statement"), "write the value itself");
  }
  if (token.kind == Token::kBlob || token.kind == Token::kHex) return QuoteBytes(token.text);
  if (token.kind == Token::kName) return QuoteName(token.text);
  return token.kind == Token::kText ? QuoteText(token.text) : std::string(token.text);
}

// Blanks between all tokens keep SQLite from reading two of them as one.
std::string CopyRest(Cursor& cursor) {
  std::string sql;
  while (!cursor.AtEnd()) {
    const Token token = cursor.Take();
    const bool is_close = token.IsSymbol(",") || token.IsSymbol(")") ||
                          (!token.has_space && (token.IsSymbol("(") || token.IsSymbol(".")));
    const bool follows_close = sql.empty() || sql.back() == '(' ||
                               (sql.back() == '.' && token.IsName() && !token.has_space);
    if (!is_close && !follows_close) sql.push_back(' ');
    sql += TokenSql(cursor, token);
  }
  return sql;
}

void SqlWriter::Append(std::string_view text) {
  if (!cursor_.ok()) return;
  const size_t size = sql_.size() + text.size();
  if (size > memory_.bytes()) cursor_.Fail(memory_.Resize(size + size / 4));
  if (cursor_.ok()) sql_ += text;
}

void SqlWriter::Name(std::string_view name) {
  const bool is_plain = !name.empty() && name[0] != '$' && (name[0] < '0' || name[0] > '9') &&
                        (name[0] & 0x80) == 0 && std::ranges::all_of(name, IsWordChar) &&
                        sqlite3_keyword_check(name.data(), static_cast<int>(name.size())) == 0 &&
                        !EqualsIgnoringCase(name, "TRUE") && !EqualsIgnoringCase(name, "FALSE");
  is_plain ? Append(name) : Append(QuoteName(name));
}

void SqlWriter::Names(const std::vector<std::string_view>& names) {
  if (names.empty()) return;
  Write(" (");
  List(names, [this](std::string_view name) { Name(name); });
  Write(")");
}

void SqlWriter::Clause(std::string_view keyword, const std::optional<Expr>& condition) {
  if (!condition.has_value()) return;
  Write(" ", keyword, " ");
  const bool was_in_where = std::exchange(is_in_where_, keyword == "WHERE");
  As(*condition, {Conversion::kTruth});
  is_in_where_ = was_in_where;
}

void SqlWriter::As(const Expr& expr, const Conversion& wanted, Binding place) {
  if (expr.kind == Expr::kColumn) NeedSchema();
  const ConversionOptions options = Options();
  const Coercion sql = CoercionOf(expr, wanted, options);
  cursor_.Fail(sql.error);
  if (!sql.demand.empty() && !is_definition_)
    demands_.push_back({expr.slot, sql.demand, options.is_strict});
  if (sql.is_empty()) return Print(expr, place);
  if (wanted.kind == Conversion::kUnquoted && IsBound(expr)) return Bind(expr, /*is_integer=*/true);
  Write(sql.before);
  if (!sql.hides_value) Print(expr, sql.is_argument() ? kLoosest : kCollate);
  Write(sql.after);
  if (!sql.again.empty()) Print(expr, kCollate);
  Write(sql.again);
}

void SqlWriter::WarnOfSetting(std::string_view what) {
  warning_ = Text(what,
                  " has SQLite's meaning, because mysql_semantics is off: for MySQL's, run "
                  "`sextant database set mysql_semantics=on`");
}

Rendered SqlWriter::TakeRendered() {
  Rendered rendered{
      .sql = TakeSql(), .parameters = cursor_.parameters(), .hidden = std::move(cursor_.hidden())};
  for (const Hidden& hidden : rendered.hidden) rendered.hidden_bytes += BytesOf(hidden);
  return rendered;
}

}  // namespace sextant::mysql
