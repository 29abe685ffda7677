// See tokens.h.
#include "frontend/dialect/tokens.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/status.h"
#include "sql/request/value_bytes.h"

namespace sextant::mysql {

std::string Upper(std::string_view text) {
  return absl::AsciiStrToUpper(absl::string_view(text.data(), text.size()));
}

bool EqualsIgnoringCase(std::string_view a, std::string_view b) {
  return std::ranges::equal(
      a, b, [](char x, char y) { return absl::ascii_toupper(x) == absl::ascii_toupper(y); });
}

bool IsWordChar(char c) {
  return absl::ascii_isalnum(c) || c == '_' || c == '$' || (c & 0x80) != 0;
}

size_t BytesOf(const Hidden& hidden) {
  return sizeof(Hidden) + sql::TextOrBlobOf(hidden.value).size();
}

bool Token::Is(std::string_view keyword) const {
  return kind == kWord && EqualsIgnoringCase(text, keyword);
}

absl::StatusOr<std::string*> TokenMemory::Keep(std::string text) {
  constexpr size_t kNodeBytes = sizeof(std::string) + 2 * sizeof(void*);
  RETURN_IF_ERROR(Reserve(kNodeBytes + text.capacity()));
  return &texts_.emplace_front(std::move(text));
}

}  // namespace sextant::mysql
