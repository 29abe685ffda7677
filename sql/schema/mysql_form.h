// Definitions as MySQL 8 shows them: the text of SHOW CREATE, and its parts. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/schema/database.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// Those that are in force, which need not be the declared ones. Empty for a column without text.
std::string_view CollationOf(const Database& database, const Table& table);
std::string_view CollationOf(const Column& column);
std::string_view CharsetOf(std::string_view collation);

// With the defaults of its numbers, and without a display width.
ColumnType ShownType(const Column& column);
std::string ShownExpression(const Expression& expression, const Table& table);
std::string ShownCheck(const Check& check, const Table& table);  // in parentheses
// The value of a literal or the text of an expression; nullopt for NULL.
std::optional<std::string> ShownDefault(const Column& column);
// The column EXTRA of information_schema.COLUMNS.
std::string ShownExtra(const Column& column, const Table& table);

// The primary key first, then the unique ones.
std::vector<const Index*> SortedIndexes(const Table& table);

std::string ShowCreateTable(const Database& database, const Table& table);
// What follows the name in the definition of a view or a trigger.
std::string ShownBody(const Object& object);

}  // namespace sextant::schema
