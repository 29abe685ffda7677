// See lexer.h.
#include "sql/text/lexer.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/ascii.h"

namespace sextant::sql {
namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

bool IsSpaceByte(char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }
bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsHexDigit(char c) { return absl::ascii_isxdigit(static_cast<unsigned char>(c)); }
bool IsWordByte(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return absl::ascii_isalnum(byte) || c == '_' || c == '$' || byte >= 0x80;
}

char At(std::string_view sql, size_t at) { return at < sql.size() ? sql[at] : '\0'; }

template <typename Predicate>
size_t SkipWhile(std::string_view sql, size_t at, Predicate holds) {
  while (at < sql.size() && holds(sql[at])) ++at;
  return at;
}

// A token that ends with the first `closer` at or after `from`. SQLite stops reading at a NUL.
Token Enclosed(Token::Kind kind, std::string_view sql, size_t from, std::string_view closer) {
  const size_t found = sql.find(closer, from);
  const size_t nul = sql.substr(0, found).find('\0', from);
  if (found != std::string_view::npos && nul == std::string_view::npos) {
    return {kind, sql.substr(0, found + closer.size())};
  }
  return {kind == Token::kComment ? kind : Token::kIllegal, sql.substr(0, nul),
          /*is_unclosed=*/closer != "\n"};
}

// A doubled quote is part of the text.
Token Quoted(Token::Kind kind, std::string_view sql) {
  Token token = Enclosed(kind, sql, 1, sql.substr(0, 1));
  while (!token.is_unclosed && At(sql, token.text.size()) == sql[0]) {
    token = Enclosed(kind, sql, token.text.size() + 1, sql.substr(0, 1));
  }
  return token;
}

Token Number(std::string_view sql) {
  if (sql[0] == '0' && (At(sql, 1) | 0x20) == 'x' && IsHexDigit(At(sql, 2))) {
    return {Token::kNumber, sql.substr(0, SkipWhile(sql, 2, IsHexDigit))};
  }
  size_t end = SkipWhile(sql, 0, IsDigit);
  if (At(sql, end) == '.') end = SkipWhile(sql, end + 1, IsDigit);
  if ((At(sql, end) | 0x20) == 'e') {
    const size_t digits = At(sql, end + 1) == '+' || At(sql, end + 1) == '-' ? end + 2 : end + 1;
    if (IsDigit(At(sql, digits))) end = SkipWhile(sql, digits, IsDigit);
  }
  const size_t word_end = SkipWhile(sql, end, IsWordByte);
  return {word_end == end ? Token::kNumber : Token::kIllegal, sql.substr(0, word_end)};
}

// The name may have the forms of a Tcl variable: $a::b and $a(b).
Token NamedParameter(std::string_view sql) {
  size_t end = 1;
  bool has_name = false;
  while (IsWordByte(At(sql, end)) || sql.substr(end, 2) == "::") {
    has_name |= sql[end] != ':';
    end += sql[end] == ':' ? 2 : 1;
  }
  if (!has_name) return {Token::kIllegal, sql.substr(0, end)};
  if (At(sql, end) != '(') return {Token::kParameter, sql.substr(0, end)};
  end = SkipWhile(sql, end, [](char c) { return c != ')' && c != '\0' && !IsSpaceByte(c); });
  if (At(sql, end) != ')') return {Token::kIllegal, sql.substr(0, end)};
  return {Token::kParameter, sql.substr(0, end + 1)};
}

Token FirstToken(std::string_view sql) {
  if (sql.empty()) return {Token::kEnd, sql};
  const char c = sql[0];
  const char next = At(sql, 1);
  switch (c) {
    case '\0':
      return {Token::kIllegal, sql};
    case '\'':
      return Quoted(Token::kString, sql);
    case '"':
    case '`':
      return Quoted(Token::kQuotedName, sql);
    case '[':
      return Enclosed(Token::kQuotedName, sql, 1, "]");
    case '?':
      return {Token::kParameter, sql.substr(0, SkipWhile(sql, 1, IsDigit))};
    case ':':
    case '@':
    case '$':
    case '#':
      return NamedParameter(sql);
    default:
      break;
  }
  if (IsSpaceByte(c)) return {Token::kSpace, sql.substr(0, SkipWhile(sql, 1, IsSpaceByte))};
  if (sql.starts_with(kByteOrderMark)) return {Token::kSpace, sql.substr(0, kByteOrderMark.size())};
  if (c == '-' && next == '-') return Enclosed(Token::kComment, sql, 2, "\n");
  if (c == '/' && next == '*') return Enclosed(Token::kComment, sql, 2, "*/");
  if ((c == 'x' || c == 'X') && next == '\'') return Enclosed(Token::kBlob, sql, 2, "'");
  if (IsDigit(c) || (c == '.' && IsDigit(next))) return Number(sql);
  if (IsWordByte(c)) return {Token::kWord, sql.substr(0, SkipWhile(sql, 1, IsWordByte))};
  return {Token::kSymbol, sql.substr(0, 1)};
}

}  // namespace

bool Token::Is(std::string_view keyword) const {
  return (kind == kWord || kind == kSymbol) &&
         std::equal(text.begin(), text.end(), keyword.begin(), keyword.end(),
                    [](char c, char upper) {
                      return absl::ascii_toupper(static_cast<unsigned char>(c)) == upper;
                    });
}

bool Token::IsAnyOf(std::initializer_list<std::string_view> keywords) const {
  return std::any_of(keywords.begin(), keywords.end(),
                     [this](std::string_view keyword) { return Is(keyword); });
}

std::string Token::FoldedName() const {
  const std::string_view inner = Unquoted().text;
  const char quote = kind == kWord || text[0] == '[' ? '\0' : text[0];
  std::string name;
  for (size_t i = 0; i < inner.size(); i += inner[i] == quote ? 2 : 1) name += inner[i];
  absl::AsciiStrToLower(&name);
  return name;
}

Token Token::Unquoted() const {
  if (kind != kQuotedName && kind != kString) return *this;
  return {kWord, text.substr(1, text.size() - 2)};
}

Token Lexer::NextRaw() {
  const Token token = FirstToken(rest_);
  rest_.remove_prefix(token.text.size());
  return token;
}

Token Lexer::Next() {
  Token token = NextRaw();
  while (token.IsBlank()) token = NextRaw();
  return token;
}

bool Lexer::Take(std::string_view keyword) {
  Lexer ahead = *this;
  if (!ahead.Next().Is(keyword)) return false;
  *this = ahead;
  return true;
}

}  // namespace sextant::sql
