// See literals.h.
#include "shards/router/literals.h"

#include <charconv>
#include <cstdint>
#include <utility>

#include "sql/text/lexer.h"

namespace sextant::shard {
namespace {

constexpr double kWithoutSlot = 0.5;

// Elsewhere a literal may be a name, or the position of a column as in ORDER BY +1.
bool IsOperandAfter(const sql::Token& second_last, const sql::Token& last) {
  if (last.IsAnyOf({"=", "<", ">"})) return true;
  return last.IsAnyOf({"+", "-"}) && second_last.CanBeName() && !second_last.Is("BY");
}

sql::Value NumberOf(std::string_view text) {
  int64_t integer = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result read = std::from_chars(text.data(), end, integer);
  if (read.ec != std::errc() || read.ptr != end) return kWithoutSlot;
  return integer;
}

// x'0a0b'
sql::Value BlobOf(std::string_view text) {
  sql::Blob blob;
  for (size_t at = 2; at + 2 < text.size(); at += 2) {
    unsigned char byte = 0;
    std::from_chars(&text[at], &text[at + 2], byte, 16);
    blob.bytes += static_cast<char>(byte);
  }
  return blob;
}

}  // namespace

std::optional<Parameterized> Parameterize(std::string_view sql) {
  Parameterized made;
  const char* copied = sql.data();
  sql::Token second_last;
  sql::Token last;
  sql::Lexer lexer(sql);
  for (sql::Token token = lexer.Next(); token.kind != sql::Token::kEnd; token = lexer.Next()) {
    if (token.kind == sql::Token::kParameter) return std::nullopt;
    const bool is_number = token.kind == sql::Token::kNumber;
    const bool is_blob = token.kind == sql::Token::kBlob;
    if ((is_number || is_blob || token.kind == sql::Token::kString) &&
        IsOperandAfter(second_last, last)) {
      made.sql.append(copied, token.text.data()).append("? ");
      made.values.push_back(is_number ? NumberOf(token.text)
                            : is_blob ? BlobOf(token.text)
                                      : token.FoldedName());
      copied = token.text.data() + token.text.size();
    }
    second_last = std::exchange(last, token);
  }
  if (made.values.empty()) return std::nullopt;
  made.sql.append(copied, sql.data() + sql.size());
  return made;
}

}  // namespace sextant::shard
