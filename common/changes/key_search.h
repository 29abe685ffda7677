// Finds a key in the b-tree of a table's primary key. Internal to common/changes.
#pragma once

#include "absl/status/statusor.h"
#include "common/changes/tree_diff.h"

namespace sextant::changes {

// As KeyIndex::Has.
absl::StatusOr<bool> HasKey(const Database& database, const Tree& table, const sql::Row& key);

}  // namespace sextant::changes
