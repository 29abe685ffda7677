// ParseSqliteMessage: what is wrong with a statement, read from SQLite's error message. Core.
//
// SQLite reports all mistakes in a statement's text with the one code SQLITE_ERROR. This is the
// only place that reads its messages. Every other decision uses codes.
#pragma once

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

}  // namespace sextant::sql
