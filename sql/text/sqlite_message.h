// ParseSqliteMessage: what is wrong with a statement, read from SQLite's error message. Core.
//
// SQLite reports all mistakes in a statement's text with the one code SQLITE_ERROR. This is the
// only place that reads its messages. Every other decision uses codes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sextant::sql {

enum class Mistake {
  kOther,
  kSyntax,
  kNoSuchTable,
  kNoSuchColumn,
  kNoSuchFunction,
  kNoSuchIndex,
  kNoSuchSavepoint,
  kAmbiguousColumn,
  kDuplicateColumn,
  kAlreadyExists,
  kValueCount,  // a row has more or fewer values than there are columns
  kWrongCall,   // of a function that exists
  // A limit is exceeded:
  kTooDeep,
  kTooManyParameters,
  kTooManyColumns,  // or terms of ORDER BY or GROUP BY
  kTooManySelects,
  kTooManyArguments,
  kTooManyTriggerLevels,
  kPatternTooLong,
};

struct SqliteMessage {
  Mistake mistake = Mistake::kOther;
  // The wrong name or token of the statement itself, as a view into the message; may be empty.
  std::string_view subject;
};

SqliteMessage ParseSqliteMessage(std::string_view message);
// ALTER TABLE reports this failure with the code of RAISE().
bool IsNotNullFailure(std::string_view message);

// SQLite raises nothing but a text for a SQL function or a check. So MySQL's number goes in front
// of it, as in "mysql:1406 Data too long". 0: there is no number.
std::string WithMysqlNumber(int number, std::string_view message);
// Takes that number off the message of an error with this extended code. 0: it has none.
uint16_t TakeMysqlNumber(int sqlite_code, std::string* message);
// How the name of an ENUM's check begins.
inline constexpr std::string_view kEnumCheck = "mysql:1265 Data truncated for column '";
// The same for the checks of sql/schema/fit.h.
inline constexpr std::string_view kRangeCheck = "mysql:1264 Out of range value for column '";
inline constexpr std::string_view kLengthCheck = "mysql:1406 Data too long for column '";
inline bool IsCheckOfType(std::string_view name) {
  return name.starts_with(kEnumCheck) || name.starts_with(kRangeCheck) ||
         name.starts_with(kLengthCheck);
}

}  // namespace sextant::sql
