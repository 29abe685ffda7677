// Mistakes that an agent in the background would report only after `sextant start` has returned.
#pragma once

#include "absl/status/status.h"
#include "cli/fleet/agent/agent_flags.h"

namespace sextant::fleet {

// INVALID_ARGUMENT: a server does not know a key of its configuration file.
absl::Status CheckServerConfigs(const AgentFlags& flags);

// Asks the cluster, if the folder is new and an agent answers. It stores the token, and sets up the
// TLS of this process. FAILED_PRECONDITION: the machine's zone or name does not fit.
absl::Status CheckNewMachineFits(const AgentFlags& flags);

}  // namespace sextant::fleet
