// Tokens: MySQL's SQL text taken apart by MySQL's rules, and put together again by SQLite's.
//
// Here it is decided what is a literal and what is not. Text is written only from tokens, each in a
// form that SQLite reads as this one token: what a program has escaped for MySQL stays a value.
// Characters that would let SQLite see other tokens ("[", ":", "$" before a name) are refused.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/sql/types.h"

namespace sextant::mysql {

struct Token {
  enum Kind : uint8_t {
    kWord,       // a name, keyword or number, as typed
    kName,       // in backticks; without them
    kText,       // a string literal's value
    kBlob,       // the same, in bytes
    kParameter,  // ?
    kVariable,   // @@name or @name; with them
    kSymbol,     // an operator
    kSql,        // SQL of our own
    kHidden,     // a value that is known when the statement runs: see Hidden
  };
  Kind kind = kWord;
  bool has_space = false;  // before it
  std::string text;
  size_t begin = 0, end = 0;  // in the source

  bool Is(std::string_view keyword) const;  // in any case; `keyword`: in upper case
  bool IsSymbol(std::string_view symbol) const { return kind == kSymbol && text == symbol; }
  bool IsName() const { return kind == kWord || kind == kName; }
};
using Tokens = std::vector<Token>;

std::string Upper(std::string_view text);

// The next statement, up to its semicolon, and takes it off *source; empty: there is none.
// INVALID_ARGUMENT: it cannot be read, and why. A trigger's body has semicolons of its own.
absl::StatusOr<Tokens> TakeStatement(std::string_view* source);

// What a statement is given beside its client's parameters, which come first.
enum class Fact { kLastInsertId, kRowCount };
struct Hidden {
  std::optional<Fact> fact;  // or a value
  sql::Value value;
};

struct Rendered {
  std::string sql;
  size_t parameters = 0;       // of the client
  std::vector<Hidden> hidden;  // and those that follow
};
// `takes_parameters`: false in definitions, which SQLite keeps as text.
Rendered Render(const Tokens& tokens, bool takes_parameters = true);

// The token kHidden for a fact.
Token FactToken(Fact fact);

}  // namespace sextant::mysql
