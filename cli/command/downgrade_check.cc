// See downgrade_check.h.
#include "cli/command/downgrade_check.h"

#include <cstdlib>
#include <iostream>
#include <iterator>
#include <set>
#include <utility>
#include <variant>

#include "agent/client/remote_cluster.h"
#include "backup/archive/setting.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/database_command.h"
#include "cli/command/database_views.h"
#include "cli/command/engine_option.h"
#include "cli/command/user_table.h"
#include "client/admin/discovery.h"
#include "client/admin/status_client.h"
#include "client/record_logs.h"
#include "client/session.h"
#include "client/volume.h"
#include "common/auth/user_table.h"
#include "common/base/features.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/tls.h"
#include "common/run/poll.h"
#include "local-cluster/databases.h"
#include "local-cluster/programs.h"
#include "sql/schema/table.h"
#include "sql/shard/shard_map.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kFactTimeout = absl::Seconds(10);
constexpr absl::Duration kOpenTimeout = absl::Seconds(60);

// Empty: the volume is not archived.
absl::StatusOr<std::string> ArchiveTargetAt(const std::string& address) {
  client::Volume volume(
      {address},
      {.preference = client::Preference::kOnly, .patience = kFactTimeout, .is_physical = true});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  const uint64_t number = backup::SettingPage(facts.page_bytes).value();
  if (number >= facts.page_count) return std::string();
  ASSIGN_OR_RETURN(const client::Page page, volume.ReadPage(number));
  ASSIGN_OR_RETURN(const auto setting, backup::DecodeSetting(VolumeId(facts.volume), page.bytes));
  return setting.has_value() ? setting->to : std::string();
}

absl::StatusOr<int64_t> CountShards(client::Session& session) {
  ASSIGN_OR_RETURN(const client::Value tables, session.QueryOne(shard::kHasMap));
  if (tables == client::Value(int64_t{0})) return 1;
  ASSIGN_OR_RETURN(const client::Reply stored, session.Execute(shard::kSelectMap));
  ASSIGN_OR_RETURN(const shard::ShardMap map, shard::ParseMap(stored.rows()));
  return std::ssize(map.shards);
}

// Conditions on the name of a function.
constexpr char kIsMysqlFunction[] = "name GLOB 'mysql_*'";
constexpr char kIsNewerMysqlFunction[] =
    "name IN ('mysql_cut', 'mysql_json_set', 'mysql_like', 'mysql_like_high', 'mysql_like_low', "
    "'mysql_random', 'mysql_sort_key')";
constexpr char kIsConversion[] = "name IN ('mysql_numeric', 'mysql_set_bits')";

absl::StatusOr<std::string> CallersOf(const char* functions, client::Session& session) {
  ASSIGN_OR_RETURN(const client::Value names,
                   session.QueryOne(Text("SELECT ifnull(group_concat(name, ', '), '') "
                                         "FROM main.sqlite_schema AS object WHERE EXISTS ("
                                         "SELECT 1 FROM pragma_function_list WHERE ",
                                         functions, " AND instr(object.sql, name || '('))")));
  return client::ToText(names);
}

absl::StatusOr<std::string> CollationUsers(client::Session& session) {
  ASSIGN_OR_RETURN(const client::Value names,
                   session.QueryOne("SELECT ifnull(group_concat(DISTINCT tbl_name), '') "
                                    "FROM main.sqlite_schema AS object WHERE EXISTS ("
                                    "SELECT 1 FROM pragma_collation_list WHERE name GLOB "
                                    "'sextant_*' AND instr(lower(object.sql), name))"));
  return client::ToText(names);
}

absl::StatusOr<std::string> FilledTables(client::Session& session) {
  ASSIGN_OR_RETURN(const client::Value names,
                   session.QueryOne(Text("SELECT ifnull(group_concat(name, ', '), '') FROM "
                                         "main.sqlite_schema WHERE type = 'table' AND instr(sql, '",
                                         schema::kNoDefaultMark, "')")));
  return client::ToText(names);
}

absl::StatusOr<std::string> LimitedUsers(client::Session& session) {
  ASSIGN_OR_RETURN(const std::vector<auth::User> users, UserTable(&session).List());
  std::string names;
  for (const auth::User& user : users) {
    if (user.limits != auth::LoginLimits()) names += Text(names.empty() ? "" : ", ", user.name);
  }
  return names;
}

absl::StatusOr<std::string> LogsWithSettings(const std::vector<std::string>& endpoints,
                                             client::Preference preference) {
  client::RecordLogs logs(endpoints, {.preference = preference, .patience = kFactTimeout});
  ASSIGN_OR_RETURN(const std::vector<client::LogFacts> all, logs.List());
  std::string names;
  for (const client::LogFacts& log : all) {
    if (log.is_shared || log.retention.has_limit())
      names += Text(names.empty() ? "" : ", ", log.name);
  }
  return names;
}

// Adds the names that one more database has.
void AddNames(const std::string& database, const absl::StatusOr<std::string>& more,
              absl::StatusOr<std::string>* names) {
  if (!more.ok() && names->ok() && (*names)->empty()) *names = ErrorAbout(database, more.status());
  if (more.value_or("").empty()) return;
  const std::string before = names->value_or("");
  *names = Text(before, before.empty() ? "" : ", ", *more, " (in ", database, ")");
}

// Every database has users and a schema of its own.
void ObserveOtherDatabase(const DatabaseView& database, admin::ClusterFacts* facts) {
  const auto session =
      client::Client(database.endpoints)
          .NewSession({.connect_patience = kFactTimeout, .patience = kFactTimeout});
  AddNames(database.name, LimitedUsers(*session), &facts->limited_users);
  if (facts->is_raw[database.name].value_or(false)) {
    return AddNames(database.name,
                    LogsWithSettings(database.endpoints, client::Preference::kWriter),
                    &facts->logs_with_settings);
  }
  AddNames(database.name, CollationUsers(*session), &facts->collation_users);
  AddNames(database.name, FilledTables(*session), &facts->filled_tables);
  AddNames(database.name, CallersOf(kIsNewerMysqlFunction, *session), &facts->newer_mysql_callers);
  AddNames(database.name, CallersOf(kIsConversion, *session), &facts->conversion_callers);
}

absl::StatusOr<bool> IsRawAt(const std::vector<std::string>& endpoints,
                             client::Preference preference) {
  client::Volume volume(endpoints, {.preference = preference, .patience = kFactTimeout});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  return facts.is_raw;
}

// Shards are never raw, and a database gets the mark only after it was created.
absl::Status ObserveOtherEngines(const GlobalOptions& options, admin::ClusterFacts* facts) {
  ASSIGN_OR_RETURN(const auto databases, ObserveDatabases(options, /*with_main=*/false));
  for (const DatabaseView& database : databases) {
    if (shard::IsShardName(database.name) || database.state == "creating") continue;
    absl::StatusOr<bool>& is_raw = facts->is_raw[database.name];
    if (!database.engine.empty()) {
      is_raw = database.engine == kRawEngine;
    } else if (database.state == "stopped" || database.state == "dropping") {
      is_raw = absl::UnavailableError(Text("its state is ", database.state));
    } else {
      is_raw = IsRawAt(database.endpoints, client::Preference::kWriter);
    }
    if (is_raw.ok()) ObserveOtherDatabase(database, facts);
  }
  return absl::OkStatus();
}

// A node opens the volume after it starts, and a mirror also after its origin has a new writer.
void AwaitOpenLeader(std::vector<ComputeNodeAnswer>* answers) {
  const auto is_settled = [answers] {
    const auto& status = (*answers)[admin::FindWriter(*answers)].status;
    return !status.ok() || rpc::IsOpen(*status);
  };
  if (is_settled()) return;
  std::cerr << "waiting for a compute node to open the database\n";
  std::vector<std::string> addresses;
  addresses.reserve(answers->size());
  for (const ComputeNodeAnswer& answer : *answers) addresses.push_back(answer.address);
  run::PollUntil(kOpenTimeout, absl::Milliseconds(200), [&] {
    *answers = admin::AskEachWhileLate(addresses);
    return is_settled();
  });
}

void MarkUnknown(const std::string& database, const absl::Status& why, admin::ClusterFacts* facts) {
  facts->users = facts->shards = why;
  facts->archive = facts->mysql_callers = facts->newer_mysql_callers = why;
  facts->conversion_callers = why;
  facts->collation_users = facts->filled_tables = facts->limited_users = why;
  facts->settings = why;
  facts->is_raw[database] = why;
}

// Only the writer or mirror is asked for data: a reader may be behind.
void ObserveDatabase(std::vector<ComputeNodeAnswer> answers, admin::ClusterFacts* facts) {
  AwaitOpenLeader(&answers);
  const ComputeNodeAnswer& leader = answers[admin::FindWriter(answers)];
  if (leader.status.ok() && rpc::IsOpen(*leader.status)) {
    facts->users = CountUsers(leader.address);
    if (!facts->is_binlog) facts->archive = ArchiveTargetAt(leader.address);
    const auto session =
        client::Client({leader.address})
            .NewSession({.preference = client::Preference::kOnly, .patience = kFactTimeout});
    facts->settings = ReadDatabaseSettings(*session);
    facts->mysql_callers = CallersOf(kIsMysqlFunction, *session);
    facts->newer_mysql_callers = CallersOf(kIsNewerMysqlFunction, *session);
    facts->conversion_callers = CallersOf(kIsConversion, *session);
    facts->collation_users = CollationUsers(*session);
    facts->filled_tables = FilledTables(*session);
    facts->shards = CountShards(*session);
    facts->limited_users = LimitedUsers(*session);
    const std::string& name = leader.status->database();
    absl::StatusOr<bool>& is_raw = facts->is_raw[name.empty() ? kMainDatabase : name];
    is_raw = leader.status->knows_raw_volumes() && !facts->is_binlog
                 ? IsRawAt({leader.address}, client::Preference::kOnly)
                 : false;
    if (is_raw.value_or(false)) {
      facts->logs_with_settings = LogsWithSettings({leader.address}, client::Preference::kOnly);
    }
  } else {
    MarkUnknown("the database", absl::UnavailableError("no compute node has the database open"),
                facts);
  }
  for (ComputeNodeAnswer& answer : answers) {
    facts->has_read_only_readers |= answer.status.ok() && answer.status->is_read_only();
    facts->compute_nodes.push_back(std::move(answer.status));
  }
}

// Compute nodes lead only to their own database. Storage nodes show that there are others.
void NoteOtherVolumes(uint64_t own, admin::ClusterFacts* facts) {
  for (const absl::StatusOr<v1::NodeStatus>& node : facts->storage_nodes) {
    if (!node.ok() || !node->knows_raw_volumes()) continue;
    for (const uint64_t volume : node->named_volumes()) {
      if (volume == own) continue;
      facts->is_raw["volume " + FormatVolumeId(VolumeId(volume))] =
          absl::UnavailableError("--endpoints lead to one database; use --dir");
    }
  }
}

admin::ClusterFacts ObserveCluster(const ClusterState& state,
                                   const std::vector<DatabaseFolder>& databases) {
  admin::ClusterFacts facts{.is_secure = state.is_secure,
                            .is_region = !state.region.empty(),
                            .is_binlog = state.settings.is_binlog(),
                            .has_database_list = true};
  facts.has_read_only_readers = state.settings.read_only_readers > 0;
  for (const DatabaseFolder& database : databases) {
    facts.databases += Text(facts.databases.empty() ? "" : ", ", database.name);
    facts.has_branches |=
        database.state.database.has_value() && database.state.database->branch.has_value();
  }
  if (state.is_stopped()) {  // whoever answers at its addresses is not of this folder
    const absl::Status stopped = absl::UnavailableError("the cluster is stopped; start it first");
    MarkUnknown(kMainDatabase, stopped, &facts);
    facts.compute_nodes.assign(state.ComputeAddresses().size(), stopped);
    facts.storage_nodes.assign(state.StorageAddresses().size(), stopped);
    return facts;
  }
  ObserveDatabase(admin::AskEachWhileLate(state.ComputeAddresses()), &facts);
  facts.storage_nodes =
      admin::AskStorageNodesOf(state.volume(), state.StorageAddresses(), kFactTimeout);
  return facts;
}

// A server refuses a flag that it does not know, but ignores such an environment variable.
absl::StatusOr<std::vector<admin::FeatureLoss>> IgnoredSettings(const ClusterState& state,
                                                                const Binaries& target) {
  std::vector<admin::FeatureLoss> losses;
  for (const auto& [kind, program] :
       {std::pair("storage", target.storage_node), std::pair("compute", target.compute_node),
        std::pair("edge", target.edge_node())}) {
    Environment settings;
    for (const NodeState* node : state.servers()) {
      if (target.ProgramOf(*node) != program) continue;
      ASSIGN_OR_RETURN(Environment of_node, SettingsOf(*node));
      settings.merge(of_node);
    }
    settings.erase(kLoginVariable);  // every edge reads it, though it has no flag
    if (settings.empty()) continue;
    ASSIGN_OR_RETURN(const std::set<std::string> known, VariablesOf(program));
    for (const auto& [name, value] : settings) {
      const char* const asked = std::getenv(name.c_str());
      const bool is_removed = asked != nullptr && *asked == 0;
      if (is_removed || known.contains(name)) continue;
      losses.push_back(
          {admin::FeatureLoss::Kind::kInUse,
           Text(kind, " nodes run with ", name, "=", value, ", which the programs would ignore"),
           "setting"});
    }
  }
  return losses;
}

}  // namespace

bool KnowsJournal(const std::string& version) {
  return !version.empty() && !version.starts_with("0.1.") && !version.starts_with("0.2.") &&
         !version.starts_with("0.3.");
}

bool RefusesJournal(std::string_view log) {
  return log.find("has format 7") != std::string_view::npos;
}

// Read from the volume: a mirror's status does not show it, nor that of a writer that just opened.
absl::StatusOr<int64_t> CountUsers(const std::string& address) {
  const auto session = client::Client({address}).NewSession(
      {.preference = client::Preference::kOnly, .patience = kFactTimeout});
  UserTable table(session.get());
  ASSIGN_OR_RETURN(const client::Reply tables, table.Ask(auth::kHasUserTable));
  if (std::get<int64_t>(tables.rows()[0][0]) == 0) return 0;
  ASSIGN_OR_RETURN(const client::Reply users,
                   table.Ask(Text("SELECT count(*) FROM main.", auth::kUserTable)));
  return std::get<int64_t>(users.rows()[0][0]);
}

// A node answers a request that manages users only after it has read them again. A reader may not
// have the imported pages by then, so it is asked until it counts a user.
void AwaitImportedUsers(const std::string& writer, const std::vector<std::string>& nodes) {
  const auto enforces = [](const std::string& node) { return CountUsers(node).value_or(1) > 0; };
  if (!enforces(writer)) return;
  for (const std::string& node : nodes) {
    if (node == writer) continue;
    run::PollUntil(absl::Seconds(10), absl::Milliseconds(20), [&] { return enforces(node); });
  }
}

absl::StatusOr<std::vector<admin::FeatureLoss>> LossesOf(const std::string& dir,
                                                         const ClusterState& state,
                                                         const Binaries& target) {
  ASSIGN_OR_RETURN(const FeatureSet has, FeaturesOf(target));
  ASSIGN_OR_RETURN(const FeatureSet had, FeaturesOf(state));
  const FeatureSet missing = MissingFeatures(had, has);
  std::vector<admin::FeatureLoss> losses;
  ASSIGN_OR_RETURN(const std::vector<DatabaseFolder> databases, LoadDatabases(dir));
  if (!missing.empty()) {
    admin::ClusterFacts facts = ObserveCluster(state, databases);
    RETURN_IF_ERROR(ObserveOtherEngines({.dir = dir}, &facts));
    losses = admin::FindLosses(missing, facts);
  }
  ASSIGN_OR_RETURN(const std::vector<admin::FeatureLoss> settings, IgnoredSettings(state, target));
  losses.insert(losses.end(), settings.begin(), settings.end());
  return losses;
}

absl::StatusOr<std::vector<admin::FeatureLoss>> LossesAt(const GlobalOptions& options,
                                                         const FeatureSet& has) {
  const bool has_agents = options.remote != nullptr;
  ASSIGN_OR_RETURN(std::vector<ComputeNodeAnswer> answers,
                   AskAllComputeNodes({.endpoints = options.endpoints}));
  const absl::StatusOr<v1::ComputeStatus>& leader = answers[admin::FindWriter(answers)].status;
  RETURN_IF_ERROR(leader.status());
  admin::ClusterFacts facts{.is_secure = rpc::IsTlsOn(),
                            .is_region = !leader->region().empty(),
                            .is_binlog = IsBinlogRole(rpc::RoleOf(*leader)),
                            .has_agents = has_agents};
  if (has_agents) {
    const fleet::Catalog& catalog = options.remote->catalog();
    facts.has_cluster_archive = catalog.has_archive();
    facts.has_branches =
        std::ranges::any_of(catalog.databases(), &fleet::DatabaseRecord::has_branch);
    facts.has_revocations = facts.is_secure && catalog.has_revoked();
    facts.is_rejoining = std::ranges::count(catalog.databases(), fleet::DatabaseRecord::REJOINING,
                                            &fleet::DatabaseRecord::state) > 0;
  }
  std::vector<std::string> storage;
  for (const v1::StorageEndpoint& node : leader->storage_endpoints()) {
    storage.push_back(node.address());
  }
  if (storage.empty()) {
    facts.storage_nodes.emplace_back(absl::UnavailableError("the node reports no storage nodes"));
  } else {
    facts.storage_nodes = admin::AskStorageNodes(storage, kFactTimeout);
  }
  const uint64_t volume = leader->volume();
  ObserveDatabase(std::move(answers), &facts);
  const FeatureSet missing =
      MissingFeatures({std::begin(feature::kAll), std::end(feature::kAll)}, has);
  if (!has_agents) {
    NoteOtherVolumes(volume, &facts);
  } else if (!missing.empty()) {
    RETURN_IF_ERROR(ObserveOtherEngines(options, &facts));
  }
  return admin::FindLosses(missing, facts);
}

absl::Status RefuseLosses(const std::vector<admin::FeatureLoss>& losses, const Binaries& target,
                          bool is_forced, const std::string& prefix) {
  std::string refusals, warnings;
  bool can_start = true;
  for (const admin::FeatureLoss& loss : losses) {
    const bool is_fatal = loss.kind == admin::FeatureLoss::Kind::kCannotStart;
    can_start &= !is_fatal;
    if (is_fatal || (!is_forced && loss.kind != admin::FeatureLoss::Kind::kWarning)) {
      refusals += Text("  ", loss.feature, ": ", loss.text, "\n");
    } else {
      warnings += Text("warning: ", prefix, loss.feature, ": ", loss.text, "\n");
    }
  }
  if (refusals.empty()) {
    std::cerr << warnings;
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      Text("the programs in ", target.folder, " lack features that this cluster may need:\n",
           refusals, "No node was changed. ",
           can_start ? "Stop using these features first, or accept the loss with --force"
                     : "These programs cannot start this cluster's nodes, even with --force"));
}

}  // namespace sextant::cli
