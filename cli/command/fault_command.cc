// `sextant fault list|run`: bad days for a cluster of its own, and whether all was explained.
#include <unistd.h>

#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/command/context.h"
#include "cli/log/interruption.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "fault/operations/everything.h"
#include "fault/run/run.h"
#include "fault/scenario/operations.h"
#include "status/report/page.h"

namespace sextant::cli {
namespace {

struct FaultFlags {
  std::string scenario;
  std::string directory;
  fault::RunOptions run;
  double duration_s = 10;
  double max_pause_s = absl::ToDoubleSeconds(run.max_pause);
  double recovery_s = absl::ToDoubleSeconds(run.patience);
  std::vector<std::string> storage_failpoints;
};

// The scenarios that fault::RunOperations plays, and what they show.
constexpr std::pair<const char*, const char*> kOperationScenarios[] = {
    {fault::kShards, fault::kShardsShows},
    {fault::kMachines, fault::kMachinesShows},
    {fault::kRecords, fault::kRecordsShows},
    {fault::kBranches, fault::kBranchesShows},
    {fault::kEverything, fault::kEverythingShows}};

std::string NeedsOf(const fault::Scenario& scenario) {
  return scenario.needs.disks ? "root" : scenario.needs.edge ? "etcd" : "";
}

int ListScenarios(const GlobalOptions& options) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  const auto add = [&](const std::string& name, const std::string& shows,
                       const std::string& needs) {
    list.push_back({{"scenario", name}, {"shows", shows}, {"needs", needs}});
    if (options.json()) return;
    std::cout << absl::StreamFormat("%-22s %s%s\n", name, shows,
                                    needs.empty() ? "" : Text(" (", needs, ")"));
  };
  for (const fault::Scenario& scenario : fault::Scenarios()) {
    add(scenario.name, scenario.shows, NeedsOf(scenario));
  }
  for (const auto& [name, shows] : kOperationScenarios) add(name, shows, "");
  if (options.json()) PrintJson(list);
  return kExitOk;
}

fault::RunOptions OptionsOf(const FaultFlags& flags, const std::string& directory) {
  fault::RunOptions run = flags.run;
  run.directory = directory;
  run.duration = absl::Seconds(flags.duration_s);
  run.max_pause = absl::Seconds(flags.max_pause_s);
  run.patience = absl::Seconds(flags.recovery_s);
  run.is_interrupted = [] { return InterruptingSignal() != 0; };
  for (const std::string& failpoint : flags.storage_failpoints) {
    run.storage_flags.insert(run.storage_flags.end(), {"--failpoint", failpoint});
  }
  run.say = [](const std::string& line) { std::cout << line << std::endl; };
  return run;
}

// The verdict is the last line, where scripts look for it.
int TellResult(const absl::StatusOr<fault::RunResult>& result, const std::string& directory) {
  if (!result.ok()) return Conclude(result.status());
  if (!directory.empty()) std::cout << "report: " << directory << "/report.html\n";
  std::cout << fault::Summary(result->facts, result->rounds) << std::flush;
  return result->is_explained() ? kExitOk : kExitFailed;
}

int PlayScenario(const fault::Scenario& scenario, const FaultFlags& flags,
                 const std::string& directory) {
  std::cout << scenario.name << ": " << scenario.shows << "\nin " << directory << ", seed "
            << flags.run.seed << std::endl;
  return TellResult(fault::RunScenario(scenario, OptionsOf(flags, directory)), directory);
}

int PlayOperations(const FaultFlags& flags, const char* shows, const std::string& directory) {
  std::cout << flags.scenario << ": " << shows << "\nin " << directory << std::endl;
  return TellResult(fault::RunOperations(flags.scenario, OptionsOf(flags, directory)), directory);
}

// Those that this machine cannot play are left out, with a word.
int PlayAll(const FaultFlags& flags, const std::string& directory) {
  int exit_code = kExitOk;
  std::string failed;
  for (const fault::Scenario& scenario : fault::Scenarios()) {
    if (const std::string obstacle = fault::Prepare(scenario); !obstacle.empty()) {
      std::cout << scenario.name << ": left out: " << obstacle << std::endl;
      continue;
    }
    const int played = PlayScenario(scenario, flags, Text(directory, "/", scenario.name));
    if (exit_code == kExitOk) exit_code = played;
    if (played != kExitOk) failed += " " + scenario.name;
  }
  std::cout << (failed.empty() ? "PASSED: every scenario that was played" : "FAILED:" + failed)
            << "\n";
  return exit_code;
}

int PlayInFolder(const FaultFlags& flags, const std::string& directory) {
  if (!flags.run.upgrades_from.empty() && flags.scenario != fault::kEverything) {
    return Conclude(
        absl::InvalidArgumentError("--upgrade-from is only for the scenario everything"));
  }
  for (const auto& [name, shows] : kOperationScenarios) {
    if (flags.scenario == name) return PlayOperations(flags, shows, directory);
  }
  if (flags.scenario == "all") return PlayAll(flags, directory);
  const fault::Scenario* const scenario = fault::FindScenario(flags.scenario);
  if (scenario == nullptr) {
    std::cerr << "sextant: there is no scenario '" << flags.scenario
              << "'\nhint: `sextant fault list` names them\n";
    return kExitUsage;
  }
  if (const std::string obstacle = fault::Prepare(*scenario); !obstacle.empty()) {
    std::cerr << "sextant: " << scenario->name << " cannot run here: " << obstacle << "\n";
    return kExitUnavailable;
  }
  return PlayScenario(*scenario, flags, directory);
}

int RunFaults(const GlobalOptions& /*options*/, const FaultFlags& flags) {
  if (!flags.directory.empty()) return PlayInFolder(flags, flags.directory);
  const std::string directory = report::NewFolderName();
  const int exit_code = PlayInFolder(flags, directory);
  rmdir(directory.c_str());  // It is empty if the run could not begin.
  return exit_code;
}

int RunLoadOnly(const GlobalOptions& options, const FaultFlags& flags) {
  const absl::StatusOr<std::vector<std::string>> endpoints = EndpointsToFollow(options);
  if (!endpoints.ok()) return Conclude(endpoints.status());
  CatchInterruptions();
  const int exit_code =
      TellResult(fault::RunLoad(*endpoints, OptionsOf(flags, flags.directory)), flags.directory);
  return ExitCodeUnlessInterrupted(exit_code);
}

void AddLoadOptions(args::Command* verb, FaultFlags* flags) {
  verb->add_option("--seed", flags->run.seed,
                   "Seed for faults and load; the same seed gives the same plan.")
      ->capture_default_str();
  rpc::AddNumber(verb, "--clients", &flags->run.clients,
                 "Number of writing clients; one more client only reads.", args::Range(1, 1000));
  rpc::AddNumber(verb, "--max-pause-s", &flags->max_pause_s,
                 "Longest time without a commit with which a run passes.", rpc::kAboveZero)
      ->envname("SEXTANT_MAX_PAUSE_S");
}

void AddLoadVerb(args::Command* noun, Cli* cli) {
  auto flags = std::make_shared<FaultFlags>();
  args::Command* verb = AddVerb(
      noun, cli, "load",
      "Runs clients on a running cluster and checks their results, without injecting faults.",
      Target::kCluster, RunLoadOnly, flags);
  AddLoadOptions(verb, flags.get());
  rpc::AddNumber(verb, "--duration", &flags->duration_s, "Seconds to run.", rpc::kAboveZero);
  verb->add_option("--expect-outage", flags->run.expected_outage,
                   "Fails unless this zone is seen to be down while commits continue.")
      ->type_name("ZONE");
  rpc::AddNumber(verb, "--recovery-timeout-s", &flags->recovery_s,
                 "Longest wait for complete copies at the end.", rpc::kAboveZero);
  verb->add_option("--run-dir", flags->directory,
                   "Folder for the history, the figures and the report.");
}

void AddRunVerb(args::Command* noun, Cli* cli) {
  auto flags = std::make_shared<FaultFlags>();
  args::Command* verb = AddVerb(
      noun, cli, "run",
      "Runs a scenario on its own cluster, under load, and checks the clients' results. Scenarios "
      "that begin with binlog- run on a source and two replicas, for comparison.",
      Target::kNone, RunFaults, flags);
  verb->add_option("SCENARIO", flags->scenario,
                   "A scenario that `sextant fault list` names, or `all` for every scenario except "
                   "`shards`, `machines`, `records` and `everything`.")
      ->required();
  AddLoadOptions(verb, flags.get());
  rpc::AddNumber(verb, "--rounds", &flags->run.rounds, "Number of rounds, with consecutive seeds.",
                 rpc::kAboveZero);
  rpc::AddNumber(verb, "--duration", &flags->duration_s,
                 "Seconds of a round: 30% before the faults, 40% with them, 30% after.",
                 rpc::kAboveZero);
  verb->add_option("--dir", flags->directory,
                   "Folder for the run's files [./sextant-report-N, a new one].");
  verb->add_flag("--protocols,--doors", flags->run.has_doors,
                 "Spreads the clients over gRPC, HTTP and the MySQL protocol.");
  verb->add_flag("--engine", flags->run.has_engine,
                 "Adds two clients that keep keys and values on the log service, without SQL.");
  verb->add_flag("--keep", flags->run.keeps_cluster,
                 "Keeps the cluster's data after a successful run too.");
  verb->add_option("--storage-failpoint", flags->storage_failpoints,
                   "Failpoint for every storage node, to plant a bug. Binlog mode has no "
                   "storage nodes.");
  verb->add_option(
          "--upgrade-from", flags->run.upgrades_from,
          "Starts the scenario everything with the programs of the previous release in this "
          "folder. Under load, it upgrades them, goes back and upgrades again.")
      ->type_name("DIR")
      ->check(args::ExistingDirectory());
  verb->preparse_callback([cli](size_t /*arguments*/) { cli->finds_cluster = false; });
}

}  // namespace

void AddFaultCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "fault", "Runs fault scenarios on a temporary cluster.");
  args::Command* list = AddVerb(noun, cli, "list", "Lists the scenarios and what they show.",
                                Target::kNone, ListScenarios);
  list->add_option("--output", cli->options.output, "Output format.")
      ->envname("SEXTANT_OUTPUT")
      ->check(args::IsMember({"table", "json"}));
  AddRunVerb(noun, cli);
  AddLoadVerb(noun, cli);
}

}  // namespace sextant::cli
