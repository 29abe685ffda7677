// What a CREATE TABLE statement means, as a scratch SQLite in memory reads it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "sql/changes/change.h"

namespace sextant::changes {

// `sql` is the table's text in sqlite_schema. It is parsed and not run, so it may name functions
// and collations that are unknown here. DATA_LOSS: it does not define an ordinary table `name`.
absl::StatusOr<Shape> ShapeOf(const std::string& name, const std::string& sql);

}  // namespace sextant::changes
