// See virtual_table.h.
#include "sql/text/virtual_table.h"

#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

std::string TextOf(const Token& token) {
  return token.CanBeName() ? token.FoldedName() : std::string(token.text);
}

// Returns the module's name in lower case, and leaves the lexer before its arguments.
std::string TakeModule(Lexer* lexer) {
  Token token = lexer->Next();
  while (token.kind != Token::kEnd && !token.Is("USING")) token = lexer->Next();
  return TextOf(lexer->Next());
}

}  // namespace

std::optional<std::string> ModuleOption(std::string_view create, std::string_view option) {
  Lexer lexer(create);
  TakeModule(&lexer);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (!token.Is(option) || !lexer.Take("=")) continue;
    const Token value = lexer.Next();
    return value.IsAnyOf({",", ")"}) ? "" : TextOf(value);
  }
  return std::nullopt;
}

std::set<std::string> ShadowSuffixes(std::string_view create) {
  Lexer lexer(create);
  const std::string module = TakeModule(&lexer);
  if (module == "rtree" || module == "rtree_i32" || module == "geopoly") {
    return {"node", "parent", "rowid"};
  }
  if (module == "fts3") return {"content", "segdir", "segments", "stat"};
  if (module != "fts4" && module != "fts5") return {};
  const bool is_fts4 = module == "fts4";
  std::set<std::string> suffixes = is_fts4 ? std::set<std::string>{"segdir", "segments", "stat"}
                                           : std::set<std::string>{"config", "data", "idx"};
  if (!ModuleOption(create, "CONTENT").has_value()) suffixes.insert("content");
  const bool has_sizes = is_fts4 ? ModuleOption(create, "MATCHINFO") != "fts3"
                                 : ModuleOption(create, "COLUMNSIZE") != "0";
  if (has_sizes) suffixes.insert("docsize");
  return suffixes;
}

}  // namespace sextant::sql
