// Lexer: splits SQLite's SQL into tokens by the rules of SQLite's own tokenizer. Core.
//
// It allocates nothing and reads each byte a constant number of times. Tokens are views into the
// input, and every byte of the input belongs to exactly one token.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

namespace sextant::sql {

struct Token {
  enum Kind {
    kEnd,
    kSpace,  // includes a byte order mark, which SQLite skips before any token
    kComment,
    kWord,        // a keyword or a name
    kQuotedName,  // "a", `a` or [a]; SQLite reads "a" as a string if no column has that name
    kString,
    kBlob,
    kNumber,
    kParameter,  // ?, ?12, :a, @a, $a
    kSymbol,     // any other single byte
    kIllegal,    // an unclosed quote, a malformed number, or a NUL byte and all text after it
  };
  Kind kind = kEnd;
  std::string_view text;
  bool is_unclosed = false;  // the input ends inside this quote or block comment

  // Whether this is the given keyword, in any letter case, or the given symbol. Pass upper case.
  bool Is(std::string_view keyword) const;
  bool IsAnyOf(std::initializer_list<std::string_view> keywords) const;
  bool IsBlank() const { return kind == kSpace || kind == kComment; }
  // A quoted name or a string without its outer quotes; any other token unchanged. Doubled quotes
  // stay doubled.
  Token Unquoted() const;
  // SQLite takes a string for a name where only a name can stand.
  bool CanBeName() const { return kind == kWord || kind == kQuotedName || kind == kString; }
  // That name without its quotes, in lower case as SQLite compares names: ASCII only.
  std::string FoldedName() const;
};

class Lexer {
 public:
  explicit Lexer(std::string_view sql) : rest_(sql) {}

  // The next token that is not blank; kEnd at the end of the input.
  Token Next();
  // The next token, even if it is blank.
  Token NextRaw();
  Token Peek() const { return Lexer(*this).Next(); }
  // Consumes the next token if it is this keyword or symbol.
  bool Take(std::string_view keyword);

  // The text after the last token that was consumed.
  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
};

}  // namespace sextant::sql
