// See insert_rewrite.h.
#include "compute-node/transactions/insert_rewrite.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "sql/text/lexer.h"
#include "sql/text/packed_cells.h"

namespace sextant::sql {
namespace {

class InsertRewriter {
 public:
  InsertRewriter(std::string_view sql, const StatementKind& kind, const RowidTable& table)
      : table_(table),
        packed_rows_(kind.packed_rows),
        lexer_(sql.substr(kind.target.end)),
        uncopied_(sql) {}

  std::optional<RewrittenInsert> Run() {
    if (lexer_.Take("AS")) lexer_.Next();
    if (lexer_.Peek().Is("DEFAULT")) return RewriteDefaultValues();
    if (lexer_.Take("(")) {
      RewriteColumnList();
    } else {
      AddColumnList();
    }
    if (packed_rows_ > 0 && lexer_.Take("SELECT") && RewriteRow("FROM"))
      return RewrittenInsert{.sql = Text(result_.sql, uncopied_), .rows = packed_rows_};
    if (!lexer_.Take("VALUES")) return RewriteQuery();
    do {
      if (!lexer_.Take("(") || !RewriteRow(")")) return std::nullopt;
    } while (lexer_.Take(","));
    const Token next = lexer_.Peek();
    if (next.kind != Token::kEnd && !next.IsAnyOf({"ON", "RETURNING", ";"})) return std::nullopt;
    result_.sql += uncopied_;
    return std::move(result_);
  }

 private:
  bool IsId(const std::string& name) const { return std::ranges::count(table_.id_names, name) > 0; }
  std::string IdName() const { return QuotedName(table_.id_names.front()); }
  std::string CallStart() const {
    return Text(kRowIdFunction, "(", packed_rows_ > 0 ? kPackedRow : Text(result_.rows), ",");
  }

  // Copies the statement up to the start of `rest`, and then `text`.
  void InsertBefore(std::string_view rest, std::string_view text) {
    const size_t size = rest.data() - uncopied_.data();
    result_.sql.append(uncopied_.substr(0, size)).append(text);
    uncopied_.remove_prefix(size);
  }

  RewrittenInsert RewriteDefaultValues() {
    InsertBefore(lexer_.Next().text, Text("(", IdName(), ") VALUES(", CallStart(), "NULL))"));
    lexer_.Next();
    return {.sql = Text(result_.sql, lexer_.rest()), .rows = 1};
  }

  // Where several columns mean the rowid, SQLite takes the last.
  void RewriteColumnList() {
    Token token;
    do {
      token = lexer_.Next();
      if (token.CanBeName() && IsId(token.FoldedName())) id_column_ = columns_;
      ++columns_;
      token = lexer_.Next();
    } while (token.Is(","));
    if (id_column_ < 0 && token.Is(")")) InsertBefore(token.text, "," + IdName());
  }

  void AddColumnList() {
    std::string list = " (";
    for (const std::string& name : table_.columns) {
      if (IsId(name)) id_column_ = columns_;
      list += QuotedName(name) + ",";
      ++columns_;
    }
    if (id_column_ < 0) InsertBefore(lexer_.rest(), Text(list, IdName(), ")"));
  }

  // The rows are materialized, so that they are numbered in the order of the query.
  RewrittenInsert RewriteQuery() {
    std::string names;
    std::string values;
    for (int column = 0; column < columns_; ++column) {
      const char* const comma = column > 0 ? "," : "";
      names += Text(comma, "c", column);
      values += column == id_column_ ? Text(comma, kRowIdFunction, "(-1,c", column, ")")
                                     : Text(comma, "c", column);
    }
    if (id_column_ < 0) values += Text(",", kRowIdFunction, "(-1,NULL)");
    InsertBefore(lexer_.rest(), Text(" WITH sextant_rows(", names, ") AS MATERIALIZED ("));
    for (int depth = 0;;) {
      Lexer ahead = lexer_;
      const Token token = ahead.Next();
      const bool ends =
          token.IsAnyOf({"RETURNING", ";"}) || (token.Is("ON") && ahead.Peek().Is("CONFLICT"));
      if (token.kind == Token::kEnd || (depth == 0 && ends)) break;
      if (token.Is("(")) ++depth;
      if (token.Is(")")) --depth;
      lexer_ = ahead;
    }
    InsertBefore(lexer_.rest(), Text(") SELECT ", values, " FROM sextant_rows WHERE 1 "));
    return {.sql = Text(result_.sql, uncopied_)};
  }

  // Reads one value. Returns the comma after it, or the token that ends the row.
  Token SkipValue(std::string_view row_end) {
    for (int depth = 0;;) {
      const Token token = lexer_.Next();
      if (token.kind == Token::kEnd || (depth == 0 && token.IsAnyOf({",", row_end}))) return token;
      if (token.Is("(")) ++depth;
      if (token.Is(")")) --depth;
    }
  }

  bool RewriteRow(std::string_view row_end) {
    Token end;
    for (int column = 0; !end.Is(row_end); ++column) {
      if (column == id_column_) InsertBefore(lexer_.rest(), CallStart());
      end = SkipValue(row_end);
      if (end.kind == Token::kEnd) return false;
      if (column == id_column_) InsertBefore(end.text, ")");
    }
    if (id_column_ < 0) InsertBefore(end.text, Text(",", CallStart(), "NULL)"));
    ++result_.rows;
    return true;
  }

  const RowidTable& table_;
  const int packed_rows_;
  Lexer lexer_;
  std::string_view uncopied_;
  int columns_ = 0;     // that the statement fills
  int id_column_ = -1;  // among the statement's values; -1: they have no id
  RewrittenInsert result_;
};

}  // namespace

std::optional<RewrittenInsert> NameRowIds(std::string_view sql, const StatementKind& kind,
                                          const RowidTable& table) {
  return InsertRewriter(sql, kind, table).Run();
}

bool InsertsInto(std::string_view sql, std::string_view table) {
  Lexer lexer(sql);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    // A trigger's statements cannot name a schema.
    if (token.Is("INTO") && lexer.Peek().CanBeName() && lexer.Next().FoldedName() == table)
      return true;
  }
  return false;
}

}  // namespace sextant::sql
