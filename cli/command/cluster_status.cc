// `sextant cluster status`: gathers a ClusterStatus and prints it, once or until interrupted.
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/command/terminal.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/cluster/cluster_edge.h"
#include "cli/operations/regions/region_list.h"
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

struct StatusFlags {
  bool watch = false;
  int interval_ms = 1000;
};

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
    ClusterOf(options)->AddMachinesTo(&json);
    return PrintableLines(JsonText(json, watch ? kOneLine : 2)) + "\n";
  }
  if (IsStopped(cluster) && (!edge.has_value() || edge->process == ProcessState::kStopped)) {
    const std::string dir = Printable(options.dir);
    return Text("the cluster in ", dir, " is stopped; its data is kept: `sextant cluster up --dir ",
                dir, "` starts it\n");
  }
  const DrawStyle style = StyleOfStdout();
  return DrawCluster(cluster, style) + (edge.has_value() ? DrawEdge(*edge, style) : "") +
         (others.empty() ? "" : "\n" + DrawDatabases(others)) + ClusterOf(options)->MachinesText();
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
  ASSIGN_OR_RETURN(admin::ClusterStatus cluster, ClusterOf(options)->GatherStatus());
  std::vector<DatabaseView> others;
  if (options.endpoints.empty() || (!options.has_given_endpoints() && options.database.empty())) {
    ASSIGN_OR_RETURN(others, ObserveDatabases(options, /*with_main=*/false));
  }
  if (cluster.writer.status.has_archive()) {
    AddShardsToArchive(others, cluster.writer.status.mutable_archive());
  }
  *text += Render(options, cluster, LocalEdge(options), others, watch);
  return cluster.refusal;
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
  if (flags.watch) return WatchClusterStatus(options, absl::Milliseconds(flags.interval_ms));
  std::string text;
  absl::Status status = AppendStatus(options, /*watch=*/false, &text);
  WriteUnescaped(text);
  return status;
}

}  // namespace

void AddStatusVerb(args::Command* noun, Cli* cli) {
  const auto flags = std::make_shared<StatusFlags>();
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
