// Servers that were set up with configuration files and static lists, and that an agent now runs.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "agent/server/agent_flags.h"

namespace sextant::fleet {

struct AdoptedServer {
  std::string config;   // the path of its file
  ServerReport server;  // its name, kind and database, and its addresses as they are bound
  std::string data_dir;
  std::vector<std::string> hosts;  // of its certificate
  // The text of a configuration file with its settings, but not its lists and its certificate.
  std::string settings;
};

// Those in --adopt. Files without a node's name are samples, and are passed over.
// INVALID_ARGUMENT: there is none, or one does not fit the flags.
absl::StatusOr<std::vector<AdoptedServer>> ReadAdoptedServers(const AgentFlags& flags);

}  // namespace sextant::fleet
