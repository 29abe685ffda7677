// See sqlite_message.h.
#include "sql/text/sqlite_message.h"

#include <cstddef>
#include <optional>

namespace sextant::sql {
namespace {

struct Pattern {
  std::string_view phrase;
  Mistake mistake;
  // Set if the subject follows the phrase: what comes after the subject.
  std::optional<std::string_view> end = std::nullopt;
};
constexpr Pattern kPatterns[] = {
    {"near \"", Mistake::kSyntax, "\": syntax error"},
    {"syntax error", Mistake::kSyntax},
    {"incomplete input", Mistake::kSyntax},
    {"unrecognized token", Mistake::kSyntax},
    {"no such table", Mistake::kNoSuchTable},
    {"no such column: ", Mistake::kNoSuchColumn, ""},
    {"has no column named", Mistake::kNoSuchColumn},
    {"no such function: ", Mistake::kNoSuchFunction, ""},
    {"no such index", Mistake::kNoSuchIndex},
    {"no such savepoint", Mistake::kNoSuchSavepoint},
    {"ambiguous column name: ", Mistake::kAmbiguousColumn, ""},
    {"duplicate column", Mistake::kDuplicateColumn},
    {"already exists", Mistake::kAlreadyExists},
    {"values for", Mistake::kValueCount},
    {"values were supplied", Mistake::kValueCount},
    {"misuse of aggregate: ", Mistake::kWrongCall, "()"},
    {"wrong number of arguments to function ", Mistake::kWrongCall, "()"},
    {"parser stack overflow", Mistake::kTooDeep},
    {"too many SQL variables", Mistake::kTooManyParameters},
    {"too many columns", Mistake::kTooManyColumns},
    {"too many terms in compound SELECT", Mistake::kTooManySelects},
    {"too many terms in ", Mistake::kTooManyColumns},
    {"too many arguments on function", Mistake::kTooManyArguments},
    {"too many levels of trigger recursion", Mistake::kTooManyTriggerLevels},
    {"LIKE or GLOB pattern too complex", Mistake::kPatternTooLong}};

}  // namespace

// The earliest phrase counts, because a later one may be part of a name.
SqliteMessage ParseSqliteMessage(std::string_view message) {
  SqliteMessage parsed;
  size_t earliest = std::string_view::npos;
  for (const Pattern& pattern : kPatterns) {
    const size_t at = message.find(pattern.phrase);
    if (at >= earliest) continue;
    earliest = at;
    // Other text before the phrase of a limit may be a user's.
    parsed = {at > 0 && pattern.mistake >= Mistake::kTooDeep ? Mistake::kOther : pattern.mistake};
    // After a prefix such as "error in view v: ", the subject is not in the statement.
    if (at > 0 || !pattern.end.has_value()) continue;
    const std::string_view rest = message.substr(pattern.phrase.size());
    parsed.subject = rest.substr(0, rest.rfind(*pattern.end));
  }
  return parsed;
}

}  // namespace sextant::sql
