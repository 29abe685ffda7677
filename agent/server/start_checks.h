// Mistakes that an agent in the background would report only after `sextant start` has returned.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/server/agent_flags.h"
#include "sextant/v1/fleet.pb.h"

namespace sextant::fleet {

inline constexpr char kNeedsJoin[] = "a machine that has not joined a cluster needs --join";

// INVALID_ARGUMENT: a server does not know a key of its configuration file. `folder` has the
// programs; empty: those beside this one.
absl::Status CheckServerConfigs(const AgentFlags& flags, const std::string& folder = "");

// Asks the cluster, if the folder is new and an agent answers. It stores the token, and sets up the
// TLS of this process. FAILED_PRECONDITION: the machine's zone or name does not fit.
absl::Status CheckNewMachineFits(const AgentFlags& flags);

// What an agent answers to a machine that has not joined; empty if none does. The process uses the
// machine's TLS files. UNAVAILABLE: the clocks differ. FAILED_PRECONDITION: the token is revoked.
absl::StatusOr<v1::FleetState> AskBeforeJoining(const v1::KnownCluster& known);

}  // namespace sextant::fleet
