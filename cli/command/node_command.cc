// `sextant node list`, `explain`, `restart`, `stop`, `start`, `drain`, `move` and `remove`.
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/core/records.h"
#include "agent/server/agent_flags.h"
#include "agent/status/machines.h"
#include "agent/status/placement.h"
#include "cli/operations/cluster/node_control.h"
#include "cli/operations/cluster/node_drain.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct NodeVerbFlags {
  std::string name, zone;
  std::vector<std::string> names;
  int timeout_ms = 60'000;
  std::optional<int> drain_timeout_ms;
  bool waits = false, is_undo = false, is_without_disk = false;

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
  RETURN_IF_ERROR(RestartNamedNode(cluster, flags.name, absl::Milliseconds(flags.timeout_ms)));
  return PrintResult(options, {{"restarted", flags.name}}, Text("restarted ", flags.name, "\n"));
}

absl::Status SetNodeRunning(bool runs, const GlobalOptions& options, const NodeVerbFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  RETURN_IF_ERROR(StartOrStopNode(cluster, flags.name, runs, flags.is_without_disk,
                                  absl::Milliseconds(flags.timeout_ms)));
  const char* const done = runs ? "started" : "stopped";
  return PrintResult(options, {{done, flags.name}}, Text(done, " ", flags.name, "\n"));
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

absl::Status MoveNode(const GlobalOptions& options, const NodeVerbFlags& flags) {
  RETURN_IF_ERROR(fleet::CheckLabel("--zone", flags.zone));
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  RETURN_IF_ERROR(MoveMachine(cluster, flags.name, flags.zone, flags.drain_deadline()));
  return PrintResult(options, {{"moved", flags.name}, {"zone", flags.zone}},
                     Text(flags.name, " is in zone ", flags.zone, "\n"));
}

void AddStopAndStart(args::Command* noun, Cli* cli, const std::shared_ptr<NodeVerbFlags>& flags) {
  args::Command* const stop = AddVerb(
      noun, cli, "stop", "Stops one node until `node start`, also across restarts of its machine.",
      Target::kClusterInDir, std::bind_front(SetNodeRunning, /*runs=*/false), flags);
  args::Command* const start =
      AddVerb(noun, cli, "start", "Starts a stopped node, and waits until it serves.",
              Target::kClusterInDir, std::bind_front(SetNodeRunning, /*runs=*/true), flags);
  for (args::Command* verb : {stop, start}) {
    verb->add_option("node", flags->name, "Name of the node.")->required();
    rpc::AddNumber(verb, "--timeout-ms", &flags->timeout_ms, "Time limit.", rpc::kAboveZero);
  }
  start->add_flag("--without-disk", flags->is_without_disk,
                  "Starts a storage node in its folder although its disk is not mounted there.");
}

}  // namespace

void AddNodeCommands(args::Command* app, Cli* cli) {
  args::Command* const noun = AddNoun(
      app, "node", "Lists, stops, starts, drains, moves and removes machines and their nodes.");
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
  AddStopAndStart(noun, cli, flags);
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
  args::Command* const move =
      AddVerb(noun, cli, "move", "Drains a machine, and gives it another zone.",
              Target::kClusterInDir, MoveNode, flags);
  move->add_option("machine", flags->name, "Name of the machine.")->required();
  move->add_option("--zone", flags->zone, "Its new zone.")->type_name("NAME")->required();
  move->add_option("--timeout-ms", flags->drain_timeout_ms, "Time limit [none].")
      ->check(rpc::kAboveZero);
  args::Command* const remove =
      AddVerb(noun, cli, "remove", "Drains a machine, and removes it. The machine may be dead.",
              Target::kClusterInDir, RemoveNode, flags);
  remove->add_option("machine", flags->name, "Name of the machine.")->required();
  remove->add_option("--timeout-ms", flags->drain_timeout_ms, "Time limit [none].")
      ->check(rpc::kAboveZero);
}

}  // namespace sextant::cli
