// Resolves HOST:PORT/DATABASE for callers that poll compute nodes without a client::Directory.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace sextant::admin {

// Returns `endpoints`, with the present compute nodes in place of each address of a database. It
// sends nothing if there is no such address. NOT_FOUND: the agents know no such database.
// UNAVAILABLE: none of them answers, or the database has no compute node now.
absl::StatusOr<std::vector<std::string>> ResolveEndpoints(
    const std::vector<std::string>& endpoints);

}  // namespace sextant::admin
