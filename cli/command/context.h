// What every `sextant` command shares: global options, where the cluster is, errors and exit codes.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/options.h"
#include "common/args/command.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fleet {
class RemoteCluster;
}

namespace sextant::cli {

class LocalCluster;

// docs/reference/errors.md, "Exit codes".
enum ExitCode : int {
  kExitOk = 0,
  kExitFailed = 1,       // it was understood, and failed
  kExitUsage = 2,        // wrong flag, argument, environment variable or config file
  kExitUnavailable = 3,  // no node answers, or none that can serve now: try again later
  kExitUnknown = 4,  // a commit was sent and its outcome is not known: check before repeating it
};
ExitCode ExitCodeOf(const absl::Status& status);

struct GlobalOptions {
  std::string dir = "./sextant-data";
  std::vector<std::string> endpoints;  // compute nodes, "host:port"; when given, `dir` is not used
  std::string database;                // empty: main, or the one that `endpoints` serve
  std::string output = "table";        // table, json
  // --- of `endpoints`
  std::string login_file, tls_ca, tls_cert;
  // Set if `dir` names a cluster of agents. `endpoints` are then those of `database`.
  std::shared_ptr<fleet::RemoteCluster> remote;
  // Set while this command holds the lock of the local cluster that `dir` belongs to.
  LocalCluster* locked = nullptr;
  // These addresses, HOST:PORT/DATABASE, lead to the nodes that replace `endpoints`.
  std::vector<std::string> database_addresses;
  bool json() const { return output == "json"; }
  bool has_given_endpoints() const { return !endpoints.empty() && remote == nullptr; }
  std::string database_or_main() const { return database.empty() ? kMainDatabase : database; }
};

// Each noun's file adds itself to the app. The verb that was chosen leaves what is to be run in
// `run`, which main() then calls for the exit code.
struct Cli {
  GlobalOptions options;
  std::function<int()> run;
  bool finds_cluster = true;  // false: the verb does that itself
};
void AddClusterCommands(args::Command* app, Cli* cli);
void AddSqlCommand(args::Command* app, Cli* cli);
void AddUpgradeVerb(args::Command* noun, Cli* cli);  // of `cluster`
void AddSetUpVerbs(args::Command* noun, Cli* cli);   // likewise: init, connect, adopt, recover
void AddStatusVerb(args::Command* noun, Cli* cli);
void AddEventsVerb(args::Command* noun, Cli* cli);
void AddNodeCommands(args::Command* app, Cli* cli);
void AddFleetCommands(args::Command* app, Cli* cli);
void AddTokenCommand(args::Command* app, Cli* cli);
void AddRevokeVerb(args::Command* noun, Cli* cli);  // of `token`
void AddBackupCommands(args::Command* app, Cli* cli);
void AddBranchCommands(args::Command* app, Cli* cli);
void AddBenchCommands(args::Command* app, Cli* cli);
void AddBenchReportVerb(args::Command* noun, Cli* cli);
void AddVolumeCommands(args::Command* app, Cli* cli);
void AddVolumeFileVerbs(args::Command* noun, Cli* cli);  // volume export, import
void AddVolumeRepairVerb(args::Command* noun, Cli* cli);
void AddSegmentCommands(args::Command* app, Cli* cli);
void AddFaultCommands(args::Command* app, Cli* cli);
void AddBinlogCommands(args::Command* app, Cli* cli);
void AddCompareCommand(args::Command* app, Cli* cli);
void AddPingCommand(args::Command* app, Cli* cli);
void AddPromoteCommand(args::Command* app, Cli* cli);
void AddRouteCommands(args::Command* app, Cli* cli);
void AddRegionCommands(args::Command* app, Cli* cli);
void AddRejoinVerb(args::Command* noun, Cli* cli);  // of `region`
void AddChangesCommand(args::Command* app, Cli* cli);
void AddConsumerCommands(args::Command* app, Cli* cli);
void AddLogCommands(args::Command* app, Cli* cli);
void AddPostgresCommands(args::Command* app, Cli* cli);
void AddUserCommands(args::Command* app, Cli* cli);
void AddShardCommands(args::Command* app, Cli* cli);
void AddSessionCommands(args::Command* app, Cli* cli);
void AddCertificateCommand(args::Command* app, Cli* cli);
void AddRotateVerb(args::Command* noun, Cli* cli);   // of `certificate`
void AddMiscCommands(args::Command* app, Cli* cli);  // version, completion

// What a verb works on. With any target it gets --dir and --output (flag, then SEXTANT_* of the
// environment). With a database it gets --database, and unless only --dir leads there, --endpoints.
enum class Target { kNone, kClusterInDir, kDatabaseInDir, kCluster, kDatabase };
void AddGlobalOptions(args::Command* verb, GlobalOptions* options, Target target);
void AddOutputOption(args::Command* verb, GlobalOptions* options);
void AddLoginOption(args::Command* verb, GlobalOptions* options);
// How to come in there: --login-file, --tls-ca, --tls-cert; --endpoints brings them along.
void AddAccessOptions(args::Command* verb, GlobalOptions* options);

// Adds --reads-from, whose value PreferenceOf takes. No value means the writer.
args::Option* AddReadsFrom(args::Command* verb, std::string* nodes, const char* help);
client::Preference PreferenceOf(const std::string& nodes);

// Logs in as SEXTANT_LOGIN or --login-file say, and speaks TLS to --endpoints if there is a
// --tls-ca. Before a command runs.
absl::Status UseAccess(const GlobalOptions& options);
// Narrows `dir` or `endpoints` to those of --database, before a command runs. NOT_FOUND: there is
// no such database.
absl::Status SelectDatabase(GlobalOptions* options);
// Speaks to the nodes of this cluster from now on: as its operator, if it is secure.
absl::Status SpeakTo(const std::string& dir, const ClusterState& state);

// Prints it over several lines.
void PrintJson(const nlohmann::ordered_json& json);
// Prints the form that --output asks for. Returns OK, so that a verb can end with it.
absl::Status PrintResult(const GlobalOptions& options, const nlohmann::ordered_json& json,
                         const std::string& text);

inline constexpr char kSeeClusterStatus[] = "`sextant cluster status` shows what runs";
// Adds what the user can do about an error.
absl::Status WithHint(absl::Status status, const std::string& hint);
// Prints the message and the hint of an error. Returns the exit code of any status.
int Conclude(const absl::Status& status);
inline int Conclude(int exit_code) { return exit_code; }

// Adds a command that needs a verb.
args::Command* AddNoun(args::Command* app, const char* name, const char* help);
// Adds a verb that runs `work(options, *flags...)` if it is chosen. That returns a status, or an
// exit code if it has reported everything itself.
template <typename Work, typename... Flags>
args::Command* AddVerb(args::Command* noun, Cli* cli, const char* name, const char* help,
                       Target target, Work work, Flags... flags) {
  args::Command* const verb = noun->add_subcommand(name, help);
  AddGlobalOptions(verb, &cli->options, target);
  return verb->callback(
      [=] { cli->run = [=] { return Conclude(work(cli->options, *flags...)); }; });
}

// The cluster in --dir. UNAVAILABLE, with what to do, where it is stopped: whoever answers at its
// addresses is not of this folder.
absl::StatusOr<ClusterState> LoadRunningCluster(const GlobalOptions& options);

// FAILED_PRECONDITION where the cluster in --dir was made with another mode ("log", "binlog") than
// this command is about; with --endpoints the nodes themselves tell.
absl::Status CheckMode(const GlobalOptions& options, const std::string& mode);

// The compute nodes to talk to: --endpoints, or those of the cluster in --dir, the one that was
// made to write first.
absl::StatusOr<std::vector<std::string>> ComputeEndpoints(const GlobalOptions& options);
// Returns those and the database's addresses, with which the client library follows the database
// to other nodes. Its login becomes that of the process, so call this before starting threads.
absl::StatusOr<std::vector<std::string>> EndpointsToFollow(const GlobalOptions& options);

}  // namespace sextant::cli
