// RENAME TABLE. Core.
//
// SQLite's views and triggers follow a table that is renamed, and MySQL's keep its old name. That
// matters most when another table takes the name, as at the end of an online migration.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sql/schema/database.h"
#include "sql/schema/steps.h"
#include "sql/text/schema_edit.h"

namespace sextant::schema {

// With mysql_semantics, a name that a view uses may not be given up.
absl::Status CheckNoViews(const Database& database, std::string_view table);

// Returns a warning, which may be empty.
absl::StatusOr<std::string> RenameTables(const Database& database,
                                         const sql::SchemaEdits& renamings, Steps* steps);

}  // namespace sextant::schema
