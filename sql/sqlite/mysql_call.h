// What the files of MySQL's functions share: a call's arguments, and how a function is defined.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "sql/request/value.h"

namespace sextant::sql::mysql_functions {

class Call {
 public:
  Call(sqlite3_context* context, int count, sqlite3_value** values, int rules = 0)
      : context_(context), values_(values, count), rules_(rules) {}

  // The bits of sql/schema/time_scanner.h.
  bool has_rule(int any) const { return (rules_ & any) != 0; }
  size_t size() const { return values_.size(); }
  int type(size_t i) const { return sqlite3_value_type(values_[i]); }
  bool is_null(size_t i) const { return type(i) == SQLITE_NULL; }
  bool is_number(size_t i) const { return type(i) == SQLITE_INTEGER || type(i) == SQLITE_FLOAT; }
  // Each converts the argument as MySQL does. An integer is rounded.
  int64_t integer(size_t i) const;
  double real(size_t i) const { return sqlite3_value_double(values_[i]); }
  std::string_view text(size_t i) const;
  Value value(size_t i) const;

  // The call fails with MySQL's error of this number. Returns NULL, which is ignored then.
  Value Fail(int number, std::string_view message);
  // The same in a strict write. Elsewhere the result is NULL.
  Value Warn(int number, std::string_view message);
  // False: a result of this size is too large, and the call has failed.
  bool HasRoomFor(double bytes);
  void Return(const Value& result);

 private:
  sqlite3_context* const context_;
  const std::span<sqlite3_value*> values_;
  const int rules_;
  bool has_failed_ = false;
};

struct Definition {
  const char* name;
  size_t least;  // arguments
  Value (*function)(Call&);
  bool takes_null = false;  // otherwise a NULL among the arguments makes the result NULL
  // The position of a further argument with rules, or 0. Tables have calls without it, whose
  // results must stay as they are.
  int rules_at = 0;
};

std::span<const Definition> NumberFunctions();
std::span<const Definition> TextFunctions();
std::span<const Definition> CollatedFunctions();
std::span<const Definition> DateFunctions();
std::span<const Definition> JsonFunctions();
std::span<const Definition> JsonSetFunctions();
void DefineAggregates(sqlite3* db);

// A number as MySQL writes it: with so many digits after the point, or as a double if `scale` < 0.
std::string NumberText(const Value& number, int scale);

}  // namespace sextant::sql::mysql_functions
