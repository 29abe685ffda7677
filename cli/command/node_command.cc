// `sextant node list`, `restart` and `remove`.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "cli/command/node_removal.h"
#include "cli/command/remote.h"
#include "cli/command/remote_restart.h"
#include "cli/status/machines.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct NodeVerbFlags {
  std::string name;
  int timeout_ms = 60'000;
  std::optional<int> removal_timeout_ms;
};

void PrintNodeOutcome(const GlobalOptions& options, const char* did, const std::string& name) {
  if (options.json()) return PrintJson({{did, name}});
  std::cout << did << " " << name << "\n";
}

absl::Status ListNodes(const GlobalOptions& options, const NodeVerbFlags& /*flags*/) {
  ASSIGN_OR_RETURN(const fleet::RemoteCluster* const cluster, NeedAgents(options));
  if (options.json()) {
    PrintJson({{"machines", MachinesJson(cluster->state())}});
  } else {
    std::cout << DrawMachinesAndServers(cluster->state());
  }
  return absl::OkStatus();
}

absl::Status RestartNode(const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  std::vector<std::pair<std::string, fleet::ServerReport>> found;
  for (const fleet::MachineReport& machine : cluster->machines()) {
    for (const fleet::ServerReport& server : machine.servers()) {
      if (server.name() == flags.name ||
          Text(server.database(), "/", server.name()) == flags.name) {
        found.emplace_back(machine.name(), server);
      }
    }
  }
  if (found.size() != 1) {
    return absl::InvalidArgumentError(
        found.empty()
            ? Text("no node is called '", flags.name, "': `sextant node list` shows the nodes")
            : Text("several databases have a node ", flags.name, ": write DATABASE/", flags.name));
  }
  RemoteRestart restart(cluster, absl::Milliseconds(flags.timeout_ms), absl::Seconds(10));
  RETURN_IF_ERROR(restart.RestartServer(found[0].first, found[0].second));
  PrintNodeOutcome(options, "restarted", flags.name);
  return absl::OkStatus();
}

absl::Status RemoveNode(const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  const absl::Time deadline = flags.removal_timeout_ms.has_value()
                                  ? absl::Now() + absl::Milliseconds(*flags.removal_timeout_ms)
                                  : absl::InfiniteFuture();
  RETURN_IF_ERROR(RemoveMachine(cluster, flags.name, deadline));
  PrintNodeOutcome(options, "removed", flags.name);
  return absl::OkStatus();
}

}  // namespace

void AddNodeCommands(CLI::App* app, Cli* cli) {
  CLI::App* const noun =
      app->add_subcommand("node", "Lists, restarts and removes the machines' nodes.");
  noun->require_subcommand(1);
  const auto flags = std::make_shared<NodeVerbFlags>();
  using Verb = absl::Status (*)(const GlobalOptions&, const NodeVerbFlags&);
  const auto add = [&](const char* name, const char* help, Verb run) {
    return AddClusterVerb(noun, cli, name, help, Reach::kLocalOnly,
                          [cli, flags, run] { return run(cli->options, *flags); });
  };
  add("list", "Lists the machines and their nodes, with versions, disks and certificates.",
      ListNodes);
  CLI::App* const restart =
      add("restart", "Restarts one node. For a writer, that is a failover.", RestartNode);
  restart->add_option("node", flags->name, "Name of the node.")->required();
  restart->add_option("--timeout-ms", flags->timeout_ms, "Time limit for it to serve again.")
      ->capture_default_str()
      ->check(rpc::kAboveZero);
  CLI::App* const remove =
      add("remove",
          "Moves the segments and compute nodes of a machine to others, and removes it. The "
          "machine may be dead.",
          RemoveNode);
  remove->add_option("machine", flags->name, "Name of the machine.")->required();
  remove->add_option("--timeout-ms", flags->removal_timeout_ms, "Time limit [none].")
      ->check(rpc::kAboveZero);
}

}  // namespace sextant::cli
