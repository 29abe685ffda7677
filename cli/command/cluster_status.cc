// Gathering and printing the status, once or until interrupted.
#include "cli/command/cluster_status.h"

#include <unistd.h>

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "agent/core/archiving.h"
#include "agent/status/machines.h"
#include "agent/status/placement.h"
#include "cli/command/cluster_edge.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/database_views.h"
#include "cli/command/region_list.h"
#include "cli/command/remote.h"
#include "cli/command/terminal.h"
#include "client/admin/cluster_poll.h"
#include "client/admin/status_client.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"
#include "local-cluster/regions.h"
#include "status/draw.h"
#include "status/local_nodes.h"

namespace sextant::cli {
namespace {

bool IsRunning(const ClusterState& state, const std::string& address) {
  return std::ranges::any_of(state.nodes, [&](const NodeState& node) {
    return node.listen == address && StateOf(node.process) == ProcessState::kRunning;
  });
}

// Asks those again that had no answer in time though they run: they may be busy. One that is paused
// delays nobody.
template <typename Ask>
auto AskBusy(const ClusterState& state, const std::vector<std::string>& addresses, const Ask& ask) {
  constexpr int kRounds = 5;
  auto answers = ask(addresses);
  for (int round = 1; round < kRounds; ++round) {
    std::vector<size_t> late;
    std::vector<std::string> again;
    for (size_t i = 0; i < answers.size(); ++i) {
      if (!admin::IsLate(answers[i].status()) || !IsRunning(state, addresses[i])) continue;
      late.push_back(i);
      again.push_back(addresses[i]);
    }
    if (late.empty()) break;
    auto more = ask(again);
    for (size_t i = 0; i < late.size(); ++i) answers[late[i]] = std::move(more[i]);
  }
  return answers;
}

admin::ClusterStatus AskCluster(const ClusterState& state) {
  std::future<std::vector<admin::StorageAnswer>> storage = std::async(std::launch::async, [&state] {
    return AskBusy(state, state.StorageAddresses(), [&state](const auto& addresses) {
      return admin::AskStorageNodesOf(state.volume(), addresses);
    });
  });
  const std::vector<std::string> addresses = state.ComputeAddresses();
  auto statuses =
      AskBusy(state, addresses, [](const auto& some) { return admin::AskComputeNodes(some); });
  std::vector<ComputeNodeAnswer> compute;
  for (size_t i = 0; i < addresses.size(); ++i) {
    compute.push_back({addresses[i], std::move(statuses[i])});
  }
  return admin::MakeClusterStatus(LocalNodes(state), storage.get(), compute);
}

// Nobody is asked: whoever answers at its addresses is not of this folder.
admin::ClusterStatus StatusOfStopped(const ClusterState& state) {
  const absl::Status stopped = absl::UnavailableError("it is stopped");
  std::vector<ComputeNodeAnswer> compute;
  for (const std::string& address : state.ComputeAddresses()) compute.push_back({address, stopped});
  return admin::MakeClusterStatus(
      LocalNodes(state),
      std::vector<admin::StorageAnswer>(state.StorageAddresses().size(), stopped), compute);
}

// The nodes are asked even if no agent answers, for they outlive their agents.
absl::StatusOr<admin::ClusterStatus> AskRemoteCluster(GlobalOptions options) {
  options.remote->Refresh().IgnoreError();
  RETURN_IF_ERROR(SelectRemoteDatabase(&options));
  const fleet::FleetState& state = options.remote->state();
  const fleet::DatabaseRecord& database = *fleet::FindDatabase(
      state.catalog(), options.database.empty() ? kMainDatabase : options.database);
  admin::KnownNodes known{.has_agents = true};
  for (const fleet::PlacedServer& node : fleet::StorageNodesOf(state.catalog(), state.machines())) {
    known.storage.push_back({{.name = node.server->name(), .address = node.server->listen()},
                             node.machine->zone(),
                             {}});
  }
  const std::vector<fleet::PlacedServer> compute =
      fleet::ComputeNodesOf(database, state.machines());
  for (const fleet::PlacedServer& node : compute) {
    known.compute.push_back({.name = node.server->name(), .address = node.server->listen()});
  }
  constexpr absl::Duration kTimeout = absl::Seconds(3);
  const auto ask_storage = [&](const std::vector<std::string>& addresses) {
    return admin::AskStorageNodesOf(VolumeId(database.volume()), addresses, kTimeout);
  };
  const auto ask_compute = [&] {
    return admin::AskEach(fleet::AddressesOf(compute),
                          {.method = rpc::kComputeStatusMethod, .timeout = kTimeout});
  };
  const auto holders = fleet::HoldersOf(database, state.catalog(), state.machines());
  return admin::PollCluster(std::move(known), {holders.begin(), holders.end()},
                            {ask_storage, ask_compute});
}

std::string DrawFleetAndMachines(const fleet::FleetState& state) {
  const v1::PlacementReport* const report = fleet::PlacementOf(state);
  std::string warnings;
  for (const std::string& warning : fleet::ArchiveWarnings(state)) {
    warnings += Text("warning: ", Printable(warning), "\n");
  }
  return Text("\n",
              report != nullptr ? DrawPlacementSummary(*report)
                                : "fleet    unknown: no controller is heard\n",
              "\n", DrawMachines(state), warnings);
}

bool IsStopped(const admin::ClusterStatus& cluster) {
  const auto is_stopped = [](const auto& node) {
    return IsProcessIn(node, ProcessState::kStopped);
  };
  return is_stopped(cluster.writer) &&
         std::all_of(cluster.nodes.begin(), cluster.nodes.end(), is_stopped) &&
         std::all_of(cluster.readers.begin(), cluster.readers.end(), is_stopped);
}

std::string Render(const GlobalOptions& options, const admin::ClusterStatus& cluster,
                   const std::optional<EdgeView>& edge, const std::vector<DatabaseView>& others,
                   bool watch) {
  if (options.json()) {
    nlohmann::ordered_json json = admin::ClusterJson(cluster);
    if (edge.has_value()) json["edge"] = EdgeJson(*edge);
    if (!others.empty()) json["databases"] = DatabasesJson(others);
    if (options.remote != nullptr) {
      const v1::PlacementReport* const report = fleet::PlacementOf(options.remote->state());
      json["fleet"] = report != nullptr ? PlacementJson(*report) : nlohmann::ordered_json();
      json["machines"] = MachinesJson(options.remote->state());
      json["archive_warnings"] = fleet::ArchiveWarnings(options.remote->state());
    }
    return PrintableLines(JsonText(json, watch ? kOneLine : 2)) + "\n";
  }
  if (IsStopped(cluster) && (!edge.has_value() || edge->process == ProcessState::kStopped)) {
    const std::string dir = Printable(options.dir);
    return Text("the cluster in ", dir, " is stopped; its data is kept: `sextant cluster up --dir ",
                dir, "` starts it\n");
  }
  const DrawStyle style = StyleOfStdout();
  return DrawCluster(cluster, style) + (edge.has_value() ? DrawEdge(*edge, style) : "") +
         (others.empty() ? "" : "\n" + DrawDatabases(others)) +
         (options.remote == nullptr ? "" : DrawFleetAndMachines(options.remote->state()));
}

// Only the folder of a local cluster tells of an edge.
std::optional<EdgeView> LocalEdge(const GlobalOptions& options) {
  if (!options.endpoints.empty()) return std::nullopt;
  const absl::StatusOr<ClusterState> state = LoadState(options.dir);
  if (!state.ok() || !state->edge.has_value()) return std::nullopt;
  return ObserveEdge(*state->edge);
}

std::string DrawEdgesOf(const std::vector<Region>& regions) {
  std::string text;
  for (const Region& region : regions) {
    if (!region.state.edge.has_value()) continue;
    text += Text(Printable(region.name), " ",
                 DrawEdge(ObserveEdge(*region.state.edge), StyleOfStdout()));
  }
  return text;
}

// Appends what is known to *text, with its control characters escaped. An error means that the
// status is unknown, or with a text that a part of it is.
absl::Status AppendStatus(const GlobalOptions& options, bool watch, std::string* text) {
  if (options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(options.dir));
    if (!regions.empty()) {
      ASSIGN_OR_RETURN(const admin::RegionViews views, RegionsOf(options));
      *text += PrintableLines(TextOf(views, options, /*is_one_of_many=*/watch));
      if (!options.json()) *text += DrawEdgesOf(regions);
      return admin::FirstRefusal(views);
    }
  }
  ASSIGN_OR_RETURN(admin::ClusterStatus cluster, GatherStatus(options));
  std::vector<DatabaseView> others;
  if (options.endpoints.empty() || (options.remote != nullptr && options.database.empty())) {
    ASSIGN_OR_RETURN(others, ObserveNamedDatabases(options));
  }
  if (cluster.writer.status.has_archive()) {
    AddShardsToArchive(others, cluster.writer.status.mutable_archive());
  }
  *text += Render(options, cluster, LocalEdge(options), others, watch);
  return cluster.refusal;
}

absl::Status ShowClusterStatus(const GlobalOptions& options) {
  std::string text;
  absl::Status status = AppendStatus(options, /*watch=*/false, &text);
  WriteUnescaped(text);
  return status;
}

// Outlasts an outage. A rejected login ends it, so that a monitor notices.
absl::Status WatchClusterStatus(const GlobalOptions& options, absl::Duration interval) {
  const bool clears = !options.json() && isatty(STDOUT_FILENO) == 1;
  for (;; absl::SleepFor(interval)) {
    std::string text;
    absl::Status status = AppendStatus(options, /*watch=*/true, &text);
    if (text.empty()) {
      if (admin::IsLoginRejected(status)) return status;
      const std::string error(status.message());
      text = PrintableLines(options.json() ? JsonText(nlohmann::json{{"error", error}}) : error);
      text += "\n";
    }
    if (clears) {  // home, text, then clear what is left below: no flicker
      text = Text("\x1b[H", absl::StrReplaceAll(text, {{"\n", "\x1b[K\n"}}), "\x1b[J");
    } else if (!options.json()) {
      text += "\n";
    }
    if (!WriteUnescaped(text)) return absl::OkStatus();  // the reader of the pipe has gone
  }
}

absl::Status RunStatus(const GlobalOptions& options, const StatusFlags& flags) {
  return flags.watch ? WatchClusterStatus(options, absl::Milliseconds(flags.interval_ms))
                     : ShowClusterStatus(options);
}

}  // namespace

absl::StatusOr<admin::ClusterStatus> GatherStatus(const GlobalOptions& options) {
  if (options.remote != nullptr) return AskRemoteCluster(options);
  if (!options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> compute, AskAllComputeNodes(options));
    RETURN_IF_ERROR(compute[admin::FindWriter(compute)].status.status());
    return admin::MakeClusterStatus({}, {}, compute);
  }
  ASSIGN_OR_RETURN(const ClusterState state, LoadState(options.dir));
  RETURN_IF_ERROR(SpeakTo(options.dir, state));
  return state.is_stopped() ? StatusOfStopped(state) : AskCluster(state);
}

void AddStatusVerb(args::Command* noun, Cli* cli, StatusFlags* flags) {
  args::Command* const verb =
      AddVerb(noun, cli, "status",
              "Shows the zones, each segment's state, SCL and lag, VCL and VDL; for a "
              "folder with regions, the state of each region.",
              Target::kDatabase, RunStatus, flags);
  verb->add_flag("--watch", flags->watch, "Repeats the status until interrupted.");
  rpc::AddNumber(verb, "--interval-ms", &flags->interval_ms, "Time between two updates.",
                 rpc::kAboveZero);
}

}  // namespace sextant::cli
