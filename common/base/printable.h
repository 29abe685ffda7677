// Makes untrusted text safe to print on a terminal or in a log. Core.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sextant {

// Replaces control characters, bidirectional overrides and bytes that are not UTF-8 by visible
// escapes such as \n, \x1b and \u009b. The result is one line. Backslashes stay, so a second pass
// changes nothing.
std::string Printable(std::string_view text);

// The same, but keeps line feeds and tabs. A JSON text stays valid and keeps its value.
std::string PrintableLines(std::string_view text);

// The length of `text` without a last UTF-8 character that is not complete yet.
size_t CompleteUtf8Length(std::string_view text);

}  // namespace sextant
