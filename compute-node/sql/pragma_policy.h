// What becomes of PRAGMAs that set something: those that would change how pages reach the log have
// no effect, and are answered with the value in force.
#pragma once

#include <string>
#include <string_view>

namespace sextant::sql {

struct PragmaVerdict {
  enum Kind {
    kPass,    // SQLite does what it always does
    kAnswer,  // done: `text` is the result; empty: there is none
    kRefuse,  // an error: `text` says why and what to do instead
  };
  Kind kind = kPass;
  std::string text;
};

// `value` is null for `PRAGMA name`. Names are compared without case.
PragmaVerdict JudgePragma(std::string_view name, const char* value);

// Whether SQLite takes the value as off.
bool IsOff(std::string_view value);

// SQLite names the column of a file's answer after its value. This restores the name for a query of
// journal_mode, and returns `name` for all other statements.
const char* ShownColumnName(const char* sql, const char* name);

}  // namespace sextant::sql
