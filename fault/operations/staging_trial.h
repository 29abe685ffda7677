// The operation of `everything` that kills the writer in the middle of a staged commit.
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "fault/operations/backups.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

// The table exists only during the operation. Its last column is equal in all rows at every commit.
inline constexpr char kStagedTable[] = "staged";

// Kills a compute node of the primary, and has it started again.
using KillNode = std::function<absl::Status(const std::string& node)>;

// Rewrites the table until a kill has interrupted its staging, and then once more to the end.
absl::Status KillWhileStaging(Deployment* deployment, Backups* backups, const KillNode& kill);

}  // namespace sextant::fault
