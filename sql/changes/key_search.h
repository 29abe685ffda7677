// Finds a key in the b-tree of a table's primary key. Internal to sql/changes.
#pragma once

#include "absl/status/statusor.h"
#include "sql/changes/tree_diff.h"

namespace sextant::changes {

// As KeyIndex::Has.
absl::StatusOr<bool> HasKey(const Database& database, const Tree& table, const sql::Row& key);

}  // namespace sextant::changes
