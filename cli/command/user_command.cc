// `sextant user ...`: who may log in, and as what.
#include "cli/command/user_command.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "cli/cluster/databases.h"
#include "cli/command/cluster_edge.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/remote.h"
#include "cli/command/route_options.h"
#include "client/directory.h"
#include "client/session.h"
#include "client/session_admin.h"
#include "common/auth/secret.h"
#include "common/auth/user_registry.h"
#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;
using client::Session;
using client::Value;

// The admin as whom the shards of a cluster without TLS reach each other.
constexpr char kShardUser[] = "sextant-shards";
constexpr int kCommitAttempts = 10;
constexpr absl::Duration kKillUserTimeout = absl::Seconds(10);

struct UserFlags {
  std::string name;
  std::string role;
  bool opens = false;
  bool is_global = false;  // with a route
  RouteFlags route;
};

// Runs statements on the table of users.
class UserTable {
 public:
  explicit UserTable(Session* session) : session_(*session) {}

  absl::StatusOr<client::Reply> Ask(std::string sql, std::vector<Value> parameters = {},
                                    std::string ends_sessions_of = {}) {
    client::Request request;
    request.statements.push_back({std::move(sql), std::move(parameters)});
    request.manages_users = true;
    request.ends_sessions_of = std::move(ends_sessions_of);
    return session_.Execute(std::move(request));
  }

  // Name and role of each, by name; empty where there is no table.
  absl::StatusOr<std::vector<std::pair<std::string, std::string>>> List() {
    std::vector<std::pair<std::string, std::string>> users;
    ASSIGN_OR_RETURN(const client::Reply tables, Ask(auth::kHasUserTable));
    if (tables.rows()[0][0] == Value(int64_t{0})) return users;
    ASSIGN_OR_RETURN(const client::Reply rows, Ask(auth::kSelectUsers));
    for (const client::Row& row : rows.rows()) {
      users.emplace_back(client::ToText(row[0]), client::ToText(row[1]));
    }
    return users;
  }

 private:
  Session& session_;
};

using Change = std::function<absl::Status(UserTable&)>;

absl::Status NoSuchUser(const std::string& name) {
  return absl::NotFoundError(Text("there is no user ", name, ": `sextant user list` shows them"));
}

// Who has a certificate needs no admin to manage users.
bool HasCertificate() { return !rpc::TlsInUse().cert.empty(); }

// What `name` is, before that changes to `next` (empty: to nothing). FAILED_PRECONDITION: nobody
// could manage users then.
absl::Status CheckChange(UserTable& table, const std::string& name, const std::string& next) {
  ASSIGN_OR_RETURN(const auto users, table.List());
  bool is_there = false, is_admin_left = next == "admin";
  for (const auto& [other, role] : users) {
    is_there |= other == name;
    is_admin_left |= other != name && role == "admin";
  }
  if (!is_there) return NoSuchUser(name);
  if (name == kShardUser && !(next.empty() && users.size() == 1)) {
    return absl::FailedPreconditionError(
        Text("the shards reach each other as ", name, ": it can only be removed as the last user"));
  }
  if (is_admin_left || HasCertificate() || (next.empty() && users.size() == 1)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      Text(name, " is the last admin, and only admins can manage users: add another admin first"));
}

// The exit code follows from the error's code, and must say whether something may have changed.
absl::Status ByOutcome(const absl::Status& status) {
  if (client::IsOutcomeUnknown(status)) return absl::DeadlineExceededError(status.message());
  return absl::IsDeadlineExceeded(status) ? absl::UnavailableError(status.message()) : status;
}

// Runs `change` in a transaction, and again after a failover. The writer ends the sessions of
// `user`, if one is named, before it takes the write lock, which one of them may hold.
absl::Status Commit(Session& session, const std::string& user, const Change& change) {
  UserTable table(&session);
  for (int attempt = 1;; ++attempt) {
    absl::Status status = table.Ask("BEGIN IMMEDIATE", {}, user).status();
    if (status.ok()) status = change(table);
    if (status.ok()) status = table.Ask("COMMIT").status();
    if (session.in_transaction()) session.Execute("ROLLBACK").IgnoreError();
    // With shards, the node's own one may apply the commit after the answer. This read waits for
    // that, so the change is in force when the command ends. The change may have ended the session.
    if (status.ok()) table.Ask(auth::kHasUserTable).IgnoreError();
    const bool may_repeat = client::InfoOf(status).is_retriable &&
                            !client::IsOutcomeUnknown(status) && !absl::IsDeadlineExceeded(status);
    if (!may_repeat || attempt == kCommitAttempts) return ByOutcome(status);
  }
}

absl::Status InTransaction(const GlobalOptions& options, const Change& change) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  return Commit(*client::Client(endpoints).NewSession(), /*user=*/"", change);
}

// `check` also runs before the transaction, so that a refused change ends nobody's session.
absl::Status ChangeUser(const GlobalOptions& options, const std::string& name, const Change& check,
                        const std::string& sql, const std::vector<Value>& parameters) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  const auto session = client::Client(endpoints).NewSession();
  UserTable before(session.get());
  absl::Status checked = check(before);
  if (absl::IsResourceExhausted(checked)) {  // all sessions are taken, perhaps by this user
    ASSIGN_OR_RETURN(const std::string writer,
                     client::Directory(endpoints, run::Random64()).FindWriter(kKillUserTimeout));
    v1::KillSessionRequest request;
    request.set_user(name);
    const auto killed = client::KillSession(writer, request, kKillUserTimeout);
    if (killed.ok() && killed->sessions() > 0) checked = check(before);
  }
  RETURN_IF_ERROR(ByOutcome(checked));
  return Commit(*session, name, [&](UserTable& table) {
    RETURN_IF_ERROR(check(table));
    return table.Ask(sql, parameters).status();
  });
}

std::string WithArticle(const std::string& role) {
  return Text(role == "admin" ? "an " : "a ", role);
}

// The password goes to standard output, alone, so that it can be sent on into a file.
absl::Status Done(const GlobalOptions& options, const std::string& name, const std::string& did,
                  const std::string& secret = "") {
  Json json = {{"user", name}, {"did", did}};
  if (!options.json()) std::cerr << name << " " << did << "\n";
  if (secret.empty()) return PrintResult(options, json, "");
  json["password"] = secret;
  if (!options.json())
    std::cerr << "the login, shown only once (the part after \":\" is also a token):\n";
  return PrintResult(options, json, Text(name, ":", secret, "\n"));
}

std::vector<Value> HashesOf(const std::string& secret) {
  auth::SecretHashes hashes = auth::HashSecret(secret);
  return {client::Blob{std::move(hashes.sha256)}, client::Blob{std::move(hashes.sha1)}};
}

absl::Status Add(UserTable& table, const std::string& name, const std::string& role,
                 const std::string& secret) {
  ASSIGN_OR_RETURN(const auto users, table.List());
  for (const auto& [other, its_role] : users) {
    if (other != name) continue;
    return absl::AlreadyExistsError(Text("there is a user ", name, ", ", WithArticle(its_role),
                                         ": `sextant user renew ", name,
                                         "` gives a new password, `user role` another role"));
  }
  if (users.empty() && role != "admin" && !HasCertificate()) {
    return absl::FailedPreconditionError(
        "once a user exists, every client must log in, and only admins can manage users: make the "
        "first user an admin (--role admin)");
  }
  RETURN_IF_ERROR(table.Ask(auth::kMakeUserTable).status());
  std::vector<Value> row = HashesOf(secret);
  row.insert(row.begin(), {name, role});
  return table.Ask("INSERT INTO main._sextant_user VALUES(?1, ?2, ?3, ?4)", std::move(row))
      .status();
}

// The file is written first, so that no node is without a login once there are users.
absl::Status AddShardUser(UserTable& table, const std::string& dir) {
  ASSIGN_OR_RETURN(const auto users, table.List());
  const std::string prefix = Text(kShardUser, ":");
  const std::string login = file::Read(LoginPath(dir)).value_or("");
  const bool is_stored =
      std::ranges::count(users, std::pair<std::string, std::string>(kShardUser, "admin")) > 0;
  if (users.empty() || (!login.empty() && (is_stored || !login.starts_with(prefix)))) {
    return absl::OkStatus();
  }
  const std::string secret = auth::NewSecret();
  RETURN_IF_ERROR(file::WriteAtomically(LoginPath(dir), prefix + secret + "\n", file::kPrivate));
  std::cerr << "the shards reach each other as the admin " << kShardUser << ", whose login is in "
            << LoginPath(dir) << "\n";
  std::vector<Value> row = HashesOf(secret);
  row.insert(row.begin(), std::string(kShardUser));
  return table.Ask("REPLACE INTO main._sextant_user VALUES(?1, 'admin', ?2, ?3)", std::move(row))
      .status();
}

// The cluster's folder, if the command is about a local database with shards and without TLS.
std::optional<std::string> FolderOfOpenShards(const GlobalOptions& options) {
  const absl::StatusOr<ClusterState> state = LoadState(options.dir);
  if (!options.endpoints.empty() || !state.ok() || state->is_secure) return std::nullopt;
  if (state->database.has_value() && !shard::IsShardName(state->database->name))
    return std::nullopt;
  const std::string dir = ClusterFolder(options.dir, *state);
  std::error_code absent;
  const bool has_shards = std::filesystem::exists(DatabasePath(dir, shard::NameOfShard(1)), absent);
  return has_shards ? std::optional(dir) : std::nullopt;
}

// A node of release 2d756be would store the user and go on admitting everybody. It has no TLS, and
// does not report `takes_edges`.
absl::Status CheckNodesHaveUsers(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers, AskAllComputeNodes(options));
  for (const ComputeNodeAnswer& answer : answers) {
    if (rpc::IsTlsOn() || !answer.status.ok() || answer.status->takes_edges()) continue;
    return absl::FailedPreconditionError(
        Text(answer.status->node(), " runs a release without users, and would admit everybody: ",
             "run `sextant cluster upgrade` first"));
  }
  return absl::OkStatus();
}

// The edge of a secure cluster has a certificate instead.
void RemindOfEdge(const GlobalOptions& options) {
  if (options.remote != nullptr && !rpc::IsTlsOn() && rpc::LoginInUse().empty()) {
    std::cerr << HowToLogAgentsIn(options.database.empty() ? kMainDatabase : options.database)
              << "\n";
  }
  if (!options.endpoints.empty() || !rpc::LoginInUse().empty()) return;
  const absl::StatusOr<ClusterState> state = LoadState(options.dir);
  if (!state.ok() || state->is_secure) return;
  if (state->database.has_value() && !shard::IsShardName(state->database->name)) {
    std::cerr << "an edge and `cluster upgrade` need an admin's login for this database: write "
              << "USER:PASSWORD to " << LoginPath(options.dir) << "\n";
  }
  if (!state->edge.has_value()) return;
  std::cerr << HowToLogEdgeIn(options.dir) << "\n";
}

// The user and then the route. What is there of them stays, so that a second try makes the rest.
absl::Status AddWithRoute(const GlobalOptions& options, const UserFlags& flags) {
  std::string secret;
  const absl::Status added = InTransaction(options, [&](UserTable& table) -> absl::Status {
    ASSIGN_OR_RETURN(const auto users, table.List());
    secret.clear();
    if (std::ranges::count(users, std::pair(flags.name, flags.role)) > 0) return absl::OkStatus();
    secret = auth::NewSecret();
    return Add(table, flags.name, flags.role, secret);
  });
  if (!added.ok()) {
    return {added.code(), Text(added.message(), "; no route was written either")};
  }
  RouteFlags route = flags.route;
  route.name = flags.name;
  const absl::Status routed = PutRoute(route);
  const std::string reads = routed.ok() ? Text(" and ", DescribeRoute(route)) : "";
  RETURN_IF_ERROR(Done(options, flags.name, Text("is ", WithArticle(flags.role), reads), secret));
  if (routed.ok()) return absl::OkStatus();
  return {routed.code(), Text("the route of ", flags.name, " was not written: ", routed.message(),
                              "; repeat the command to write it")};
}

absl::Status RunAdd(const GlobalOptions& options, const UserFlags& flags) {
  RETURN_IF_ERROR(CheckNodesHaveUsers(options));
  if (flags.is_global) return AddWithRoute(options, flags);
  const std::string secret = auth::NewSecret();
  const std::optional<std::string> shards = FolderOfOpenShards(options);
  RETURN_IF_ERROR(InTransaction(options, [&](UserTable& table) {
    RETURN_IF_ERROR(Add(table, flags.name, flags.role, secret));
    return shards.has_value() ? AddShardUser(table, *shards) : absl::OkStatus();
  }));
  RemindOfEdge(options);
  return Done(options, flags.name, Text("is ", WithArticle(flags.role)), secret);
}

absl::Status RunRenew(const GlobalOptions& options, const UserFlags& flags) {
  const std::string secret = auth::NewSecret();
  std::vector<Value> row = HashesOf(secret);
  row.emplace_back(flags.name);
  RETURN_IF_ERROR(ChangeUser(
      options, flags.name,
      [&](UserTable& table) { return CheckChange(table, flags.name, "admin"); },
      "UPDATE main._sextant_user SET sha256 = ?1, sha1 = ?2 WHERE name = ?3", row));
  return Done(options, flags.name, "has a new password", secret);
}

absl::Status RunRole(const GlobalOptions& options, const UserFlags& flags) {
  RETURN_IF_ERROR(ChangeUser(
      options, flags.name,
      [&](UserTable& table) { return CheckChange(table, flags.name, flags.role); },
      "UPDATE main._sextant_user SET role = ?1 WHERE name = ?2", {flags.role, flags.name}));
  return Done(options, flags.name, Text("is ", WithArticle(flags.role)));
}

absl::Status RunRemove(const GlobalOptions& options, const UserFlags& flags) {
  const auto check = [&](UserTable& table) -> absl::Status {
    RETURN_IF_ERROR(CheckChange(table, flags.name, ""));
    ASSIGN_OR_RETURN(const auto users, table.List());
    if (users.size() == 1 && !flags.opens && !HasCertificate()) {
      return absl::FailedPreconditionError(Text(flags.name,
                                                " is the last user, and without users every client "
                                                "has full access: add --open-to-all to confirm"));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ChangeUser(options, flags.name, check,
                             "DELETE FROM main._sextant_user WHERE name = ?1", {flags.name}));
  return Done(options, flags.name, "is removed");
}

absl::Status RunList(const GlobalOptions& options, const UserFlags&) {
  ASSIGN_OR_RETURN(const auto endpoints, ComputeEndpoints(options));
  const auto users = UserTable(client::Client(endpoints).NewSession().get()).List();
  if (!users.ok()) return ByOutcome(users.status());
  Json json = Json::array();
  std::string lines;
  for (const auto& [name, role] : *users) {
    json.push_back({{"user", name}, {"role", role}});
    lines += Text(name, std::string(name.size() < 20 ? 20 - name.size() : 1, ' '), role, "\n");
  }
  if (!options.json() && lines.empty()) {
    std::cerr << "there are no users"
              << (rpc::IsTlsOn() ? "\n" : ": every client has full access\n");
  }
  return PrintResult(options, {{"users", json}}, lines);
}

using RunVerb = absl::Status (*)(const GlobalOptions&, const UserFlags&);

CLI::App* AddUserVerb(CLI::App* noun, Cli* cli, const char* name, const char* help, RunVerb run) {
  static UserFlags flags;  // lives as long as the callbacks that read it
  CLI::App* const verb = AddVerb(noun, cli, name, help, Target::kDatabase, run, &flags);
  if (run != RunList) {
    const auto take_name = [](const std::string& text) {
      const absl::StatusOr<std::string> user = auth::CheckUserName(text);
      if (!user.ok()) throw CLI::ValidationError(std::string(View(user.status().message())));
      flags.name = *user;
    };
    verb->add_option_function<std::string>("name", take_name, "Name of the user.")->required();
  }
  if (run == RunAdd || run == RunRole) {
    verb->add_option("--role", flags.role,
                     "reader: reads; writer: also changes data and schema; admin: also manages "
                     "users and the cluster.")
        ->required()
        ->transform(CLI::IsMember({"reader", "writer", "admin"}, CLI::ignore_case));
  }
  if (run == RunAdd) {
    CLI::Option* const global = verb->add_flag(
        "--global", flags.is_global,
        "Gives the user a route, too, as `sextant route set` does, for edges that use etcd.");
    CLI::Option* const regions = AddRegionsOfRoute(verb, &flags.route);
    regions->needs(global);
    verb->get_option("--days")->needs(global);
    global->needs(regions)->needs(AddEtcdOption(verb, &flags.route));
  }
  if (run == RunRemove) {
    verb->add_flag("--open-to-all", flags.opens,
                   "Removes even the last user; every client then has full access.");
  }
  return verb;
}

}  // namespace

absl::Status EnsureShardLogin(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const ClusterState state, LoadState(options.dir));
  if (state.is_secure) return absl::OkStatus();
  return InTransaction(options, [&](UserTable& table) { return AddShardUser(table, options.dir); });
}

void AddUserCommands(CLI::App* app, Cli* cli) {
  CLI::App* const noun = AddNoun(app, "user", "Manages users and their roles.");
  AddUserVerb(noun, cli, "add", "Adds a user, and prints their password once.", RunAdd);
  AddUserVerb(noun, cli, "list", "Shows the users and their roles.", RunList);
  AddUserVerb(noun, cli, "remove", "Removes a user, and closes their connections immediately.",
              RunRemove);
  AddUserVerb(noun, cli, "role", "Gives a user another role.", RunRole);
  AddUserVerb(noun, cli, "renew", "Gives a user a new password; the old one stops working.",
              RunRenew);
}

}  // namespace sextant::cli
