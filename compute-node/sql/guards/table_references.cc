// See table_references.h.
#include "compute-node/sql/guards/table_references.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

std::vector<std::string> AllNames(std::string_view sql) {
  Lexer lexer(sql);
  std::vector<std::string> names;
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (token.CanBeName()) names.push_back(token.FoldedName());
  }
  return names;
}

std::string FoldName(std::string_view name) {
  std::string folded(name);
  absl::AsciiStrToLower(&folded);
  return folded;
}

// Only reserved words change the state, because any other keyword can also be an alias.
std::vector<std::string> TableReferences(std::string_view sql) {
  SkipToStatement(&sql);
  Lexer lexer(sql);
  if (lexer.Take("CREATE") && lexer.Take("VIRTUAL")) return AllNames(lexer.rest());
  enum Next { kAnything, kTable, kFromItem };  // an item may also be a list in parentheses
  Next next = kAnything;
  std::vector<bool> is_in_from{false};  // for each open parenthesis
  std::vector<std::string> names;
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    const Next expected = next;
    next = kAnything;
    if (token.Is("(")) {
      is_in_from.push_back(expected == kFromItem);
      if (is_in_from.back()) next = kFromItem;
    } else if (token.Is(")")) {
      if (is_in_from.size() > 1) is_in_from.pop_back();
    } else if (token.IsAnyOf({"FROM", "JOIN"}) || (token.Is(",") && is_in_from.back())) {
      is_in_from.back() = true;
      next = kFromItem;
    } else if (token.IsAnyOf({"SELECT", "VALUES", "WHERE", "GROUP", "ORDER", ";"})) {
      is_in_from.back() = false;
    } else if (token.Is("DISTINCT")) {
      lexer.Take("FROM");  // the operator IS DISTINCT FROM
    } else if (token.IsAnyOf({"IN", "INTO", "UPDATE", "ALTER", "REFERENCES"})) {
      if (token.Is("ALTER")) lexer.Take("TABLE");
      if (token.Is("UPDATE") && lexer.Take("OR")) lexer.Next();
      next = kTable;
    } else if (expected != kAnything && token.CanBeName()) {
      names.push_back(token.FoldedName());
      if (lexer.Take(".")) next = kTable;
    }
  }
  return names;
}

std::optional<std::string> RenameTarget(std::string_view sql) {
  SkipToStatement(&sql);
  Lexer lexer(sql);
  if (!lexer.Take("ALTER") || !lexer.Take("TABLE")) return std::nullopt;
  lexer.Next();
  if (lexer.Take(".")) lexer.Next();
  if (!lexer.Take("RENAME") || !lexer.Take("TO")) return std::nullopt;
  const Token target = lexer.Next();
  return target.CanBeName() ? std::optional(target.FoldedName()) : std::nullopt;
}

}  // namespace sextant::sql
