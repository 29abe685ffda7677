// `sextant start --service`: hands the agent to systemd.
#pragma once

#include "absl/status/status.h"
#include "agent/server/agent_flags.h"

namespace sextant::fleet {

// FAILED_PRECONDITION: there is no systemd or no package. PERMISSION_DENIED: it takes root.
absl::Status CheckMayInstallService(const AgentFlags& flags);

// Stores the token, writes the flags that `app` has parsed to the service's configuration file, and
// starts the service, or restarts it. FAILED_PRECONDITION: it does not start.
absl::Status InstallService(const args::Command& app, const AgentFlags& flags);

}  // namespace sextant::fleet
