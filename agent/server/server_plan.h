// Which servers a machine runs, and with which flags. It does no I/O.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "agent/core/catalog.h"
#include "agent/server/adopted.h"
#include "agent/server/agent_flags.h"
#include "common/rpc/tls.h"
#include "local-cluster/launch_command.h"

namespace sextant::fleet {

// What is fixed while an agent runs.
struct MachineSetup {
  AgentFlags flags;
  std::string dir;
  rpc::TlsFiles tls;
  std::vector<AdoptedServer> adopted;
  std::vector<std::string> own_variables;  // of the environment, which servers do not get
};

struct MachineNow {
  const Catalog& catalog;
  std::string host;  // at which others reach the machine
  cli::Binaries programs;
  bool owns_name = false;           // no other machine has it, as far as is known
  bool has_catalog_volume = false;  // of a plan: all its segments exist
  bool has_edge_login = false;
  std::vector<std::string> running;  // the keys of servers that have a process
};

struct ServerSpec {
  std::string key;      // unique in the folder, also over time; it names the ready file
  ServerReport server;  // its name, kind, addresses and database
  cli::LaunchOptions launch;
};

struct ServerPlan {
  std::vector<ServerSpec> servers;
  absl::Status trouble;  // why one is missing
};

// Gives new compute nodes their ports in *state.
ServerPlan PlanServers(const MachineSetup& setup, const MachineNow& now, v1::MachineState* state);

std::string StorageNodeName(const std::string& machine, int index);
std::string FleetFilePath(const std::string& dir);
std::string PlacementFilePath(const std::string& dir);
std::string LoginsPath(const std::string& dir);
// Where the agent keeps AdoptedServer::settings.
std::string SettingsPath(const std::string& dir, const AdoptedServer& adopted);

}  // namespace sextant::fleet
