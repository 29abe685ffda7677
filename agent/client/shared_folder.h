// The check that machines have the same folder at a path, as an archive needs.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "agent/core/catalog.h"

namespace sextant::fleet {

// Has one agent put a mark there, and the others look for it. It returns an outcome for each
// machine. NOT_FOUND or PERMISSION_DENIED: it cannot use the folder. Another error: it has not
// told.
std::vector<absl::Status> CheckSharedFolder(const std::vector<MachineReport>& machines,
                                            const std::string& folder);

// Does the agent's part.
absl::Status AnswerFolderProbe(const v1::ProbeFolderRequest& request);

}  // namespace sextant::fleet
