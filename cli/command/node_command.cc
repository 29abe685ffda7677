// `sextant node list`, `explain`, `restart`, `drain` and `remove`.
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/command/node_drain.h"
#include "cli/command/remote.h"
#include "cli/command/remote_restart.h"
#include "cli/fleet/core/records.h"
#include "cli/status/machines.h"
#include "cli/status/placement.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct NodeVerbFlags {
  std::string name;
  std::vector<std::string> names;
  int timeout_ms = 60'000;
  std::optional<int> drain_timeout_ms;
  bool waits = false, is_undo = false;

  absl::Time drain_deadline() const {
    return drain_timeout_ms.has_value() ? absl::Now() + absl::Milliseconds(*drain_timeout_ms)
                                        : absl::InfiniteFuture();
  }
};

absl::Status ListNodes(const GlobalOptions& options, const NodeVerbFlags& /*flags*/) {
  ASSIGN_OR_RETURN(const fleet::RemoteCluster* const cluster, NeedAgents(options));
  return PrintResult(options, {{"machines", MachinesJson(cluster->state())}},
                     DrawMachinesAndServers(cluster->state()));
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
  return PrintResult(options, {{"restarted", flags.name}}, Text("restarted ", flags.name, "\n"));
}

absl::Status ExplainNode(const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  ASSIGN_OR_RETURN(const auto names, fleet::StorageNodesNamed(cluster->catalog(), {flags.name}));
  ASSIGN_OR_RETURN(const v1::PlacementReport report, AwaitPlacement(cluster));
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  std::vector<std::string> texts;
  for (const std::string& name : names) {
    const v1::PlacementReport::Node* const node = fleet::FindNamed(report.nodes(), name);
    if (node == nullptr) {
      return absl::UnavailableError(Text("the controller has not seen ", name, " yet: try again"));
    }
    nodes.push_back(PlacementNodeJson(*node));
    texts.push_back(DrawPlacementNode(report, *node));
  }
  return PrintResult(
      options, {{"nodes", std::move(nodes)}},
      texts.empty() ? flags.name + " has no storage nodes\n" : absl::StrJoin(texts, "\n"));
}

absl::Status DrainNodes(const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  if (flags.is_undo) {
    RETURN_IF_ERROR(cluster->Update(
        [&flags](fleet::Catalog* catalog) { return fleet::UndoDrain(flags.names, catalog); }));
  } else {
    RETURN_IF_ERROR(StartDrain(cluster, flags.names));
  }
  if (flags.waits) RETURN_IF_ERROR(AwaitDrain(cluster, flags.names, flags.drain_deadline()));
  const char* const state = flags.is_undo ? "keeping" : flags.waits ? "drained" : "draining";
  return PrintResult(options, {{state, flags.names}},
                     Text(state, " ", absl::StrJoin(flags.names, ", "),
                          flags.is_undo || flags.waits ? "" : "; --wait shows the progress", "\n"));
}

absl::Status RemoveNode(const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  RETURN_IF_ERROR(RemoveMachine(cluster, flags.name, flags.drain_deadline()));
  return PrintResult(options, {{"removed", flags.name}}, Text("removed ", flags.name, "\n"));
}

}  // namespace

void AddNodeCommands(args::Command* app, Cli* cli) {
  args::Command* const noun =
      AddNoun(app, "node", "Lists, restarts, drains and removes machines and their nodes.");
  const auto flags = std::make_shared<NodeVerbFlags>();
  AddVerb(noun, cli, "list",
          "Lists the machines and their nodes, with versions, disks and certificates.",
          Target::kClusterInDir, ListNodes, flags);
  AddVerb(noun, cli, "explain",
          "Says why the segments of a machine or a storage node move, wait or stay.",
          Target::kClusterInDir, ExplainNode, flags)
      ->add_option("name", flags->name, "Name of the machine or the storage node.")
      ->required();
  args::Command* const restart =
      AddVerb(noun, cli, "restart", "Restarts one node. For a writer, that is a failover.",
              Target::kClusterInDir, RestartNode, flags);
  restart->add_option("node", flags->name, "Name of the node.")->required();
  rpc::AddNumber(restart, "--timeout-ms", &flags->timeout_ms, "Time limit for it to serve again.",
                 rpc::kAboveZero);
  args::Command* const drain =
      AddVerb(noun, cli, "drain", "Moves the segments and compute nodes of machines to others.",
              Target::kClusterInDir, DrainNodes, flags);
  drain->add_option("names", flags->names, "Machines or single storage nodes.")->required();
  args::Option* const wait =
      drain->add_flag("--wait", flags->waits, "Shows the progress until they are empty.");
  drain->add_flag("--undo", flags->is_undo, "Ends the drain. They take segments again.")
      ->excludes(wait);
  drain->add_option("--timeout-ms", flags->drain_timeout_ms, "Time limit of --wait [none].")
      ->check(rpc::kAboveZero);
  args::Command* const remove =
      AddVerb(noun, cli, "remove", "Drains a machine, and removes it. The machine may be dead.",
              Target::kClusterInDir, RemoveNode, flags);
  remove->add_option("machine", flags->name, "Name of the machine.")->required();
  remove->add_option("--timeout-ms", flags->drain_timeout_ms, "Time limit [none].")
      ->check(rpc::kAboveZero);
}

}  // namespace sextant::cli
