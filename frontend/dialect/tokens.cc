// See tokens.h.
#include "frontend/dialect/tokens.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "sql/request/value_bytes.h"

namespace sextant::mysql {
namespace {

char ToUpper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }

}  // namespace

std::string Upper(std::string_view text) {
  std::string upper(text);
  std::transform(upper.begin(), upper.end(), upper.begin(), ToUpper);
  return upper;
}

bool EqualsIgnoringCase(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return ToUpper(x) == ToUpper(y); });
}

bool IsWordChar(char c) {
  const char upper = ToUpper(c);
  return (upper >= 'A' && upper <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '$' ||
         (c & 0x80) != 0;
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
