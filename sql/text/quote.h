// The quoting of names and strings in SQL text. Core.
#pragma once

#include <string>
#include <string_view>

namespace sextant::sql {

// Encloses the text in `quote` and doubles each `quote` inside it: 'it''s', "a""b".
inline std::string InQuotes(std::string_view text, char quote) {
  std::string quoted(1, quote);
  quoted.reserve(text.size() + 2);
  for (size_t at = 0; (at = text.find(quote)) != std::string_view::npos; text.remove_prefix(at + 1))
    quoted.append(text.substr(0, at + 1)).push_back(quote);
  quoted.append(text);
  quoted.push_back(quote);
  return quoted;
}

}  // namespace sextant::sql
