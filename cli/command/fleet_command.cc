// `sextant fleet status`, `set` and `simulate`.
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "agent/core/fleet_view.h"
#include "agent/placement/simulation.h"
#include "agent/status/placement.h"
#include "agent/status/simulated_fleet.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/flags.h"

namespace sextant::cli {
namespace {

struct FleetSettingFlags {
  std::optional<uint32_t> replace_after_s, copies_per_node;
  std::string balance;
};

absl::Status ShowFleet(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  ASSIGN_OR_RETURN(const v1::PlacementReport report, AwaitPlacement(cluster));
  return PrintResult(options, PlacementJson(report), DrawPlacement(report));
}

absl::Status SetFleet(const GlobalOptions& options, const FleetSettingFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  RETURN_IF_ERROR(cluster->Update([&flags](fleet::Catalog* catalog) {
    const auto settings = [catalog] { return catalog->mutable_placement(); };
    if (flags.replace_after_s) settings()->set_replace_after_s(*flags.replace_after_s);
    if (flags.copies_per_node) settings()->set_copies_per_node(*flags.copies_per_node);
    if (!flags.balance.empty()) settings()->set_balances(flags.balance == "on");
    return absl::OkStatus();
  }));
  const placement::Policy policy = fleet::PolicyOf(cluster->catalog());
  const int64_t seconds = absl::ToInt64Seconds(policy.replace_after);
  return PrintResult(
      options,
      {{"replace_after_s", seconds},
       {"copies_per_node", policy.copies_per_node},
       {"balance", policy.balances}},
      Text("replace-after-s  ", seconds, "\ncopies-per-node  ", policy.copies_per_node,
           "\nbalance          ", policy.balances ? "on" : "off", "\n"));
}

absl::Status SimulateFleet(const GlobalOptions& options, const placement::Scenario& scenario) {
  const fleet::Progress progress = ReportWaits();
  ASSIGN_OR_RETURN(
      const placement::Outcome outcome, placement::Simulate(scenario, [&](int day) {
        progress(day < 0 ? "filling the volumes" : Text("day ", day, " of ", scenario.days));
      }));
  return PrintResult(options, SimulatedFleetJson(scenario, outcome),
                     DrawSimulatedFleet(scenario, outcome));
}

void AddFleetSetVerb(args::Command* noun, Cli* cli) {
  const auto flags = std::make_shared<FleetSettingFlags>();
  args::Command* const set =
      AddVerb(noun, cli, "set", "Changes when and how fast segments move, and shows the settings.",
              Target::kClusterInDir, SetFleet, flags);
  set->add_option("--replace-after-s", flags->replace_after_s,
                  "Time for which a storage node is silent before it is replaced; 0: never [600].")
      ->check(args::Range(0, 30 * 24 * 3600));
  set->add_option("--copies-per-node", flags->copies_per_node,
                  "Number of segments that one storage node copies at once [2].")
      ->check(args::Range(1, 64));
  set->add_option("--balance", flags->balance,
                  "Whether segments move to even out the nodes and to separate hosts [on].")
      ->transform(args::IsMemberInAnyCase({"on", "off"}));
}

void AddFleetSimulateVerb(args::Command* noun, Cli* cli) {
  const auto scenario = std::make_shared<placement::Scenario>();
  args::Command* const verb =
      AddVerb(noun, cli, "simulate",
              "Runs the controller's placement on modelled nodes. It needs no cluster.",
              Target::kNone, SimulateFleet, scenario);
  const auto add = [verb](const char* flag, auto& value, const char* help, auto least, auto most) {
    rpc::AddNumber(verb, flag, &value, help, args::Range(least, most));
  };
  add("--nodes", scenario->nodes, "Number of storage nodes, two on each machine.", 6, 1'200);
  add("--volumes", scenario->volumes, "Number of volumes, of very different sizes.", 1, 10'000);
  add("--days", scenario->days, "Modelled time, in which the volumes double.", 1, 3'650);
  add("--fill-percent", scenario->fill_percent, "Use of the disks at the end.", 1, 80);
  add("--disk-failures", scenario->disk_failures, "Failures of one disk in a year.", 0.0, 2.0);
  add("--reboots", scenario->reboots, "Outages of one machine in a year, of 5 minutes on average.",
      0.0, 50.0);
  add("--zone-outages", scenario->zone_outages, "Outages of a zone in a year, of 2 hours each.",
      0.0, 50.0);
  add("--copysets-per-node", scenario->policy.copysets_per_node,
      "Limit of the copysets of a node, on average. A cluster has 8.", 1, 64);
  rpc::AddByteSize(verb, "--disk-size", &scenario->disk_bytes, "Size of each node's disk.",
                   {.least = 1 << 30, .most = 1ULL << 47});
  rpc::AddByteSize(verb, "--segment-size", &scenario->segment_bytes, "Size of a segment.",
                   {.least = 1 << 20, .most = 1ULL << 40});
  rpc::AddByteSize(verb, "--repair-rate", &scenario->repair_rate,
                   "Bytes of pages that a node copies in a second. The default was measured.",
                   {.least = 1 << 20, .most = 1ULL << 34});
  rpc::AddNumber(verb, "--seed", &scenario->seed, "Equal seeds give equal results.",
                 rpc::kNotNegative);
  AddOutputOption(verb, &cli->options);
}

}  // namespace

void AddFleetCommands(args::Command* app, Cli* cli) {
  args::Command* const noun =
      AddNoun(app, "fleet", "Shows, sets and simulates the placement of segments.");
  AddVerb(noun, cli, "status",
          "Shows the use of zones and storage nodes, groups at risk, and moves.",
          Target::kClusterInDir, ShowFleet);
  AddFleetSetVerb(noun, cli);
  AddFleetSimulateVerb(noun, cli);
}

}  // namespace sextant::cli
