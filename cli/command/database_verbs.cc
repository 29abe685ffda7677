// `sextant database create`, `list` and `drop`.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/database_command.h"
#include "cli/command/database_views.h"
#include "cli/command/downgrade_check.h"
#include "cli/command/named_databases.h"
#include "cli/command/shard_access.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "common/shard/shard_name.h"
#include "common/volume/new_volume.h"

namespace sextant::cli {
namespace {

struct DatabaseVerbFlags {
  std::string name, preset;
  std::optional<uint32_t> readers, page_bytes;
  int timeout_ms = 60'000;
  bool is_confirmed = false, is_forced = false;
};

void PrintDatabases(const GlobalOptions& options, const std::vector<DatabaseView>& databases) {
  if (options.json()) return PrintJson({{"databases", DatabasesJson(databases)}});
  std::cout << DrawDatabases(databases);
}

absl::Status CreateVerb(const GlobalOptions& options, const DatabaseVerbFlags& flags) {
  const absl::Time deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  RETURN_IF_ERROR(CheckDatabaseName(flags.name));
  if (shard::IsShardName(flags.name)) {
    return absl::InvalidArgumentError("names that begin with shard- are those of shards");
  }
  ASSIGN_OR_RETURN(const LocalCluster cluster, LockRunningCluster(options.dir));
  ClusterSettings settings = cluster.state().settings;
  settings.readers = flags.readers.value_or(settings.readers);
  settings.page_bytes = flags.page_bytes.value_or(settings.page_bytes);
  settings.protection_groups = 1;
  RETURN_IF_ERROR(volume::ValidateNewVolume(settings.page_bytes, settings.segment_bytes, 1));
  RETURN_IF_ERROR(CreateDatabase(cluster, flags.name, settings, deadline));
  const std::string dir = DatabasePath(cluster.dir(), flags.name);
  if (!flags.preset.empty()) RETURN_IF_ERROR(ApplyPreset({.dir = dir}, flags.preset));
  ASSIGN_OR_RETURN(const ClusterState state, LoadState(dir));
  PrintDatabases(options, ObserveDatabases({state}));
  std::cerr << flags.name << " has no users yet"
            << (state.is_secure ? "" : ", so everybody may use it") << ": `sextant user add NAME "
            << "--role admin --database " << flags.name << "` creates one\n";
  return absl::OkStatus();
}

absl::Status ListVerb(const GlobalOptions& options, const DatabaseVerbFlags& /*flags*/) {
  const std::string dir = WholeCluster(options.dir);
  ASSIGN_OR_RETURN(ClusterState cluster, LoadState(dir));
  RETURN_IF_ERROR(SpeakTo(dir, cluster));
  ASSIGN_OR_RETURN(std::vector<DatabaseFolder> named, LoadDatabases(dir));
  std::vector<ClusterState> states = {std::move(cluster)};
  for (DatabaseFolder& database : named) states.push_back(std::move(database.state));
  PrintDatabases(options, ObserveDatabases(states));
  return absl::OkStatus();
}

// The compute nodes say which volume it is, so they still run.
absl::Status DropAtEndpoints(GlobalOptions options, const DatabaseVerbFlags& flags) {
  if (shard::IsShardName(flags.name)) {
    return absl::FailedPreconditionError(
        "a shard has a part of the rows of main, and cannot be dropped");
  }
  // Storage nodes know no roles. A node whose volume is partly deleted runs no SQL.
  absl::Status admitted = CountUsers(options.endpoints.front()).status();
  if (admin::IsLoginRejected(admitted) || absl::IsResourceExhausted(admitted)) return admitted;
  options.database = flags.name;
  RETURN_IF_ERROR(SelectDatabase(&options));
  ASSIGN_OR_RETURN(const WriterAnswer node, AskWriter(options));
  std::vector<std::string> names, addresses;
  for (const v1::StorageEndpoint& storage : node.status.storage_endpoints()) {
    names.push_back(storage.node());
    addresses.push_back(storage.address());
  }
  RETURN_IF_ERROR(
      DeleteFromStorage(VolumeId(node.status.volume()), names, addresses, flags.is_forced));
  std::cerr << "now stop its compute nodes, and take it out of the edges' --databases\n";
  return absl::OkStatus();
}

absl::Status DropVerb(const GlobalOptions& options, const DatabaseVerbFlags& flags) {
  RETURN_IF_ERROR(CheckDatabaseName(flags.name));
  if (flags.name == kMainDatabase) {
    return absl::FailedPreconditionError("the database main cannot be dropped");
  }
  if (!flags.is_confirmed) {
    return absl::InvalidArgumentError(
        Text("this deletes all data of ", flags.name, " except its backups: confirm with --yes"));
  }
  if (options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const LocalCluster cluster, LockRunningCluster(options.dir));
    const absl::StatusOr<ClusterState> state = LoadState(DatabasePath(cluster.dir(), flags.name));
    if (shard::IsShardName(flags.name) && state.ok()) {
      ASSIGN_OR_RETURN(const auto database, OpenShards({.dir = cluster.dir()}));
      RETURN_IF_ERROR(CheckIsNoShard(database.get(), state->volume()));
    }
    RETURN_IF_ERROR(DropDatabase(cluster, flags.name, flags.is_forced));
  } else {
    RETURN_IF_ERROR(DropAtEndpoints(options, flags));
  }
  if (options.json()) {
    PrintJson({{"dropped", flags.name}});
  } else {
    std::cout << "dropped the database " << flags.name << "\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddDatabaseVerbs(CLI::App* noun, Cli* cli) {
  const auto flags = std::make_shared<DatabaseVerbFlags>();
  using Verb = absl::Status (*)(const GlobalOptions&, const DatabaseVerbFlags&);
  const auto add = [&](const char* name, const char* help, Reach reach, Verb run) {
    return AddClusterVerb(noun, cli, name, help, reach,
                          [cli, flags, run] { return run(cli->options, *flags); });
  };
  CLI::App* const create =
      add("create", "Creates a database with its own writer on the cluster's storage nodes.",
          Reach::kLocalOnly, CreateVerb);
  create->add_option("name", flags->name, "Name of the database.")->required();
  create->add_option("--readers", flags->readers, "Number of readers [as many as main has].")
      ->check(CLI::Range(0, 15));
  create->add_option("--page-size", flags->page_bytes, "Size of a page in bytes [that of main].");
  AddPresetOption(create, &flags->preset);
  create->add_option("--timeout-ms", flags->timeout_ms, "Time limit for its nodes to serve.")
      ->capture_default_str()
      ->check(rpc::kAboveZero);

  add("list", "Lists the databases with their state and their writer's addresses.",
      Reach::kLocalOnly, ListVerb);

  CLI::App* const drop = add("drop", "Deletes a database from the storage nodes. Backups stay.",
                             Reach::kAnyCluster, DropVerb);
  drop->add_option("name", flags->name, "Name of the database.")->required();
  drop->add_flag("--yes", flags->is_confirmed, "Confirms that the data is to be deleted.");
  drop->add_flag("--force", flags->is_forced,
                 "Finishes although storage nodes do not answer. Their copies stay.");
}

}  // namespace sextant::cli
