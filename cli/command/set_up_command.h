// `sextant cluster init`, for a command that has started the agents itself.
#pragma once

#include "absl/status/status.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/set_up.h"

namespace sextant::cli {

// Prints the machines when the cluster serves. Repeating it changes nothing.
absl::Status InitCluster(const GlobalOptions& options, const SetUpFlags& flags);

}  // namespace sextant::cli
