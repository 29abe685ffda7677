// See shard_split.h.
#include "cli/operations/databases/shard_split.h"

#include <iostream>

#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/engine_option.h"
#include "cli/operations/backup/shard_archive.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/users/user_table.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "sql/shard/shard_name.h"
#include "sql/shard/slot.h"
#include "sql/shard/split_plan.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

// Everything that can refuse a split, before a volume is made for it.
absl::StatusOr<Split> PlanSplit(LockedCluster* cluster, ShardedDatabase* database,
                                const ShardFlags& flags) {
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  const shard::ShardMap& map = database->map();
  if (map.shards.size() == 1) RETURN_IF_ERROR(CheckMayHaveShards(main));
  Split split{.source = shard::ShardNumber(flags.source.value_or(0))};
  if (flags.key.has_value()) {
    ASSIGN_OR_RETURN(split.slot, SlotOfKey(database, *flags.key));
    if (!split.slot.has_value()) return absl::InvalidArgumentError("--key cannot be a shard key");
    if (!flags.source.has_value()) split.source = map.OwnerOf(*split.slot);
  } else if (!flags.source.has_value()) {
    return absl::InvalidArgumentError("name the shard to split, or give --key");
  }
  RETURN_IF_ERROR(shard::SplitMap(map, split.source, VolumeId(), split.slot).status());
  if (map.keys.empty()) {
    return absl::FailedPreconditionError(
        "no table has a shard key: name one with PRAGMA shard_key('TABLE.COLUMN')");
  }
  // A command that has taken the lock looks at the map under the same write locks before it drops
  // the new volume. So either it sees this split, or this split sees that the lock is gone.
  split.check_again = [cluster] { return cluster->CheckLock(); };
  RETURN_IF_ERROR(split.check_again());
  // The first user changes the schema, so none can come unnoticed after the login is ensured.
  ASSIGN_OR_RETURN(split.schema_version,
                   database->IntegerOn(shard::kFirstShard, "PRAGMA main.schema_version"));
  RETURN_IF_ERROR(cluster->EnsureShardLogin());
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriter(main));
  const absl::Status checked =
      client::Client({writer.address}).NewSession()->Execute("PRAGMA shard_check").status();
  if (absl::IsInvalidArgument(checked)) return absl::FailedPreconditionError(checked.message());
  RETURN_IF_ERROR(checked);
  return split;
}

absl::StatusOr<absl::Duration> RunSplit(LockedCluster* cluster, ShardedDatabase* database,
                                        Split split) {
  const size_t number = database->map().shards.size();
  ASSIGN_OR_RETURN(split.volume,
                   AddShardVolume(cluster, database, number, absl::Now() + absl::Minutes(1)));
  ASSIGN_OR_RETURN(const GlobalOptions nodes, cluster->OptionsOf(shard::NameOfShard(number)));
  ASSIGN_OR_RETURN(split.nodes, ComputeEndpoints(nodes));
  std::optional<ProgressMeter> meter;
  split.begin_step = [&meter](const std::string& step) {
    meter.reset();
    std::cerr << step << "\n";
    return meter.emplace(0).ForBytes();
  };
  split.await_users = [writer = split.nodes.front()] {
    if (!rpc::LoginInUse().empty()) AwaitImportedUsers(writer);
  };
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  NewShardArchive archive(main, nodes, static_cast<uint32_t>(number));
  split.before_commit = [&archive] { return archive.Begin(); };
  const absl::Status prepared = archive.Prepare();
  const absl::StatusOr<absl::Duration> pause =
      prepared.ok() ? SplitShard(database, split) : prepared;
  meter.reset();
  if (pause.ok()) {
    archive.Await();
    return pause;
  }
  // If the volume stays, the next split removes it.
  if (CheckIsNoShard(database, split.volume).ok()) {
    cluster->Drop(shard::NameOfShard(number), /*is_forced=*/false).IgnoreError();
    return absl::Status(absl::IsDeadlineExceeded(pause.status()) ? absl::StatusCode::kUnavailable
                                                                 : pause.status().code(),
                        Text("the shard was not split: ", pause.status().message()));
  }
  return absl::DeadlineExceededError(
      Text(pause.status().message(), ". `sextant shard list` shows whether the shard was split"));
}

absl::StatusOr<int64_t> RunSweep(ShardedDatabase* database) {
  if (!database->map().is_swept()) std::cerr << "deleting the rows of other shards\n";
  const absl::StatusOr<int64_t> rows = Sweep(database);
  if (rows.ok()) return rows;
  return absl::UnavailableError(Text("the split is in effect, but its sweep has stopped (",
                                     rows.status().message(), "): run `sextant shard sweep`"));
}

}  // namespace

absl::StatusOr<FinishedSplit> SplitAndSweep(const GlobalOptions& options, const ShardFlags& flags) {
  // Creating the new shard would say so too, but only after all keys were read.
  if (!ClusterOf(options)->RegionName().empty()) {
    return absl::FailedPreconditionError(
        "a cluster with regions has only the database main, on one shard");
  }
  ASSIGN_OR_RETURN(const auto cluster, LockCluster(options, "shard split"));
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  ASSIGN_OR_RETURN(const auto database, OpenShards(main));
  RETURN_IF_ERROR(RunSweep(database.get()).status());
  ASSIGN_OR_RETURN(const Split split, PlanSplit(cluster.get(), database.get(), flags));
  ASSIGN_OR_RETURN(const absl::Duration pause, RunSplit(cluster.get(), database.get(), split));
  ASSIGN_OR_RETURN(const int64_t rows, RunSweep(database.get()));
  const size_t added = database->map().shards.size() - 1;
  const std::string slots = shard::SlotsText(database->map().shards[added].slots);
  return FinishedSplit{split.source, added, slots, pause, rows};
}

absl::StatusOr<int64_t> SweepShards(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const auto cluster, LockCluster(options, "shard sweep"));
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  ASSIGN_OR_RETURN(const auto database, OpenShards(main));
  return RunSweep(database.get());
}

}  // namespace sextant::cli
