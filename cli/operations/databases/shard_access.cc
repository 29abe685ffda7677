// See shard_access.h.
#include "cli/operations/databases/shard_access.h"

#include <algorithm>

#include "cli/command/engine_option.h"
#include "cli/operations/backup/shard_archive.h"
#include "cli/operations/cluster/cluster.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/split/split.h"
#include "sql/shard/shard_name.h"

namespace sextant::cli {
namespace {

using DatabaseList = std::vector<client::DatabaseEntry>;

// Empty: the command is about a named database, which has no shards.
absl::StatusOr<DatabaseList> ListShardVolumes(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(DatabaseList list, ClusterOf(options)->VolumesOfMain());
  std::erase_if(list, [](const client::DatabaseEntry& entry) {
    return shard::DatabaseOfClients(entry.name) != kMainDatabase;
  });
  return list;
}

}  // namespace

absl::StatusOr<std::unique_ptr<ShardedDatabase>> OpenShards(const GlobalOptions& options) {
  RETURN_IF_ERROR(CheckMode(options, "log"));
  ASSIGN_OR_RETURN(const DatabaseList list, ListShardVolumes(options));
  if (list.empty()) return absl::FailedPreconditionError("only the database main can have shards");
  // A split adds to the folder's list.
  const auto find = [options](VolumeId volume) -> absl::StatusOr<std::vector<std::string>> {
    ASSIGN_OR_RETURN(const DatabaseList now, ListShardVolumes(options));
    std::vector<std::string> nodes = client::NodesOfVolume(now, volume);
    if (!nodes.empty()) return nodes;
    return absl::FailedPreconditionError(
        Text("no compute node is known for ",
             volume == VolumeId() ? "shard 0" : "volume " + FormatVolumeId(volume),
             ": --endpoints must name one of every shard"));
  };
  auto database = std::make_unique<ShardedDatabase>(find);
  RETURN_IF_ERROR(database->LoadMap());
  return database;
}

absl::StatusOr<std::unique_ptr<ShardedDatabase>> OpenIfSharded(const GlobalOptions& options) {
  // The command itself reports a cluster that cannot be reached.
  const DatabaseList list = ListShardVolumes(options).value_or(DatabaseList());
  if (std::ranges::none_of(list, shard::IsShardName, &client::DatabaseEntry::name)) return nullptr;
  ASSIGN_OR_RETURN(std::unique_ptr<ShardedDatabase> database, OpenShards(options));
  if (database->map().shards.size() == 1) return nullptr;
  return database;
}

absl::StatusOr<VolumeId> AddShardVolume(LockedCluster* cluster, ShardedDatabase* database,
                                        size_t number, run::Deadline deadline) {
  if (number >= shard::kMaxShards) {
    return absl::FailedPreconditionError(
        Text("a database has at most ", shard::kMaxShards, " shards"));
  }
  const std::string name = shard::NameOfShard(number);
  if (const std::optional<VolumeId> leftover = cluster->VolumeOf(name)) {
    RETURN_IF_ERROR(CheckIsNoShard(database, *leftover));
    RETURN_IF_ERROR(cluster->Drop(name, /*is_forced=*/false));
  }
  RETURN_IF_ERROR(cluster->Create({.name = name}, deadline));
  if (const std::optional<VolumeId> added = cluster->VolumeOf(name)) return *added;
  return absl::AbortedError(Text(name, " was dropped meanwhile"));
}

absl::Status EnsureShards(LockedCluster* cluster, size_t count, run::Deadline deadline) {
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  ASSIGN_OR_RETURN(const auto database, OpenShards(main));
  const size_t has = database->map().shards.size();
  if (has == count) return absl::OkStatus();
  RETURN_IF_ERROR(CheckMayHaveShards(main));
  ASSIGN_OR_RETURN(
      const int64_t objects,
      database->IntegerOn(shard::kFirstShard, "SELECT count(*) FROM main.sqlite_schema"));
  if (objects > 0) {
    return absl::FailedPreconditionError(
        Text("--shards needs an empty database, and this one has tables on ",
             Counted(has, "shard", "shards"), ": `sextant shard split` adds one"));
  }
  std::vector<VolumeId> volumes;
  for (size_t number = 1; number < count; ++number) {
    ASSIGN_OR_RETURN(volumes.emplace_back(),
                     AddShardVolume(cluster, database.get(), number, deadline));
  }
  RETURN_IF_ERROR(SpreadEmpty(database.get(), volumes));
  ASSIGN_OR_RETURN(const std::vector<GlobalOptions> shards, OptionsOfShards(main));
  return ExtendArchive(shards, /*takes_over=*/false);
}

}  // namespace sextant::cli
