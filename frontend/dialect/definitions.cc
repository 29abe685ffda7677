// See expressions.h: what only definitions of tables have.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/expressions.h"

namespace sextant::mysql {
namespace {

// What says nothing to SQLite, with as many words or values after it; an "=" does not count.
struct Attribute {
  std::string_view name;
  size_t values = 0;
};
constexpr Attribute kColumnAttributes[] = {
    {"UNSIGNED"}, {"SIGNED"}, {"ZEROFILL"}, {"CHARSET", 1}, {"COMMENT", 1}};
constexpr Attribute kTableOptions[] = {{"ENGINE", 1},
                                       {"DEFAULT"},
                                       {"CHARSET", 1},
                                       {"CHARACTER"},
                                       {"SET", 1},
                                       {"COLLATE", 1},
                                       {"COMMENT", 1},
                                       {"AUTO_INCREMENT", 1},
                                       {"ROW_FORMAT", 1},
                                       {"KEY_BLOCK_SIZE", 1},
                                       {"CHECKSUM", 1},
                                       {"PACK_KEYS", 1},
                                       {"STATS_PERSISTENT", 1}};

using At = Tokens::const_iterator;

// Behind the parenthesis that closes the one at `open`, or `end`.
At SkipParentheses(At open, At end) {
  int depth = 0;
  do {
    depth += open->IsSymbol("(") ? 1 : open->IsSymbol(")") ? -1 : 0;
  } while (++open < end && depth > 0);
  return open;
}

template <size_t kSize>
const Attribute* FindAttribute(const Token& token, const Attribute (&attributes)[kSize]) {
  const auto* const found = std::find_if(std::begin(attributes), std::end(attributes),
                                         [&](auto& attribute) { return token.Is(attribute.name); });
  return found != std::end(attributes) ? found : nullptr;
}

bool IsUtf8Collation(const Token& token) {
  return Upper(token.text).starts_with("UTF8") || Upper(token.text) == "BINARY";
}

// One definition between the commas of CREATE TABLE (...), or what ALTER TABLE adds.
absl::Status CopyDefinition(At at, At end, Tokens* out) {
  const auto is = [&](At token, std::string_view word) { return token < end && token->Is(word); };
  // UNIQUE KEY name (columns)
  if (is(at, "UNIQUE") && (is(at + 1, "KEY") || is(at + 1, "INDEX"))) {
    out->push_back(*at);
    at += 2;
    if (at < end && at->IsName()) ++at;
  }
  const bool is_index = (is(at, "KEY") || is(at, "INDEX")) && at + 3 < end && at[1].IsName() &&
                        at[2].IsSymbol("(") && at[3].text.find_first_of("0123456789") != 0;
  if (is_index || is(at, "FULLTEXT") || is(at, "SPATIAL")) {
    return absl::UnimplementedError(
        "an index in a table definition is not supported: use CREATE INDEX name ON table(columns)");
  }
  for (; at < end; ++at) {
    if (is(at, "CHARACTER") && is(at + 1, "SET")) {
      at += 2;
    } else if (is(at, "COLLATE") && at + 1 < end && IsUtf8Collation(at[1])) {
      ++at;
    } else if (is(at, "ON") && is(at + 1, "UPDATE") && at + 2 < end &&
               Upper(at[2].text).starts_with("CURRENT_TIMESTAMP")) {
      return absl::UnimplementedError(
          "ON UPDATE CURRENT_TIMESTAMP is not supported: set the column in a trigger");
    } else if (const Attribute* attribute = FindAttribute(*at, kColumnAttributes);
               attribute != nullptr && !out->empty() && !out->back().IsSymbol("(") &&
               !out->back().IsSymbol(",")) {
      at += std::min<std::ptrdiff_t>(attribute->values, end - at - 1);
    } else {
      out->push_back(*at);
    }
  }
  return absl::OkStatus();
}

// "PRIMARY KEY (name)", as a definition of its own.
std::optional<std::string> LonePrimaryKey(At at, At end) {
  if (end - at >= 2 && at->Is("CONSTRAINT")) at += 2;
  const bool is_one = end - at >= 5 && at[0].Is("PRIMARY") && at[1].Is("KEY") &&
                      at[2].IsSymbol("(") && at[3].IsName() && at[4].IsSymbol(")");
  return is_one ? std::optional(Upper(at[3].text)) : std::nullopt;
}

struct Definition {
  At begin, end;
};

std::vector<Definition> Definitions(At begin, At end) {
  std::vector<Definition> all;
  int depth = 0;
  for (At at = begin; at <= end; ++at) {
    if (at == end || (depth == 0 && at->IsSymbol(","))) {
      all.push_back({begin, at});
      begin = at + 1;
      if (at == end) break;
    }
    depth += at->IsSymbol("(") ? 1 : at->IsSymbol(")") ? -1 : 0;
  }
  return all;
}

bool HasWord(const Definition& definition, std::string_view word) {
  return std::any_of(definition.begin, definition.end,
                     [word](const Token& token) { return token.Is(word); });
}

// A column that counts up is SQLite's INTEGER PRIMARY KEY, and its key is said with it.
absl::Status CopyColumns(At begin, At end, Tokens* out) {
  const std::vector<Definition> all = Definitions(begin, end);
  std::string counter;
  for (const Definition& definition : all) {
    if (HasWord(definition, "AUTO_INCREMENT")) counter = Upper(definition.begin->text);
  }
  bool is_first = true, has_key = false;
  for (const Definition& definition : all) {
    const bool is_counter = !counter.empty() && HasWord(definition, "AUTO_INCREMENT");
    const bool is_its_key =
        !counter.empty() && LonePrimaryKey(definition.begin, definition.end) == counter;
    has_key |= is_its_key || (is_counter && HasWord(definition, "PRIMARY"));
    if (is_its_key) continue;
    if (!std::exchange(is_first, false)) out->push_back({.kind = Token::kSymbol, .text = ","});
    if (is_counter) {
      out->push_back(*definition.begin);
      out->push_back({.kind = Token::kSql, .text = "INTEGER PRIMARY KEY AUTOINCREMENT"});
    } else {
      RETURN_IF_ERROR(CopyDefinition(definition.begin, definition.end, out));
    }
  }
  if (counter.empty() || has_key) return absl::OkStatus();
  return absl::UnimplementedError(
      "an AUTO_INCREMENT column must be the table's only PRIMARY KEY column");
}

}  // namespace

absl::StatusOr<Tokens> TranslateDefinition(const Tokens& tokens, TokenMemory* memory) {
  RETURN_IF_ERROR(memory->Reserve(tokens.size() * (sizeof(Token) + sizeof(Definition))));
  Tokens out;
  out.reserve(tokens.size());
  if (tokens[0].Is("ALTER")) {
    RETURN_IF_ERROR(CopyDefinition(tokens.begin(), tokens.end(), &out));
    return out;
  }
  const auto open = std::find_if(tokens.begin(), tokens.end(),
                                 [](const Token& t) { return t.IsSymbol("(") || t.Is("AS"); });
  if (open == tokens.end() || !open->IsSymbol("(")) return tokens;
  const At behind = SkipParentheses(open, tokens.end());
  if (!(behind - 1)->IsSymbol(")")) return absl::InvalidArgumentError("a \")\" is missing");
  out.assign(tokens.begin(), open + 1);
  RETURN_IF_ERROR(CopyColumns(open + 1, behind - 1, &out));
  out.push_back(*(behind - 1));
  for (At at = behind; at < tokens.end(); ++at) {
    const Attribute* const option = FindAttribute(*at, kTableOptions);
    if (option == nullptr) {
      out.push_back(*at);  // WITHOUT ROWID, STRICT, or SQLite says what it does not know
      continue;
    }
    if (option->values > 0 && at + 1 < tokens.end() && at[1].IsSymbol("=")) ++at;
    at += std::min<std::ptrdiff_t>(option->values, tokens.end() - at - 1);
    if (at + 1 < tokens.end() && at[1].IsSymbol(",")) ++at;
  }
  return out;
}

}  // namespace sextant::mysql
