// See agent_flags.h.
#include "agent/server/agent_flags.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "agent/client/agent_calls.h"
#include "agent/server/ports.h"
#include "common/args/command.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

// Servers run in the agent's folder, and a service starts in another one than its command did.
args::Option* AddPath(args::Command* app, const char* name, std::string* path, const char* type,
                      const char* help) {
  const auto make_absolute = [](std::string& given) {
    if (!given.empty()) given = std::filesystem::absolute(given).lexically_normal().string();
    return std::string();
  };
  return app->add_option(name, *path, help)
      ->transform(args::CheckBy(make_absolute))
      ->type_name(type);
}

void AddNetworkFlags(args::Command* app, AgentFlags* flags) {
  app->add_option("--listen", flags->listen,
                  "Address of the agent. Its servers listen on the same host, on the 999 ports "
                  "that follow.")
      ->type_name("HOST[:PORT]")
      ->capture_default_str();
  app->add_option("--advertise", flags->advertise,
                  "Name or address at which other machines reach this one [that of --listen, or "
                  "of the interface that leads to --join].")
      ->type_name("HOST");
  app->add_option("--mysql-listen", flags->mysql_listen,
                  "Address of the edge for MySQL clients [port 3306 at the host of --listen].")
      ->type_name("HOST:PORT");
  app->add_option("--http-listen", flags->http_listen,
                  "Address of the edge for HTTP clients [port 8080 at the host of --listen].")
      ->type_name("HOST:PORT");
}

void AddSecurityFlags(args::Command* app, AgentFlags* flags) {
  args::Option* const token =
      app->add_option("--token-file", flags->token_file,
                      "File from `sextant token create`, or - for standard input. It is needed "
                      "until the machine has a certificate of its own.")
          ->type_name("FILE");
  app->add_option("--tls-host", flags->tls_hosts,
                  "Other names for the machine's certificate, such as that of a load balancer.")
      ->type_name("HOST[,...]")
      ->delimiter(',');
  args::Option* const cert =
      AddPath(app, "--tls-cert", &flags->tls_cert, "FILE",
              "PEM file of a certificate and its key from your own authority, in place of a token. "
              "You renew it; it is reloaded when it changes.");
  args::Option* const ca =
      AddPath(app, "--tls-ca", &flags->tls_ca, "FILE", "PEM file of that authority.");
  cert->needs(ca)->excludes(token);
  ca->needs(cert);
  app->add_flag("--insecure", flags->is_insecure,
                "Runs without TLS. Whoever reaches the machine's ports controls the cluster.")
      ->excludes(token)
      ->excludes(cert);
}

void AddServerFlags(args::Command* app, AgentFlags* flags) {
  app->add_option("--storage-nodes", flags->storage_nodes,
                  "Number of storage nodes on this machine [2; with --adopt, 0].")
      ->check(args::Range(0, kMaxStorageNodes));
  app->add_flag("--no-compute", flags->has_no_compute, "Takes no compute nodes.");
  app->add_flag("--no-edge", flags->has_no_edge, "Runs no edge.");
  AddPath(app, "--storage-config", &flags->storage_config, "FILE",
          "Configuration file with settings for the storage nodes.");
  AddPath(app, "--compute-config", &flags->compute_config, "FILE",
          "Configuration file with settings for the compute nodes.");
  AddPath(app, "--edge-config", &flags->edge_config, "FILE",
          "Configuration file with settings for the edge.");
  AddPath(app, "--adopt", &flags->adopt, "DIR",
          "Runs the servers whose configuration files are in this folder, with their names, ports "
          "and data.");
}

absl::Status CheckListener(const char* flag, int port, const HostPort& bound,
                           std::string* address) {
  if (address->empty()) *address = JoinHostPort(bound.host, port);
  if (ParseHostPort(*address).value_or(HostPort()).port != 0) return absl::OkStatus();
  return absl::InvalidArgumentError(Text(flag, " ", *address, " is not HOST:PORT"));
}

}  // namespace

void AddAgentFlags(args::Command* app, AgentFlags* flags) {
  app->add_option("--join", flags->join,
                  "Agents of the cluster; this one may be among them. A name may have several "
                  "addresses. It is needed until the machine has joined.")
      ->type_name("HOST[:PORT][,...]")
      ->delimiter(',');
  app->add_option(
         "--zone", flags->zone,
         "Availability zone of this machine, one of three. `sextant node move` changes it.")
      ->type_name("NAME")
      ->required();
  app->add_option("--name", flags->name, "Name of this machine [its host name at the first start].")
      ->type_name("NAME");
  app->add_option("--host-id", flags->host_id,
                  "Equal for machines that fail together, such as containers [the host name].")
      ->type_name("NAME");
  AddPath(app, "--dir", &flags->dir, "DIR", "Folder of the data, the certificate and the logs.")
      ->capture_default_str();
  app->add_flag("--share-dir", flags->shares_dir,
                "Uses the first subfolder of --dir that no other agent uses. The machines are "
                "called ZONE, ZONE-2 and so on.");
  AddNetworkFlags(app, flags);
  AddSecurityFlags(app, flags);
  AddServerFlags(app, flags);
  args::Option* const service = app->add_flag(
      "--service", flags->installs_service,
      "Writes these flags to /etc/sextant/agent.yaml, and starts the systemd service `sextant`.");
  app->add_flag("--background", flags->runs_in_background,
                "Returns when the agent listens. Its log is DIR/logs/agent.log.")
      ->excludes(service)
      ->configurable(false);
  service->configurable(false);
  app->add_flag("--forward-logs", flags->forwards_logs,
                "Copies the lines of the servers' logs to the agent's own.");
  app->add_option("--log-level", flags->log.level, "Lowest level that is logged.")
      ->check(args::IsMember({"trace", "debug", "info", "warn", "error", "off"}))
      ->capture_default_str();
  app->add_option("--log-format", flags->log.format, "Format of log lines.")
      ->check(args::IsMember({"text", "json"}))
      ->capture_default_str();
}

absl::Status CheckLabel(const char* flag, const std::string& label) {
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-'; };
  if (!label.empty() && label.size() <= 56 && label.front() != '-' && label != "ca" &&
      label != "ca-key" && std::ranges::all_of(label, is_allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      Text("'", label, "' cannot be used as ", flag, ": give up to 56 letters, digits and \"-\""));
}

std::string HostName() {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  return name.data();
}

absl::Status CheckAgentFlags(AgentFlags* flags) {
  for (std::string& address : flags->join) {
    ASSIGN_OR_RETURN(address, AgentAddress(address));
  }
  ASSIGN_OR_RETURN(flags->listen, AgentAddress(flags->listen));
  flags->bound = ParseHostPort(flags->listen).value_or(HostPort());
  if (flags->bound.port > UINT16_MAX - kPortsOfMachine) {
    return absl::InvalidArgumentError(
        Text("--listen ", flags->listen, " leaves no room for the ports of the servers"));
  }
  RETURN_IF_ERROR(CheckLabel("--zone", flags->zone));
  if (!flags->name.empty()) RETURN_IF_ERROR(CheckLabel("--name", flags->name));
  if (flags->shares_dir && (!flags->name.empty() || flags->runs_in_background)) {
    return absl::InvalidArgumentError("--share-dir works without --name and --background");
  }
  if (ParseHostPort(flags->advertise).has_value() &&
      std::ranges::count(flags->advertise, ':') == 1) {
    return absl::InvalidArgumentError("--advertise takes a host without a port");
  }
  if (flags->host_id.empty()) flags->host_id = HostName();
  if (!flags->storage_nodes.has_value()) flags->storage_nodes = flags->adopt.empty() ? 2 : 0;
  for (const std::string& config :
       {flags->storage_config, flags->compute_config, flags->edge_config}) {
    if (config.empty() || access(config.c_str(), R_OK) == 0) continue;
    return absl::InvalidArgumentError(Text("cannot read the configuration file ", config));
  }
  RETURN_IF_ERROR(CheckListener("--mysql-listen", 3306, flags->bound, &flags->mysql_listen));
  return CheckListener("--http-listen", 8080, flags->bound, &flags->http_listen);
}

}  // namespace sextant::fleet
