// MySQL's functions: the SQL that each becomes, and the type of its result.
//
// A function that is not listed is SQLite's own, and is called as it is. Those whose SQL begins
// with "mysql_" are defined in sql/sqlite/mysql_functions.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {

struct Function {
  // When MySQL's meaning replaces that of SQLite's function of the same name.
  enum Use : uint8_t {
    kAlways,
    kWithSchema,     // not in tables, which other programs must be able to read
    kWithSemantics,  // programs rely on SQLite's meaning
  };
  static constexpr int kMany = 127;

  std::string_view name;
  int least, most;  // arguments
  // Its type: Boolean, integer, double (f), text, bytes, json, date, Datetime, Time,
  // that of the first argument (1), that of all arguments (=), or a rule of its own (!).
  char result;
  // $1 is the first argument as it is. The other marks convert it (conversion.h): #1 to a number,
  // !1 to an integer, ?1 to a truth value, @1 to a string, <1 to a date, >1 to a time, &1 to a
  // value within JSON, and =1 to the type of the result. ;1 is a DECIMAL, and /1 a divisor. ~1 is a
  // text, in lower case if the comparison ignores case, and `1 is then its sort key.
  // * for the digit means the remaining arguments. $0 is the name, and $c that of the arguments'
  // collation. $r adds the rules for dates, and $w the same behind the default mode of weeks.
  // ^ marks the place of FILTER and OVER if it is not the end.
  // Empty: SQLite's function of that name, or a rule of the printer.
  std::string_view sql;
  Use use = kAlways;
};

// Null if MySQL has none with this name and number of arguments, or it needs no translation.
const Function* FindFunction(const Expr& call);

// Whether it is a function of MySQL that has no translation.
bool IsMissingFunction(std::string_view name);

// Whether it is a call that combines the rows of a group.
bool IsAggregate(const Expr& expr);
// Whether it has such a call outside its subqueries.
bool HasAggregate(const Expr& expr);

// Whether it gives a number, even if a parameter within it leaves its type unknown.
bool IsNumeric(const Expr& expr);

// The name under which the Schema of a trigger's body has the table of NEW and OLD.
inline constexpr std::string_view kTableOfTrigger{"\0", 1};

// The arguments must have their types.
ValueType TypeOfCall(const Expr& call, bool has_mysql_semantics);
// The digits of the seconds that an argument can have.
uint8_t FractionOf(const Expr& value);
ValueType TypeOfCast(const Expr& cast);
ValueType TypeOfDateSum(const Expr& date, std::string_view unit, const Expr& amount);

// SQLite would look for a key named "*".
void CheckJsonPath(Cursor& cursor, const Expr& path);

// By a name of MySQL or of SQLite. nullopt: it must be refused.
std::optional<sql::Collation> CollationNamed(std::string_view name);

}  // namespace sextant::mysql
