// See sqlite_message.h.
#include "sql/text/sqlite_message.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>

#include "common/base/text.h"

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

bool IsNotNullFailure(std::string_view message) {
  return message.starts_with("NOT NULL constraint failed");
}

std::string WithMysqlNumber(int number, std::string_view message) {
  return number == 0 ? std::string(message) : Text("mysql:", number, " ", message);
}

// Elsewhere in a message, the mark would be part of a user's name or value.
uint16_t TakeMysqlNumber(int sqlite_code, std::string* message) {
  constexpr std::string_view kCheck = "CHECK constraint failed: ", kMark = "mysql:";
  constexpr size_t kDigits = 4;
  constexpr int kConstraintTrigger = 1811;  // the user's text, from RAISE()
  std::string_view rest = *message;
  if (rest.starts_with(kCheck) && IsCheckOfType(rest.substr(kCheck.size())))
    rest.remove_prefix(kCheck.size());
  if (sqlite_code == kConstraintTrigger || !rest.starts_with(kMark)) return 0;
  rest.remove_prefix(kMark.size());
  if (rest.find_first_not_of("0123456789") != kDigits || rest[kDigits] != ' ') return 0;
  uint16_t number = 0;
  std::from_chars(rest.data(), rest.data() + kDigits, number);
  // These tell a client what became of its transaction or connection.
  constexpr uint16_t kOfOutcome[] = {1040, 1045, 1053, 1180, 1205, 1213, 1290, 1927};
  if (number < 1000 || std::ranges::count(kOfOutcome, number) > 0) return 0;
  message->erase(0, message->size() - rest.size() + kDigits + 1);
  return number;
}

}  // namespace sextant::sql
