// The command line of `sextant start`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/host_port.h"
#include "common/rpc/flags.h"

namespace sextant::fleet {

inline constexpr char kStartHelp[] =
    "Runs this machine's agent, which joins a cluster and keeps the machine's storage nodes, "
    "compute nodes and edge running.";

struct AgentFlags {
  std::vector<std::string> join;
  std::string zone, name, host_id;
  std::string dir = "/var/lib/sextant";
  bool shares_dir = false;
  std::string listen = "0.0.0.0:7000";
  std::string advertise;
  std::string mysql_listen, http_listen;
  std::string token_file, tls_cert, tls_ca;
  std::vector<std::string> tls_hosts;
  bool is_insecure = false;
  std::optional<int> storage_nodes;
  bool has_no_compute = false, has_no_edge = false;
  std::string storage_config, compute_config, edge_config;
  std::string adopt;
  bool installs_service = false, runs_in_background = false;
  bool forwards_logs = false;
  rpc::LogOptions log{.process = "agent"};

  HostPort bound;  // by CheckAgentFlags: `listen`
};

void AddAgentFlags(args::Command* app, AgentFlags* flags);
// Fills in what follows from the flags. INVALID_ARGUMENT: what is wrong, and what would be right.
absl::Status CheckAgentFlags(AgentFlags* flags);

// A name is part of those of folders, nodes and certificates.
absl::Status CheckLabel(const char* flag, const std::string& label);
std::string HostName();

}  // namespace sextant::fleet
