// The dialect in which a table was defined, and the mark that stores it in CREATE TABLE. Core.
//
// The columns of a table of MySQL's dialect have MySQL's types. Releases up to 0.4.0 stored no
// mark, and told such a table by the layout of its text. That rule remains for a text without a
// mark, so a new table of SQLite's dialect gets a mark only if the rule would mistake it.
#pragma once

#include <string>
#include <string_view>

namespace sextant::sql {

enum class Dialect { kSqlite, kMysql };

// A comment, which stands between the table's name and its opening parenthesis.
std::string_view MarkOf(Dialect dialect);

// Of a table's text in sqlite_schema.
Dialect DialectOf(std::string_view create);

// The text with the mark of `dialect`, if it has no mark and its dialect would otherwise depend on
// its layout. Any statement but CREATE TABLE with a list of columns stays as it is.
std::string WithDialect(std::string create, Dialect dialect);

// The same for a statement that a client has written in SQLite's dialect.
std::string WithOwnDialect(std::string statement);

}  // namespace sextant::sql
