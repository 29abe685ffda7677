// Tokens: MySQL's SQL text taken apart by MySQL's rules, and put together again by SQLite's.
//
// Here it is decided what is a literal and what is not. Text is written only from tokens, each in a
// form that SQLite reads as this one token: what a program has escaped for MySQL stays a value.
// Characters that would let SQLite see other tokens ("[", ":", "$" before a name) are refused.
#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/sql/memory_budget.h"
#include "common/sql/types.h"

namespace sextant::mysql {

// Of parentheses. SQLite's parser has a stack of 100 entries, so it takes nothing deeper.
inline constexpr int kMaxNesting = 100;

// A bulk INSERT has about one token for each byte, so a token is kept small. It does not own its
// text, which is in the source or in a TokenMemory.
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
  Kind kind : 4 = kWord;
  bool has_space : 1 = false;             // before it
  uint64_t begin : 28 = 0, end : 28 = 0;  // in the source, which no protocol lets exceed 32 MiB
  std::string_view text;

  bool Is(std::string_view keyword) const;  // in any case; `keyword`: in upper case
  bool IsSymbol(std::string_view symbol) const { return kind == kSymbol && text == symbol; }
  bool IsName() const { return kind == kWord || kind == kName; }
};
static_assert(sizeof(Token) <= 24);
using Tokens = std::vector<Token>;

// The memory for translating one statement. It counts against --sql-memory and must outlive the
// tokens. RESOURCE_EXHAUSTED: the budget is used up.
class TokenMemory {
 public:
  absl::Status Reserve(size_t bytes) { return reservation_.Grow(bytes); }
  // Stores the text of a token that differs from its source, such as a string with escapes.
  absl::StatusOr<std::string*> Keep(std::string text);

 private:
  sql::MemoryReservation reservation_;
  std::forward_list<std::string> texts_;
};

std::string Upper(std::string_view text);

// The next statement, up to its semicolon, and takes it off *source; empty: there is none.
// INVALID_ARGUMENT: it cannot be read, and why. A trigger's body has semicolons of its own.
absl::StatusOr<Tokens> TakeStatement(std::string_view* source, TokenMemory* memory);

// What a statement is given beside its client's parameters.
enum class Fact { kLastInsertId, kRowCount };
struct Hidden {
  std::optional<Fact> fact;  // or a value
  sql::Value value;
  size_t position = 0;  // among all parameters, from 0
};

struct Rendered {
  std::string sql;
  size_t parameters = 0;       // of the client
  std::vector<Hidden> hidden;  // by position
  size_t hidden_bytes = 0;

  size_t bytes() const { return sql.size() + hidden_bytes; }
};

// Writes tokens as SQLite's SQL. Parameters are a plain "?", because SQLite looks up each "?N" in a
// list, which takes quadratic time.
class Renderer {
 public:
  // `takes_parameters`: false in definitions, which SQLite keeps as text.
  explicit Renderer(bool takes_parameters) : takes_parameters_(takes_parameters) {}

  void Add(const Token& token);
  size_t bytes() const { return out_.bytes(); }
  Rendered Take() { return std::move(out_); }

 private:
  void Write(const Token& token, std::string_view text);
  void Hide(const Token& token, Hidden hidden);

  const bool takes_parameters_;
  Rendered out_;
};

// As a Renderer that takes no parameters.
std::string RenderAsText(std::span<const Token> tokens);

// The token kHidden for a fact.
Token FactToken(Fact fact);

}  // namespace sextant::mysql
