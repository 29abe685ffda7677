// See printable.h.
#include "common/base/printable.h"

#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"

namespace sextant {
namespace {

bool IsUtf8Continuation(char c) { return (static_cast<uint8_t>(c) & 0xc0) == 0x80; }

// Of the sequence that begins with this byte.
size_t Utf8Length(char first) {
  const auto byte = static_cast<uint8_t>(first);
  return byte < 0xc0 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}

// The character at the start of `text`; nullopt if it is malformed, overlong or a surrogate.
std::optional<uint32_t> DecodeUtf8(std::string_view text) {
  constexpr uint32_t kLowest[] = {0, 0, 0x80, 0x800, 0x10000};  // by length
  const size_t length = Utf8Length(text[0]);
  const auto first = static_cast<uint8_t>(text[0]);
  if (first < 0x80) return first;
  if (length == 1 || first >= 0xf8 || text.size() < length) return std::nullopt;
  uint32_t code = first & (0x7fu >> length);
  for (size_t i = 1; i < length; ++i) {
    if (!IsUtf8Continuation(text[i])) return std::nullopt;
    code = code << 6 | (static_cast<uint8_t>(text[i]) & 0x3fu);
  }
  const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
  if (code < kLowest[length] || code > 0x10ffff || is_surrogate) return std::nullopt;
  return code;
}

// DEL, the C1 controls, Unicode's line separators, and the marks that reorder a line.
bool IsControlAboveC0(uint32_t code) {
  return (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string EscapeControls(std::string_view text, bool keeps_layout) {
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const std::optional<uint32_t> code = DecodeUtf8(text);
    const size_t length = code.has_value() ? Utf8Length(text[0]) : 1;
    const char first = text[0];
    if (first == '\n') {
      shown += keeps_layout ? "\n" : "\\n";
    } else if (first == '\t') {
      shown += keeps_layout ? "\t" : "\\t";
    } else if (first == '\r') {
      shown += "\\r";
    } else if (!code.has_value() || *code < ' ') {
      absl::StrAppend(&shown, "\\x", absl::Hex(static_cast<uint8_t>(first), absl::kZeroPad2));
    } else if (IsControlAboveC0(*code)) {
      absl::StrAppend(&shown, "\\u", absl::Hex(*code, absl::kZeroPad4));
    } else {
      shown += text.substr(0, length);
    }
    text.remove_prefix(length);
  }
  return shown;
}

}  // namespace

std::string Printable(std::string_view text) { return EscapeControls(text, false); }
std::string PrintableLines(std::string_view text) { return EscapeControls(text, true); }

size_t CompleteUtf8Length(std::string_view text) {
  for (size_t back = 1; back <= 3 && back <= text.size(); ++back) {
    const size_t at = text.size() - back;
    if (!IsUtf8Continuation(text[at])) return Utf8Length(text[at]) > back ? at : text.size();
  }
  return text.size();
}

}  // namespace sextant
