// Finds the rows that a unique key would take for equal once its columns have other collations.
// Core.
#pragma once

#include "sql/schema/database.h"
#include "sql/schema/steps.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// Adds a query for each such key, which fails with error 1062 and names the rows. They must run
// while the table is as `before`.
void CheckCollisions(const Object& object, const Table& before, const Table& after, Steps* steps);

}  // namespace sextant::schema
