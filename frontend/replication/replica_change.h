// The statements with which a MySQL replica follows a schema change. They give it the same table as
// a new first copy would, but for defaults.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/changes/change.h"
#include "sql/changes/deriver.h"

namespace sextant::replication {

// Which rows the replica needs after those statements.
changes::Alteration AlterationOf(const changes::SchemaChange& alter);
// Errors: those of ReplicaTableOf.
absl::StatusOr<std::vector<std::string>> ChangeSql(const changes::SchemaChange& change);

}  // namespace sextant::replication
