// `sextant`: the command. Parses noun and verb, runs it, turns the outcome into an exit code.
#include <csignal>
#include <iostream>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "agent/server/start_command.h"
#include "cli/command/config_file.h"
#include "cli/command/context.h"
#include "cli/command/database_command.h"
#include "cli/command/terminal.h"
#include "cli/command/usage_error.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/status.h"
#include "common/rpc/end_process.h"
#include "common/rpc/flags.h"
#include "common/rpc/logging.h"
#include "sql/sqlite/version.h"

namespace sextant::cli {
namespace {

constexpr char kIntroduction[] =
    "Sextant: an Aurora-style replicated log, and SQL on it.\n\n"
    "    sextant cluster up               # runs six segments in three zones on this machine\n"
    "    sextant bench report --short     # measures quorum writes\n"
    "    sextant fault run failover-zone  # kills the writer's zone under a checked load\n";
constexpr char kFooter[] =
    "Flags take precedence over SEXTANT_* environment variables, and those over the file of "
    "--config.\n"
    "Exit codes: 0 done, 1 failed, 2 wrong usage, 3 unreachable or unavailable, 4 outcome unknown.";

void AddCommands(args::Command* app, Cli* cli) {
  const auto group = [app, cli](const char* heading, auto... add) {
    app->BeginGroup(heading);
    (add(app, cli), ...);
  };
  group("Run a cluster", AddClusterCommands, AddNodeCommands, AddFleetCommands, AddPingCommand);
  fleet::DescribeStartCommand(app);
  group("Measure and test", AddBenchCommands, AddFaultCommands, AddCompareCommand);
  group("Use databases and logs", AddSqlCommand, AddDatabaseCommands, AddBranchCommands,
        AddSessionCommands, AddLogCommands, AddPostgresCommands);
  group("Follow changes", AddChangesCommand, AddConsumerCommands, AddBinlogCommands);
  group("Back up and recover", AddBackupCommands, AddVolumeCommands, AddSegmentCommands,
        AddPromoteCommand);
  group("Scale out", AddShardCommands, AddRegionCommands, AddRouteCommands);
  group("Control access", AddUserCommands, AddTokenCommand, AddCertificateCommand);
  group("This program", AddMiscCommands);
}

// Each verb's flags tell whether it needs a cluster, and whether it talks to compute nodes.
absl::Status FindCluster(const args::Command& app, Cli* cli) {
  const args::Command* verb = &app;
  while (!verb->get_subcommands().empty()) verb = verb->get_subcommands().front();
  if (!cli->finds_cluster || verb->get_option_no_throw("--dir") == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(FindRemoteCluster(&cli->options));
  if (cli->options.remote == nullptr) return SelectDatabase(&cli->options);
  const bool has_endpoints = verb->get_option_no_throw("--endpoints") != nullptr;
  return has_endpoints ? SelectRemoteDatabase(&cli->options) : absl::OkStatus();
}

int Main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == "start") return fleet::RunStartCommand(argc, argv);
  std::signal(SIGPIPE, SIG_IGN);  // a reader that has gone shows as a failed write
  rpc::SilenceGrpc();
  // As in the servers. The checker would slow down the clients of `sextant bench`.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (const absl::Status status = LoadConfigIntoEnvironment(argc, argv); !status.ok()) {
    return Conclude(status);
  }
  args::Command app(kIntroduction, "sextant");
  app.require_subcommand(1);
  // A verb takes its values as soon as it is parsed. Else CLI11 would give SEXTANT_* to the verbs
  // that were not asked for as well, and those share their variables with the one that was.
  app.immediate_callback();
  app.footer(kFooter);
  app.set_version_flag("--version", sql::WithSqliteVersion(rpc::VersionLine("sextant")));
  std::string config;  // read before the flags are: LoadConfigIntoEnvironment
  app.add_option("--config", config, "YAML file with defaults (keys are flag names).")
      ->type_name("FILE");
  Cli cli;
  AddCommands(&app, &cli);
  if (const std::optional<args::Stop> stop = app.Parse(argc, argv)) {
    if (stop->kind == args::Stop::kAnswered) return kExitOk;
    std::cerr << "sextant: " << ExplainUsageError(app, *stop)
              << "\nhint: --help after any command shows its usage\n";
    return kExitUsage;
  }
  if (app.got_subcommand("start")) {
    return Conclude(absl::InvalidArgumentError("`start` comes before all flags, --config too"));
  }
  if (const absl::Status armed = ArmCopyStep(); !armed.ok()) return Conclude(armed);
  if (const absl::Status access = UseAccess(cli.options); !access.ok()) return Conclude(access);
  if (const absl::Status found = FindCluster(app, &cli); !found.ok()) return Conclude(found);
  // The shell prints query results byte for byte, as sqlite3 does.
  if (!app.got_subcommand("sql")) EscapeStandardStreams();
  return cli.run();
}

}  // namespace
}  // namespace sextant::cli

int main(int argc, char** argv) { sextant::rpc::EndProcess(sextant::cli::Main(argc, argv)); }
