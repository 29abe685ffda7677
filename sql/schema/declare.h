// Declare: checks a table that a client of MySQL has defined or altered, and completes it for
// SQLite. Core.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "sql/request/value.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// Gives the new columns their declared types, collations and defaults, names the constraints, and
// with `has_mysql_semantics` adds the indexes that MySQL makes for foreign keys. Returns a warning
// if that setting would make a difference, or if another collation serves for one that is named.
absl::StatusOr<std::string> Declare(Table* table, bool has_mysql_semantics);

// The value of a default that is a literal.
std::optional<sql::Value> LiteralValue(std::string_view sql);
std::string LiteralSql(const sql::Value& value);

}  // namespace sextant::schema
