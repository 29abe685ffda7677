// See database_changes.h.
#include "cli/operations/databases/database_changes.h"

#include <algorithm>
#include <iostream>

#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/engine_option.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/backup/cluster_archive.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/databases/named_databases.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/users/user_table.h"
#include "client/admin/status_client.h"
#include "client/session.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/deadline.h"
#include "shards/split/split.h"
#include "sql/request/database_settings.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

// An interrupted `create --engine raw` leaves a database that serves, and that was never written.
bool MayLackOnlyMark(const GlobalOptions& options, const std::string& name) {
  const absl::StatusOr<std::vector<DatabaseView>> databases =
      ObserveDatabases(OfWholeCluster(options));
  if (name == kMainDatabase || !databases.ok()) return false;
  const auto found = std::ranges::find(*databases, name, &DatabaseView::name);
  if (found == databases->end() || found->writer.name.empty()) return false;
  const absl::StatusOr<client::VolumeFacts> facts = client::Volume(found->endpoints).Facts();
  return facts.ok() && !facts->is_raw;
}

absl::Status CreateWithEngine(const GlobalOptions& options, const DatabaseVerbFlags& flags,
                              LockedCluster* cluster) {
  const run::Deadline deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  const WantedDatabase wanted{
      .name = flags.name, .readers = flags.readers, .page_bytes = flags.page_bytes};
  if (flags.engine != kRawEngine) return cluster->Create(wanted, deadline);
  absl::Status status = cluster->Create(wanted, deadline);
  const bool resumes = absl::IsAlreadyExists(status) && MayLackOnlyMark(options, flags.name);
  if (!status.ok() && !resumes) return status;
  ASSIGN_OR_RETURN(const GlobalOptions created, cluster->OptionsOf(flags.name));
  return ApplyEngine(created, flags.engine, deadline);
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
  for (const auto& consumer : node.status.named_consumers().consumers()) {
    if (!consumer.name().starts_with(volume::kBranchHoldPrefix)) continue;
    return absl::FailedPreconditionError(
        Text(flags.name, " has a branch that may need it: repeat the command without --endpoints"));
  }
  FinishArchive(options, flags.name);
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

}  // namespace

absl::Status CreateNamedDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags) {
  RETURN_IF_ERROR(CheckDatabaseName(flags.name));
  RETURN_IF_ERROR(RefuseWithRaw(flags.engine, "--preset", !flags.preset.empty()));
  if (shard::IsShardName(flags.name)) {
    return absl::InvalidArgumentError("names that begin with shard- are those of shards");
  }
  ASSIGN_OR_RETURN(auto cluster,
                   LockCluster(options, "database create", absl::Milliseconds(flags.timeout_ms)));
  RETURN_IF_ERROR(CreateWithEngine(options, flags, cluster.get()));
  ASSIGN_OR_RETURN(const GlobalOptions created, cluster->OptionsOf(flags.name));
  if (!flags.preset.empty()) RETURN_IF_ERROR(ApplyPreset(created, flags.preset));
  cluster = nullptr;
  AwaitArchiveOfNew(options, flags.name);
  return absl::OkStatus();
}

absl::Status ScaleDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags) {
  const run::Deadline deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  RETURN_IF_ERROR(CheckDatabaseName(flags.name));
  if (!flags.readers && !flags.read_only_readers) {
    return absl::InvalidArgumentError("--readers or --read-only-readers is required");
  }
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  RETURN_IF_ERROR(cluster->Update([&](fleet::Catalog* catalog) -> absl::Status {
    if (flags.readers) RETURN_IF_ERROR(fleet::SetReaders(flags.name, *flags.readers, catalog));
    if (!flags.read_only_readers) return absl::OkStatus();
    return fleet::SetReaders(flags.name, *flags.read_only_readers, catalog, /*are_read_only=*/true);
  }));
  return AwaitDatabase(cluster, flags.name, deadline);
}

absl::Status DropNamedDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags) {
  RETURN_IF_ERROR(CheckDatabaseName(flags.name));
  if (flags.name == kMainDatabase) {
    return absl::FailedPreconditionError("the database main cannot be dropped");
  }
  if (!flags.is_confirmed) {
    return absl::InvalidArgumentError(
        Text("this deletes all data of ", flags.name, " except its backups: confirm with --yes"));
  }
  if (options.has_given_endpoints()) return DropAtEndpoints(options, flags);
  ASSIGN_OR_RETURN(const auto cluster, LockCluster(options, "database drop"));
  const std::optional<VolumeId> volume = cluster->VolumeOf(flags.name);
  if (shard::IsShardName(flags.name) && volume.has_value()) {
    ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
    ASSIGN_OR_RETURN(const auto database, OpenShards(main));
    RETURN_IF_ERROR(CheckIsNoShard(database.get(), *volume));
  }
  return DropUnlessNeeded(options, cluster.get(), flags.name, flags.is_forced);
}

absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset) {
  ASSIGN_OR_RETURN(const sql::SettingChanges changes, sql::PresetChanges(preset));
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  return client::Client(endpoints).NewSession()->Execute(sql::AlterDatabaseSql(changes)).status();
}

absl::StatusOr<std::vector<DatabaseView>> ObserveAndSweep(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(std::vector<DatabaseView> databases, ObserveDatabases(OfWholeCluster(options)));
  SweepHolds(options, databases);
  return databases;
}

absl::StatusOr<std::vector<DatabaseView>> TidyAndObserve(const GlobalOptions& options) {
  RETURN_IF_ERROR(ClusterOf(options)->Refresh());
  DropExpiredBranches(options);
  return ObserveAndSweep(options);
}

}  // namespace sextant::cli
