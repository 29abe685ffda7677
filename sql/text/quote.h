// The quoting of names and strings in SQL text. Core.
#pragma once

#include <string>
#include <string_view>

namespace sextant::sql {

// Encloses the text in `quote` and doubles each `quote` inside it: 'it''s', "a""b".
inline std::string InQuotes(std::string_view text, char quote) {
  std::string quoted(1, quote);
  quoted.reserve(text.size() + 2);
  for (const char c : text) quoted.append(c == quote ? 2 : 1, c);
  quoted.push_back(quote);
  return quoted;
}

}  // namespace sextant::sql
