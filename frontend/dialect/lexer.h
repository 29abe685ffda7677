// Lexer: takes MySQL's SQL text apart by MySQL's rules.
//
// It decides what is a literal and what is not. SQLite's SQL is written only from tokens, so what a
// program has escaped for MySQL stays a value. Characters that would let SQLite see other tokens
// ("[", ":", "$" before a name) are refused.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {

class Lexer {
 public:
  Lexer(std::string_view source, TokenMemory* memory) : source_(source), memory_(*memory) {}

  // kEnd for a semicolon, with it as the text, and at the end of the source.
  // INVALID_ARGUMENT: the text cannot be read, and why.
  absl::StatusOr<Token> Next();
  size_t offset() const { return at_; }

 private:
  char Peek(size_t ahead = 0) const {
    return at_ + ahead < source_.size() ? source_[at_ + ahead] : '\0';
  }
  bool Has(std::string_view text) const { return source_.substr(at_).starts_with(text); }
  Token Make(Token::Kind kind, std::string_view text);
  absl::StatusOr<Token> MakeKept(Token::Kind kind, std::string text);

  absl::Status SkipBlanks();
  absl::Status SkipComment();
  absl::Status BeginExecuted();
  absl::StatusOr<std::string_view> Quoted();
  absl::StatusOr<Token> ReadName();
  absl::StatusOr<Token> ReadText();
  absl::StatusOr<Token> ReadVariable();
  absl::StatusOr<Token> ReadWord();
  absl::StatusOr<Token> ReadIntroduced(std::string_view charset);
  absl::StatusOr<Token> ReadDigits(std::string_view digits, bool is_hex);
  absl::StatusOr<Token> ReadSymbol();
  bool SkipNumber();

  const std::string_view source_;
  TokenMemory& memory_;
  size_t at_ = 0;
  size_t begin_ = 0;  // of the token under way
  int depth_ = 0;
  bool has_space_ = false;
  bool follows_name_ = false;
  bool is_in_executed_ = false;
};

}  // namespace sextant::mysql
