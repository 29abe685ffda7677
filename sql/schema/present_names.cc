// See present_names.h.
#include "sql/schema/present_names.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "sql/schema/sql_reader.h"

namespace sextant::schema {
namespace {

// The length of the string that `text` begins with, in which a backslash escapes.
size_t MysqlStringSize(std::string_view text) {
  size_t end = 1;
  while (end < text.size() && text[end] != text[0]) end += text[end] == '\\' ? 2 : 1;
  return std::min(end + 1, text.size());
}

// Without blanks, and with kEnd as the last one.
std::vector<sql::Token> SplitDefinition(std::string_view text, bool is_mysql) {
  std::vector<sql::Token> tokens;
  while (!text.empty()) {
    sql::Token token = sql::Lexer(text).NextRaw();
    if (is_mysql && (text[0] == '\'' || text[0] == '"')) {
      token = {sql::Token::kString, text.substr(0, MysqlStringSize(text))};
    } else if (is_mysql && text[0] == '#') {
      token = {sql::Token::kComment, text.substr(0, text.find('\n'))};
    }
    if (!token.IsBlank()) tokens.push_back(token);
    text.remove_prefix(token.text.size());
  }
  tokens.emplace_back();
  return tokens;
}

// Finds the tokens that name a table in a statement, in either dialect.
std::vector<const sql::Token*> NamedTables(const std::vector<sql::Token>& tokens) {
  struct Level {                // of parentheses
    bool is_statement = false;  // FROM also occurs in functions
    bool lists_tables = false;
  };
  std::vector<Level> levels(1);
  std::vector<const sql::Token*> tables;
  bool is_in_head = tokens[0].IsAnyOf({"BEFORE", "AFTER", "INSTEAD"});
  for (size_t i = 1; i + 1 < tokens.size(); ++i) {
    const sql::Token &token = tokens[i], &previous = tokens[i - 1];
    if (token.Is("(")) levels.emplace_back();
    if (token.Is(")") && levels.size() > 1) levels.pop_back();
    Level& level = levels.back();
    level.is_statement |= token.IsAnyOf({"SELECT", "DELETE", "UPDATE"});
    if (token.IsAnyOf({";", "SELECT", "SET", "WHERE", "GROUP", "HAVING", "WINDOW", "ORDER", "LIMIT",
                       "DUPLICATE", "CONFLICT"})) {
      level.lists_tables = false;
    }
    const bool begins_list =
        !is_in_head && (token.IsAnyOf({"JOIN", "STRAIGHT_JOIN"}) ||
                        (token.Is("FROM") && level.is_statement && !previous.Is("DISTINCT")) ||
                        (token.Is("UPDATE") && !previous.IsAnyOf({"KEY", "DO", "FOR"})));
    level.lists_tables |= begins_list;
    const bool precedes_table = is_in_head ? token.Is("ON")
                                           : begins_list || token.IsAnyOf({"INSERT", "REPLACE"}) ||
                                                 (token.Is(",") && level.lists_tables);
    if (!precedes_table) continue;
    is_in_head = false;
    while (tokens[i + 1].IsAnyOf({"INTO", "OR", "IGNORE", "REPLACE", "LOW_PRIORITY"})) ++i;
    if (i + 3 < tokens.size() && tokens[i + 2].Is(".")) i += 2;
    if (tokens[i + 1].CanBeName() && !tokens[i + 1].Is("DUAL")) tables.push_back(&tokens[++i]);
  }
  return tables;
}

// The present name of each renamed table, by its old one in lower case. SQLite writes a new name in
// double quotes. The translation keeps the order in which the source first names those tables.
std::map<std::string, std::string> RenamedTables(const std::vector<const sql::Token*>& in_source,
                                                 const std::vector<const sql::Token*>& in_stored) {
  std::set<std::string> unchanged;
  for (const sql::Token* table : in_stored) {
    if (table->text[0] != '"') unchanged.insert(table->FoldedName());
  }
  const auto others = [&](const std::vector<const sql::Token*>& tables) {
    std::set<std::string> seen = unchanged;
    std::vector<std::string> names;
    for (const sql::Token* table : tables) {
      if (seen.insert(table->FoldedName()).second) names.push_back(Unquoted(*table));
    }
    return names;
  };
  const std::vector<std::string> old = others(in_source), present = others(in_stored);
  std::map<std::string, std::string> renamed;
  // If the lists do not match, only the first table is certain: that of a trigger's head.
  const bool is_first_renamed = !old.empty() && !present.empty() &&
                                !unchanged.contains(in_source[0]->FoldedName()) &&
                                !unchanged.contains(in_stored[0]->FoldedName());
  const size_t count = old.size() == present.size() ? old.size() : is_first_renamed ? 1 : 0;
  for (size_t i = 0; i < count; ++i) {
    if (old[i] != present[i]) renamed[Lower(old[i])] = present[i];
  }
  return renamed;
}

}  // namespace

std::string WithPresentNames(std::string_view source, std::string_view stored) {
  const std::vector<sql::Token> tokens = SplitDefinition(source, /*is_mysql=*/true);
  const std::vector<sql::Token> stored_tokens = SplitDefinition(stored, /*is_mysql=*/false);
  const std::vector<const sql::Token*> tables = NamedTables(tokens);
  const auto renamed = RenamedTables(tables, NamedTables(stored_tokens));
  std::string text;
  const char* copied = source.data();
  for (size_t i = 0; i + 1 < tokens.size(); ++i) {
    const sql::Token& token = tokens[i];
    const auto name = token.CanBeName() ? renamed.find(token.FoldedName()) : renamed.end();
    if (name == renamed.end()) continue;
    const bool is_qualifier = tokens[i + 1].Is(".") && !token.IsAnyOf({"NEW", "OLD"});
    if (!is_qualifier && !std::ranges::binary_search(tables, &token)) continue;
    text.append(copied, token.text.data()).append(Quoted(name->second));
    copied = token.text.data() + token.text.size();
  }
  return text.append(copied, source.data() + source.size());
}

}  // namespace sextant::schema
