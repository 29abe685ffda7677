// Finds an ENUM that a definition uses as a number. Core.
//
// MySQL takes the position of its value there. The expressions of a definition are translated
// without the types of the columns, so SQLite would take its text for 0.
#pragma once

#include "absl/status/status.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// Refuses such a generated column, check or key of `after`, unless `before` has it too.
absl::Status CheckEnumUse(const Table& before, const Table& after);

}  // namespace sextant::schema
