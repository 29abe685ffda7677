// Parameters: values that .parameter has set, for the statements that name them. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "sextant/v1/sql.pb.h"

namespace sextant::cli {

// A statement's parameters by number, with their signs: :a, @b, $c, ?4.
std::vector<std::string> ParametersIn(std::string_view sql);

// Makes parameters of unistr('...'), for dumps of sqlite3 shells that are younger than the
// server's SQLite, which does not know it. Not for CREATE.
void BindUnicodeTexts(v1::SqlStatement* statement);

// Makes parameters of the long literals in a very long statement: a request carries larger values
// than text, and a blob takes half the bytes. Not for CREATE.
void BindLongLiterals(v1::SqlStatement* statement);

class Parameters {
 public:
  std::map<std::string, v1::SqlValue>& values() { return values_; }
  // Gives a statement a value for each of its parameters: NULL where none was set.
  void Bind(v1::SqlStatement* statement) const;

 private:
  std::map<std::string, v1::SqlValue> values_;
};

}  // namespace sextant::cli
