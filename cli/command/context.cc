// Global options, error printing and exit codes.
#include "cli/command/context.h"

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "absl/strings/cord.h"
#include "client/access.h"
#include "client/admin/resolve.h"
#include "client/admin/status_client.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/database_address.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/tls.h"
#include "local-cluster/databases.h"
#include "local-cluster/security.h"

namespace sextant::cli {
namespace {

constexpr char kNeedsNoHint[] = "needs_no_hint";
constexpr char kHintPayload[] = "hint";

// Marks an error whose message already says what to do.
absl::Status WithoutHint(absl::Status error) {
  error.SetPayload(kNeedsNoHint, absl::Cord("yes"));
  return error;
}

absl::StatusOr<ClusterState> LoadCluster(const std::string& dir) {
  absl::StatusOr<ClusterState> state = LoadState(dir);
  if (!state.ok()) return WithoutHint(state.status());
  return state;
}

absl::Status SelectEndpoints(const std::string& database, std::vector<std::string>* endpoints) {
  std::vector<std::string> serving;
  absl::Status why = absl::UnavailableError("none of --endpoints answers");
  // Also a node that withholds its status names its database.
  for (const auto& answer :
       rpc::StatusPoller().PollAll(*endpoints, rpc::BriefComputeQuery(absl::Seconds(5)))) {
    if (!answer.status.ok()) continue;
    const std::string& name = answer.status->database();
    if (database == (name.empty() ? kMainDatabase : name)) serving.push_back(answer.address);
    why = absl::NotFoundError(Text("none of --endpoints that answer serves the database ", database,
                                   ": ", answer.address, " serves ",
                                   name.empty() ? kMainDatabase : name));
  }
  if (serving.empty()) return why;
  *endpoints = std::move(serving);
  return absl::OkStatus();
}

std::string FaultOfEndpoint(const std::string& text) {
  return rpc::FaultOfAddress(rpc::WithoutDatabase(text));
}

// Replaces the addresses of databases in --endpoints with their compute nodes.
absl::Status ResolveGivenEndpoints(GlobalOptions* options) {
  std::vector<std::string>& given = options->endpoints;
  if (!std::ranges::all_of(given, rpc::NamesDatabase)) {
    return absl::InvalidArgumentError("write all of --endpoints as HOST:PORT/DATABASE, or none");
  }
  const std::string name =
      options->database.empty() ? rpc::DatabaseIn(given.front()) : options->database;
  const auto is_other = [&name](const std::string& each) { return rpc::DatabaseIn(each) != name; };
  if (!options->database.empty()) std::erase_if(given, is_other);
  if (given.empty()) return absl::NotFoundError("none of --endpoints names the database " + name);
  if (std::ranges::none_of(given, is_other)) options->database_addresses = given;
  const absl::StatusOr<std::vector<std::string>> nodes = admin::ResolveEndpoints(given);
  if (nodes.ok()) given = *nodes;
  // Each verb decides how long it waits for a database that is unavailable.
  return absl::IsUnavailable(nodes.status()) ? absl::OkStatus() : nodes.status();
}

}  // namespace

ExitCode ExitCodeOf(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return kExitOk;
    case absl::StatusCode::kInvalidArgument:
      return kExitUsage;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kResourceExhausted:
      return kExitUnavailable;
    case absl::StatusCode::kDeadlineExceeded:
      return kExitUnknown;
    default:
      return kExitFailed;
  }
}

void PrintJson(const nlohmann::ordered_json& json) { std::cout << JsonText(json, 2) << "\n"; }

absl::Status PrintResult(const GlobalOptions& options, const nlohmann::ordered_json& json,
                         const std::string& text) {
  std::cout << (options.json() ? JsonText(json, 2) + "\n" : text);
  return absl::OkStatus();
}

args::Command* AddNoun(args::Command* app, const char* name, const char* help) {
  return app->add_subcommand(name, help)->require_subcommand(1);
}

void AddGlobalOptions(args::Command* verb, GlobalOptions* options, Target target) {
  if (target == Target::kNone) return;
  verb->add_option("--dir", options->dir, "Folder of the cluster, or of its addresses.")
      ->envname("SEXTANT_DIR")
      ->type_name("DIR")
      ->capture_default_str();
  if (target == Target::kDatabase || target == Target::kDatabaseInDir) {
    verb->add_option("--database", options->database, "Name of the database [main].")
        ->envname("SEXTANT_DATABASE")
        ->type_name("NAME");
  }
  AddOutputOption(verb, options);
  if (target == Target::kClusterInDir || target == Target::kDatabaseInDir) return;
  verb->add_option("--endpoints", options->endpoints,
                   "Compute nodes, or machines as HOST:7002/DATABASE, in place of --dir.")
      ->envname("SEXTANT_ENDPOINTS")
      ->type_name("HOST:PORT[,...]")
      ->check(args::CheckBy(FaultOfEndpoint))
      ->delimiter(',');
  AddAccessOptions(verb, options);
}

void AddOutputOption(args::Command* verb, GlobalOptions* options) {
  verb->add_option("--output", options->output, "Output format.")
      ->envname("SEXTANT_OUTPUT")
      ->check(args::IsMember({"table", "json"}))
      ->capture_default_str();
}

void AddLoginOption(args::Command* verb, GlobalOptions* options) {
  verb->add_option("--login-file", options->login_file,
                   "File whose first line is USER:PASSWORD; SEXTANT_LOGIN holds it directly.")
      ->envname("SEXTANT_LOGIN_FILE")
      ->type_name("FILE");
}

void AddAccessOptions(args::Command* verb, GlobalOptions* options) {
  AddLoginOption(verb, options);
  verb->add_option("--tls-ca", options->tls_ca,
                   "PEM file of the cluster's certificate authority; enables TLS to --endpoints.")
      ->envname("SEXTANT_TLS_CA")
      ->type_name("FILE");
  verb->add_option("--tls-cert", options->tls_cert,
                   "PEM file of an operator's certificate and key, in place of a login.")
      ->envname("SEXTANT_TLS_CERT")
      ->type_name("FILE");
}

args::Option* AddReadsFrom(args::Command* verb, std::string* nodes, const char* help) {
  return verb->add_option("--reads-from", *nodes, help)
      ->check(args::IsMember({"writer", "reader", "any"}));
}

client::Preference PreferenceOf(const std::string& nodes) {
  if (nodes == "reader") return client::Preference::kReader;
  return nodes == "any" ? client::Preference::kAny : client::Preference::kWriter;
}

absl::Status UseAccess(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(client::Access access, client::ReadLogin(options.login_file));
  if (!options.endpoints.empty()) {
    access.tls_ca = options.tls_ca;
    access.tls_cert = options.tls_cert;
  }
  return client::UseAccess(access);
}

absl::Status SelectDatabase(GlobalOptions* options) {
  if (std::ranges::any_of(options->endpoints, rpc::NamesDatabase)) {
    return ResolveGivenEndpoints(options);
  }
  const std::string& name = options->database;
  if (name.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckDatabaseName(name));
  if (!options->endpoints.empty()) return SelectEndpoints(name, &options->endpoints);
  const absl::StatusOr<ClusterState> state = LoadState(options->dir);
  if (!state.ok()) return name == kMainDatabase ? absl::OkStatus() : state.status();
  options->dir = ClusterFolder(options->dir, *state);
  if (name == kMainDatabase) return absl::OkStatus();
  std::error_code ignored;
  if (!std::filesystem::exists(StatePath(DatabasePath(options->dir, name)), ignored)) {
    return absl::NotFoundError(Text("the cluster in ", options->dir, " has no database ", name,
                                    ": `sextant database list` shows those that it has"));
  }
  options->dir = DatabasePath(options->dir, name);
  return absl::OkStatus();
}

absl::Status SpeakTo(const std::string& dir, const ClusterState& state) {
  if (!state.is_secure) return rpc::UseTls({});
  const std::string home = ClusterFolder(dir, state);
  return rpc::UseTls(
      {.cert = OperatorPath(home), .key = OperatorPath(home), .ca = AuthorityPath(home)});
}

absl::Status WithHint(absl::Status status, const std::string& hint) {
  // The commands' hints are about outages, and would mislead after a refusal.
  const bool is_told = status.GetPayload(kNeedsNoHint).has_value() || admin::IsRefusal(status);
  if (!hint.empty() && !is_told) status.SetPayload(kHintPayload, absl::Cord(hint));
  return status;
}

int Conclude(const absl::Status& status) {
  if (status.ok()) return kExitOk;
  std::cout.flush();
  std::cerr << "sextant: " << PrintableLines(View(status.message())) << "\n";
  if (const auto hint = status.GetPayload(kHintPayload)) std::cerr << "hint: " << *hint << "\n";
  return ExitCodeOf(status);
}

absl::StatusOr<ClusterState> LoadRunningCluster(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(ClusterState state, LoadCluster(options.dir));
  RETURN_IF_ERROR(SpeakTo(options.dir, state));
  if (state.database.has_value() && state.database->is_dropping) {
    return WithoutHint(CheckMayStart(state));
  }
  if (!state.is_stopped()) return state;
  return WithoutHint(absl::UnavailableError(
      Text("the cluster in ", options.dir, " is stopped: start it with `sextant cluster up --dir ",
           options.dir, "`")));
}

absl::Status CheckMode(const GlobalOptions& options, const std::string& mode) {
  if (!options.endpoints.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const ClusterState state, LoadCluster(options.dir));
  if (state.settings.mode == mode) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("the cluster in ", options.dir,
                                            mode == "log" ? " has no volume" : " keeps no binlog",
                                            ": it was made with --mode ", state.settings.mode));
}

absl::StatusOr<std::vector<std::string>> ComputeEndpoints(const GlobalOptions& options) {
  if (!options.endpoints.empty()) return options.endpoints;
  ASSIGN_OR_RETURN(const ClusterState state, LoadRunningCluster(options));
  return state.ComputeAddresses();
}

absl::StatusOr<std::vector<std::string>> EndpointsToFollow(const GlobalOptions& options) {
  const std::vector<std::string>& named = options.database_addresses;
  if (named.empty()) return ComputeEndpoints(options);
  // A login in DIR/logins is known only for the present nodes.
  const std::string login = rpc::LoginFor(options.endpoints.front());
  if (rpc::LoginInUse().empty() && !login.empty()) rpc::UseLogin(login);
  std::vector<std::string> endpoints = rpc::NodeAddressesIn(options.endpoints);
  endpoints.insert(endpoints.end(), named.begin(), named.end());
  return endpoints;
}

}  // namespace sextant::cli
