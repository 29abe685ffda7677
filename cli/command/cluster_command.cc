// `sextant cluster ...`: verbs that change the processes of a local cluster. Status has its own
// file.
#include <algorithm>
#include <iostream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "agent/local/machine_list.h"
#include "cli/command/cluster_addresses.h"
#include "cli/command/cluster_machines.h"
#include "cli/command/context.h"
#include "cli/command/database_command.h"
#include "cli/command/engine_option.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/cluster/node_roles.h"
#include "cli/operations/databases/named_databases.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/regions/region_relay.h"
#include "cli/operations/regions/region_start.h"
#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/regions.h"
#include "local-cluster/zone_latencies.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

using Names = std::vector<std::string>;
using Json = nlohmann::ordered_json;

// Flags of all verbs; each verb reads its own.
struct ClusterFlags {
  RequestedSettings settings{.default_readers = kUsualReaders};
  Names targets;
  Names regions, latencies, zone_latencies;
  std::string zone_jitter;
  std::string preset, engine;
  std::optional<size_t> shards, machines;
  std::string log_level;
  bool no_wait = false;
  int timeout_ms = 60000;
  int grace_ms = 10000;
};

void PrintProgress(const std::string& line) { std::cerr << line << std::endl; }

int PrintOutcomes(const GlobalOptions& options, const NodeOutcomes& outcomes) {
  if (!outcomes.ok()) return Conclude(outcomes.status());
  Json json = Json::array();
  for (const NodeOutcome& outcome : *outcomes) {
    json.push_back({{"node", outcome.node}, {"did", outcome.did}, {"ok", outcome.is_ok}});
    if (!options.json()) std::cout << outcome.node << " " << outcome.did << "\n";
  }
  if (options.json()) PrintJson(Json({{"nodes", json}}));
  return std::ranges::all_of(*outcomes, &NodeOutcome::is_ok) ? kExitOk : kExitFailed;
}

MachinesRequest RequestOf(const ClusterFlags& flags) {
  return {.settings = flags.settings,
          .count = flags.machines,
          .shards = flags.shards,
          .preset = flags.preset,
          .engine = flags.engine,
          .log_level = flags.log_level,
          .waits = !flags.no_wait,
          .deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms)};
}

absl::Status UpWithMachines(const GlobalOptions& options, const ClusterFlags& flags) {
  const RequestedSettings& settings = flags.settings;
  for (const auto& [flag, is_given] :
       {std::pair("--spares", settings.spares.has_value()),
        std::pair("--regions", !flags.regions.empty()),
        std::pair("--latency", !flags.latencies.empty()),
        std::pair("--zone-latency", !flags.zone_latencies.empty()),
        std::pair("--mode binlog", settings.mode == "binlog"),
        std::pair("--replicas", settings.replicas.has_value()),
        std::pair("--semi-sync-acks", settings.semi_sync_acks.has_value()),
        std::pair("--no-wait", flags.no_wait)}) {
    if (is_given) return absl::InvalidArgumentError(Text(flag, " does not work with --machines"));
  }
  return UpMachines(options, RequestOf(flags));
}

// A flag that is of the other kind of cluster does nothing.
void TellOfUnusedFlags(const RequestedSettings& settings, bool is_binlog) {
  if (is_binlog && settings.readers.has_value()) {
    std::cerr
        << "--readers does nothing with --mode binlog: --replicas is the number of replicas\n";
  }
  if (!is_binlog && settings.replicas.has_value()) {
    std::cerr
        << "--replicas does nothing without --mode binlog: --readers is the number of readers\n";
  }
}

absl::StatusOr<bool> HasRegions(const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(dir));
  return !regions.empty();
}

// By the flags, or by the cluster that is in `dir` already.
bool MeansBinlog(const std::string& dir, const ClusterFlags& flags) {
  return flags.settings.mode == "binlog" ||
         LoadState(dir).value_or(ClusterState()).settings.is_binlog();
}
bool MeansRegion(const std::string& dir, const ClusterFlags& flags) {
  return !flags.regions.empty() || !LoadState(dir).value_or(ClusterState()).region.empty();
}

// Empty: the flags leave the latencies as they are.
absl::StatusOr<std::optional<Latencies>> WantedZoneLatencies(const std::string& dir,
                                                             const ClusterFlags& flags,
                                                             bool has_regions) {
  if (flags.zone_latencies.empty()) return std::optional<Latencies>();
  if (has_regions || MeansRegion(dir, flags)) {
    return absl::InvalidArgumentError(
        "--zone-latency does not work with regions: use --latency for the time between them");
  }
  if (MeansBinlog(dir, flags)) {
    return absl::InvalidArgumentError(
        "--zone-latency does not work with --mode binlog, which has no zones");
  }
  ASSIGN_OR_RETURN(Latencies wanted, ParseZoneLatencies(flags.zone_latencies, flags.zone_jitter));
  return std::optional(std::move(wanted));
}

absl::Status CheckShardsFlag(const std::string& dir, const ClusterFlags& flags, bool has_regions) {
  if (!flags.shards.has_value()) return absl::OkStatus();
  const char* conflict = nullptr;
  if (has_regions || MeansRegion(dir, flags)) {
    conflict = "regions";
  } else if (MeansBinlog(dir, flags)) {
    conflict = "--mode binlog";
  } else if (flags.no_wait) {
    conflict = "--no-wait";
  }
  if (conflict == nullptr) return absl::OkStatus();
  return absl::InvalidArgumentError(Text("--shards does not work with ", conflict));
}

absl::Status CheckEngineFlag(const std::string& dir, const ClusterFlags& flags) {
  if (!flags.engine.empty() && MeansBinlog(dir, flags)) {
    return absl::InvalidArgumentError(
        "--engine does not work with --mode binlog, which has no volume");
  }
  RETURN_IF_ERROR(RefuseWithRaw(flags.engine, "--preset", !flags.preset.empty()));
  RETURN_IF_ERROR(RefuseWithRaw(flags.engine, "--shards", flags.shards.value_or(1) > 1));
  return RefuseWithRaw(flags.engine, "--no-wait", flags.no_wait);
}

// Any of the regions may be the primary.
absl::StatusOr<GlobalOptions> OptionsOfAllRegions(GlobalOptions all) {
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(all.dir));
  for (const Region& region : regions) {
    RETURN_IF_ERROR(SpeakTo(region.dir, region.state));
    for (const std::string& node : region.state.ComputeAddresses()) all.endpoints.push_back(node);
  }
  return all;
}

absl::Status ApplyEngineFlag(GlobalOptions options, const ClusterFlags& flags,
                             run::Deadline deadline, LocalCluster* locked = nullptr) {
  options.locked = locked;
  if (flags.engine.empty() || flags.no_wait) return absl::OkStatus();
  ASSIGN_OR_RETURN(const GlobalOptions all, OptionsOfAllRegions(options));
  return ApplyEngine(all, flags.engine, deadline);
}

absl::Status Up(const GlobalOptions& options, const ClusterFlags& flags) {
  const run::Deadline deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(const bool has_regions, HasRegions(options.dir));
  RETURN_IF_ERROR(CheckShardsFlag(options.dir, flags, has_regions));
  ASSIGN_OR_RETURN(const std::optional<Latencies> zones,
                   WantedZoneLatencies(options.dir, flags, has_regions));
  if (has_regions || !flags.regions.empty()) {
    RETURN_IF_ERROR(StartRegions(options.dir, flags.regions, flags.latencies, flags.settings,
                                 flags.log_level, flags.no_wait, deadline, PrintProgress));
    RETURN_IF_ERROR(ApplyEngineFlag(options, flags, deadline));
    std::cout << "the regions are up in " << options.dir << ": `sextant region list --dir "
              << options.dir << "` shows them, and --dir " << options.dir
              << "/REGION selects one of them for a command\n";
    return PrintEdgesOfRegions(options.dir);
  }
  if (flags.settings.is_secure) RETURN_IF_ERROR(CheckMayBecomeSecure(options.dir));
  ASSIGN_OR_RETURN(LocalCluster cluster,
                   LocalCluster::OpenOrCreate(options.dir, flags.settings, PrintProgress));
  if (zones.has_value()) RETURN_IF_ERROR(SetZoneLatencies(cluster, *zones));
  RETURN_IF_ERROR(EnsureRelayFor(&cluster));
  RETURN_IF_ERROR(SpeakTo(cluster.dir(), cluster.state()));
  TellOfUnusedFlags(flags.settings, cluster.state().settings.is_binlog());
  const bool is_new = !cluster.state().is_volume_created && cluster.state().is_stopped();
  const absl::Status started = StartAll(&cluster, flags.log_level, flags.no_wait, deadline);
  if (!started.ok()) {
    // One that was never up leaves no servers behind; one that only takes its time goes on.
    if (is_new && absl::Now() < deadline) {
      (void)cluster.Stop(*ResolveTargets(cluster.state(), {"all"}),
                         absl::Milliseconds(flags.grace_ms));
      StopRelay(cluster.dir());
    }
    return started;
  }
  RETURN_IF_ERROR(ApplyEngineFlag(options, flags, deadline, &cluster));
  std::vector<NodeOutcome> ignored;
  RETURN_IF_ERROR(
      StartDatabases(cluster.dir(), flags.log_level, flags.no_wait, deadline, &ignored));
  if (flags.shards.has_value()) {
    RETURN_IF_ERROR(EnsureShards(AsLockedCluster(&cluster).get(), *flags.shards, deadline));
  }
  PrintUp(options, cluster, !flags.no_wait);
  if (flags.shards.value_or(1) > 1 && !options.json()) {
    std::cout << "the database has " << *flags.shards
              << " shards: `sextant shard list` shows them\n";
  }
  return absl::OkStatus();
}

absl::Status UpWithPreset(const GlobalOptions& options, const ClusterFlags& flags) {
  if (flags.preset.empty()) return Up(options, flags);
  if (MeansBinlog(options.dir, flags)) {
    return absl::InvalidArgumentError(
        "--preset does not work with --mode binlog, which has no database settings");
  }
  if (flags.no_wait) {
    return absl::InvalidArgumentError(
        "--preset does not work with --no-wait: run `sextant database set --preset` afterwards");
  }
  RETURN_IF_ERROR(Up(options, flags));
  ASSIGN_OR_RETURN(const GlobalOptions all, OptionsOfAllRegions(options));
  return ApplyPreset(all, flags.preset);
}

absl::Status RunUp(GlobalOptions options, const ClusterFlags& flags) {
  options.dir = WholeCluster(options.dir);
  RETURN_IF_ERROR(CheckEngineFlag(options.dir, flags));
  const bool has_machines = flags.machines.has_value() || HasMachineList(options.dir);
  const absl::Status status =
      has_machines ? UpWithMachines(options, flags) : UpWithPreset(options, flags);
  return WithHint(status,
                  absl::IsUnavailable(status)
                      ? Text("`sextant cluster status --dir ", options.dir,
                             "` shows what runs; run `cluster up` again to restart the other nodes")
                      : "");
}

int RunDown(const GlobalOptions& options, const ClusterFlags& flags) {
  const absl::Duration grace = absl::Milliseconds(flags.grace_ms);
  if (HasMachineList(options.dir)) return PrintOutcomes(options, DownMachines(options.dir, grace));
  if (HasRegions(options.dir).value_or(false)) {
    return PrintOutcomes(options, StopRegions(options.dir, grace, PrintProgress));
  }
  absl::StatusOr<LocalCluster> cluster = LocalCluster::Open(options.dir, PrintProgress);
  if (!cluster.ok()) return Conclude(cluster.status());
  const absl::StatusOr<Names> names = ResolveTargets(cluster->state(), {"all"});
  std::vector<NodeOutcome> outcomes;
  const absl::Status others = ForEachDatabase(
      cluster->dir(), &outcomes,
      [grace](const DatabaseFolder& database) { return StopDatabase(database, grace); });
  std::ranges::move(cluster->Stop(*names, grace), std::back_inserter(outcomes));
  StopRelay(cluster->dir());
  const int exit_code = PrintOutcomes(options, outcomes);
  return others.ok() ? exit_code : Conclude(others);
}

// With --database main, `all` leaves the compute nodes of the other databases alone.
bool MeansAllDatabases(const GlobalOptions& options, const ClusterFlags& flags) {
  return options.database.empty() && std::ranges::count(flags.targets, "all") > 0;
}

NodeOutcomes StartTargets(const GlobalOptions& options, const ClusterFlags& flags) {
  if (HasMachineList(options.dir)) return StartMachines(options, flags.targets, RequestOf(flags));
  ASSIGN_OR_RETURN(LocalCluster cluster, LocalCluster::Open(options.dir, PrintProgress));
  RETURN_IF_ERROR(SpeakTo(cluster.dir(), cluster.state()));
  ASSIGN_OR_RETURN(const Names names, ResolveTargets(cluster.state(), flags.targets));
  RETURN_IF_ERROR(CheckPrograms(&cluster));
  RETURN_IF_ERROR(EnsureRelayFor(&cluster));
  const absl::Duration timeout = absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(std::vector<NodeOutcome> outcomes,
                   cluster.Start(names, flags.log_level, timeout));
  if (MeansAllDatabases(options, flags)) {
    RETURN_IF_ERROR(StartDatabases(cluster.dir(), flags.log_level, flags.no_wait,
                                   absl::Now() + timeout, &outcomes));
  }
  if (flags.no_wait) return outcomes;
  RETURN_IF_ERROR(WithHint(WaitForComputeNodes(&cluster, names, absl::Now() + timeout),
                           "--no-wait does not wait for it"));
  return outcomes;
}

int RunStart(const GlobalOptions& options, const ClusterFlags& flags) {
  return PrintOutcomes(options, StartTargets(options, flags));
}

NodeOutcomes SignalTargets(const GlobalOptions& options, const ClusterFlags& flags,
                           ProcessState wanted) {
  if (HasMachineList(options.dir)) return SignalMachines(options, flags.targets, wanted);
  ASSIGN_OR_RETURN(const ClusterState state, LoadState(options.dir));
  ASSIGN_OR_RETURN(const TargetsByRole named, ResolveRoles(options.dir, state, flags.targets));
  ASSIGN_OR_RETURN(const Names names, ResolveTargets(state, named.targets));
  std::vector<NodeOutcome> outcomes = SignalNodes(state, names, wanted);
  std::cerr << named.notes;
  if (MeansAllDatabases(options, flags)) {
    RETURN_IF_ERROR(
        ForEachDatabase(options.dir, &outcomes, [wanted](const DatabaseFolder& database) {
          return SignalNodes(database.state, *ResolveTargets(database.state, {"all"}), wanted);
        }));
  }
  if (state.is_stopped()) StopRelay(options.dir);
  return outcomes;
}

// Local machines are found by their processes, because their agents may be down or paused.
template <typename Work>
args::Command* AddProcessVerb(args::Command* noun, Cli* cli, const char* name, const char* help,
                              Target target, Work work, const ClusterFlags* flags) {
  args::Command* const verb = noun->add_subcommand(name, help);
  AddGlobalOptions(verb, &cli->options, target);
  return verb->callback([=] {
    cli->finds_cluster = !HasMachineList(cli->options.dir);
    cli->run = [=] { return Conclude(work(cli->options, *flags)); };
  });
}

void AddTargets(args::Command* verb, ClusterFlags* flags) {
  verb->add_option("target", flags->targets,
                   "Nodes (az1-a, writer) or machines (m1), zones (az1), or all. For kill and "
                   "pause, current-writer is the node that writes now.")
      ->required();
}

void AddZoneOptions(args::Command* verb, ClusterFlags* flags) {
  args::Option* const latency =
      verb->add_option(
              "--zone-latency", flags->zone_latencies,
              "Round-trip time that a relay adds between zones: 1ms for all, az3=10ms for one slow "
              "zone, 0 for none. The cluster keeps the setting.")
          ->delimiter(',')
          ->type_name("[ZONE=]TIME,...");
  verb->add_option("--zone-jitter", flags->zone_jitter,
                   "Longest random time that is added to a round trip between zones.")
      ->type_name("TIME")
      ->needs(latency);
}

void AddUp(args::Command* noun, Cli* cli, ClusterFlags* flags) {
  args::Command* verb = AddProcessVerb(noun, cli, "up",
                                       "Starts a cluster of six storage nodes in three zones, a "
                                       "writer and readers, or restarts its stopped nodes.",
                                       Target::kClusterInDir, RunUp, flags);
  verb->add_option("--machines", flags->machines,
                   "Runs N machines with an agent each: m1, m2, ... in the three zones in turn. A "
                   "higher number adds machines later.")
      ->type_name("N")
      ->check(args::Range(kFewestLocalMachines, kMostLocalMachines));
  const auto set_size = [flags](const std::string& text) {
    const absl::StatusOr<uint64_t> bytes = ParseByteSize(text);
    if (!bytes.ok()) args::Reject("--segment-size", std::string(View(bytes.status().message())));
    flags->settings.segment_bytes = *bytes;
  };
  verb->add_option_function<std::string>("--segment-size", set_size,
                                         "Size of each protection group (new clusters only).")
      ->type_name("SIZE")
      ->default_str("10GiB");
  verb->add_option("--protection-groups", flags->settings.protection_groups,
                   "Number of protection groups (new clusters only) [1].");
  AddEngineOption(verb, &flags->engine);
  AddPresetOption(verb, &flags->preset);
  verb->add_option("--shards", flags->shards,
                   "Number of shards of an empty database, each with a writer and readers [1].")
      ->check(args::Range(size_t{1}, shard::kMaxShards));
  verb->add_option("--spares", flags->settings.spares,
                   "Number of spare storage nodes, one per zone, for `segment replace` (new "
                   "clusters only) [0].")
      ->check(args::Range(0, 3));
  verb->add_option("--readers", flags->settings.readers,
                   "Number of readers: reader-1, reader-2, ... (new clusters only) [2].")
      ->check(args::Range(0, 15));
  verb->add_option("--read-only-readers", flags->settings.read_only_readers,
                   "Number of further readers for logins with the target read-only: read-only-1, "
                   "... (new clusters only) [0].")
      ->check(args::Range(0, 15));
  verb->add_option("--regions", flags->regions,
                   "Starts one cluster per region, in DIR/REGION, all with the same database: the "
                   "first is the primary, and the others replicate its log.")
      ->delimiter(',')
      ->type_name("REGION,...");
  verb->add_option("--latency", flags->latencies,
                   "Round-trip time that a relay adds between two regions, for example eu-us=80ms. "
                   "A new pair applies to running nodes after their restart.")
      ->delimiter(',')
      ->type_name("A-B=TIME,...");
  AddZoneOptions(verb, flags);
  verb->add_option(
          "--mode", flags->settings.mode,
          "Kind of replication: log (storage nodes) or binlog (a source and replicas); new "
          "clusters only [log].")
      ->check(args::IsMember({"log", "binlog"}));
  verb->add_option("--replicas", flags->settings.replicas,
                   "Number of replicas: replica-1, replica-2, ... (--mode binlog) [2].")
      ->check(args::Range(0, 15));
  verb->add_option("--semi-sync-acks", flags->settings.semi_sync_acks,
                   "Number of replicas that must have synced a commit before it is acknowledged "
                   "(--mode binlog) [1, or 0 without replicas].")
      ->check(args::Range(0, 15));
  const auto set_page = [flags](const std::string& text) {
    const absl::StatusOr<uint64_t> bytes = ParseByteSize(text);
    if (!bytes.ok() || *bytes > 65536) {
      args::Reject("--page-size", "expects a power of two from 512 to 65536");
    }
    flags->settings.page_bytes = static_cast<uint32_t>(*bytes);
  };
  verb->add_option_function<std::string>("--page-size", set_page,
                                         "Size of a page (new clusters only).")
      ->type_name("SIZE")
      ->default_str("4KiB");
  verb->add_flag_function(
      "--edge,!--no-edge", [flags](int64_t count) { flags->settings.has_edge = count > 0; },
      "Adds an edge, whose addresses for MySQL and HTTP survive failovers; one per region. The "
      "cluster keeps it until --no-edge.");
  args::Option* const secure = verb->add_flag(
      "--secure", flags->settings.is_secure,
      "Requires a cluster certificate or a user login, and encrypts all connections; "
      "also works on a stopped cluster that was created without it.");
  verb->add_flag("--insecure", flags->settings.is_insecure,
                 "Admits every account of this host, and lets the ports for clients listen beyond "
                 "it, without TLS; also works on a stopped cluster. The cluster keeps it.")
      ->excludes(secure);
  verb->add_option("--log-level", flags->log_level, "Lowest level that the nodes log.")
      ->check(args::IsMember({"trace", "debug", "info", "warn", "error", "off"}));
  verb->add_option("--timeout-ms", flags->timeout_ms, "Time limit for the writer to serve.")
      ->capture_default_str();
  verb->add_flag("--no-wait", flags->no_wait, "Returns without waiting for the writer to serve.");
}

void AddDownAndStart(args::Command* noun, Cli* cli, ClusterFlags* flags) {
  args::Command* down =
      AddProcessVerb(noun, cli, "down", "Stops all processes gracefully; the data stays.",
                     Target::kClusterInDir, RunDown, flags);
  down->add_option("--grace-ms", flags->grace_ms,
                   "Time after which processes that still run are killed.")
      ->capture_default_str();

  args::Command* start = AddProcessVerb(noun, cli, "start", "Starts stopped nodes.",
                                        Target::kDatabaseInDir, RunStart, flags);
  AddTargets(start, flags);
  start->add_option("--log-level", flags->log_level, "Lowest level that the nodes log.");
  start->add_option("--timeout-ms", flags->timeout_ms, "Time limit.")->capture_default_str();
  start->add_flag("--no-wait", flags->no_wait, "Returns without waiting for the writer to serve.");
}

void AddSignalVerb(args::Command* noun, Cli* cli, ClusterFlags* flags, const char* name,
                   const char* help, ProcessState wanted) {
  const auto signal = [=](const GlobalOptions& options, const ClusterFlags& given) {
    return PrintOutcomes(options, SignalTargets(options, given, wanted));
  };
  AddTargets(AddProcessVerb(noun, cli, name, help, Target::kDatabaseInDir, signal, flags), flags);
}

}  // namespace

void AddClusterCommands(args::Command* app, Cli* cli) {
  args::Command* noun =
      AddNoun(app, "cluster", "Sets up, shows and upgrades a cluster, and runs local ones.");
  static ClusterFlags flags;  // lives as long as the callbacks that read it
  AddSetUpVerbs(noun, cli);
  AddUp(noun, cli, &flags);
  AddDownAndStart(noun, cli, &flags);
  AddSignalVerb(noun, cli, &flags, "kill", "Kills nodes (SIGKILL), like a crash.",
                ProcessState::kStopped);
  AddSignalVerb(noun, cli, &flags, "pause",
                "Pauses nodes (SIGSTOP): they keep their ports and stop answering.",
                ProcessState::kPaused);
  AddSignalVerb(noun, cli, &flags, "resume", "Resumes paused nodes (SIGCONT).",
                ProcessState::kRunning);
  AddStatusVerb(noun, cli);
  AddEventsVerb(noun, cli);
  AddUpgradeVerb(noun, cli);
}

}  // namespace sextant::cli
