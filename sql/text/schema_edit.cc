// See schema_edit.h.
#include "sql/text/schema_edit.h"

#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

// SQLite has compiled the statement, so its syntax is right.
std::optional<SchemaEdit> EditOf(std::string_view statement) {
  SkipToStatement(&statement);
  Lexer lexer(statement);
  const bool is_drop = lexer.Take("DROP");
  if (!(is_drop || lexer.Take("ALTER")) || !lexer.Take("TABLE")) return std::nullopt;
  if (is_drop && lexer.Take("IF")) lexer.Take("EXISTS");
  SchemaEdit edit{.table = lexer.Next().FoldedName()};
  if (lexer.Take(".")) edit.table = lexer.Next().FoldedName();
  if (is_drop) return edit;
  const bool is_rename = lexer.Take("RENAME");
  if (!is_rename && !lexer.Take("DROP")) return Altered(edit.table);
  if (!lexer.Peek().Is("TO")) {
    lexer.Take("COLUMN");
    edit.column = lexer.Next().FoldedName();
    if (edit.column.empty()) return std::nullopt;
  }
  if (lexer.Take("TO")) edit.new_name = lexer.Next().FoldedName();
  return edit;
}

}  // namespace sextant::sql
