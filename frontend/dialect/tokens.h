// Tokens of MySQL's SQL, and the SQL with bound values that a statement becomes.
#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/request/types.h"
#include "sql/session/memory_budget.h"

namespace sextant::mysql {

// Of parentheses. SQLite's parser has a stack of 100 entries, so it takes nothing deeper.
inline constexpr int kMaxNesting = 100;

// A token does not own its text, which is in the source or in a TokenMemory.
struct Token {
  enum Kind : uint8_t {
    kWord,       // a name or keyword, as typed
    kNumber,     // as typed; b'101' is 5
    kName,       // in backticks; without them
    kText,       // a string literal's value
    kBlob,       // the same, in bytes
    kHex,        // the bytes of 0x41 or X'41'
    kParameter,  // ?
    kVariable,   // @@name or @name; with them
    kSymbol,     // an operator
    kEnd,        // of the statement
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
bool EqualsIgnoringCase(std::string_view a, std::string_view b);
// As SQLite has it: what is a word here is one word there.
bool IsWordChar(char c);

// What a statement is given beside its client's parameters.
enum class Fact {
  kLastInsertId,
  kLastRowid,
  kRowCount,
  kFoundRows,
  kConnectionId,
  kUser,
  kLockAnswers,
  kVariable
};
struct Hidden {
  std::optional<Fact> fact;  // or a value
  sql::Value value;          // of kVariable: its name, with @ or @@
  size_t position = 0;       // among all parameters, from 0
};

size_t BytesOf(const Hidden& hidden);

struct Rendered {
  std::string sql;
  size_t parameters = 0;       // of the client
  std::vector<Hidden> hidden;  // by position
  size_t hidden_bytes = 0;

  size_t bytes() const { return sql.size() + hidden_bytes; }
};

}  // namespace sextant::mysql
