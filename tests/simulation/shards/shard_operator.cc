// See shard_operator.h.
#include "tests/simulation/shards/shard_operator.h"

#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/run/thread.h"
#include "shards/split/split.h"
#include "sql/shard/slot.h"
#include "sql/shard/split_plan.h"
#include "tests/simulation/shards/shard_reach.h"
#include "tests/simulation/shards/shard_world.h"
#include "tests/simulation/shards/volume_line.h"

namespace sextant::simulation {

ShardOperator::ShardOperator(ShardWorld* world)
    : world_(*world),
      sim_(world->sim),
      process_(sim_.AddProcess()),
      shards_(world->plan.first_shards) {}

// --- its process

void ShardOperator::Start(Command command) {
  End();
  sim_.Tell("a command starts as process ", process_);
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  is_running_ = true;
  // Few splits would come to their commit among the faults of all clients.
  if (!sim_.rng.OneIn(4)) world_.faults.AimAt(process_);
  status_ = absl::CancelledError("the command has not ended");
  life_->Run([this, command] {
    const absl::Status status = Run(command);
    if (Life::IsOver()) return;
    sim_.Tell("the command ends: ", status.ToString());
    if (absl::IsDataLoss(status)) sim_.Violate("H4", status.ToString());
    if (absl::IsInternal(status) || absl::IsInvalidArgument(status)) {
      sim_.Violate("H6", "a command failed: ", status.ToString());
    }
    status_ = status;
    NoteEnd();
  });
}

void ShardOperator::End() {
  if (life_ == nullptr) return;
  sim_.loop.Kill(process_);
  life_->End([] {});
  life_ = nullptr;
  NoteEnd();
  world_.faults.ProcessDied(process_);
}

void ShardOperator::NoteEnd() {
  is_running_ = false;
  world_.faults.AimAt(kWorld);
}

void ShardOperator::Kill() {
  if (!is_running_) return;
  sim_.Tell("the command is killed");
  sim_.Count(Fault::kSplitKilled);
  End();
}

// --- its commands

absl::Status ShardOperator::Run(Command command) {
  ShardReach reach(&world_, {process_, [this] { Kill(); }, world_.plan.of_commands});
  cli::ShardedDatabase database(std::bind_front(&ShardReach::FindNodes, &reach), reach.Finders(),
                                VolumeLines(&reach));
  RETURN_IF_ERROR(database.LoadMap());
  if (command == Command::kSpread) {
    std::vector<VolumeId> others;
    for (size_t i = 1; i < world_.volumes.size(); ++i) others.push_back(world_.volumes[i]->id());
    return cli::SpreadEmpty(&database, others);
  }
  RETURN_IF_ERROR(CleanUp(&database));
  return command == Command::kSplit ? Split(&database, reach) : Inspect(&database);
}

absl::Status ShardOperator::CleanUp(cli::ShardedDatabase* database) {
  for (const shard::ShardInfo& shard : database->map().shards) {
    if (world_.Find(shard.volume) == nullptr) sim_.Violate("H4", "a shard's volume was dropped");
  }
  const size_t shards = database->map().shards.size();
  if (std::exchange(shards_, shards) < shards) sim_.Count(Rare::kSplitOutlivedCommand);
  if (!database->map().is_swept()) sim_.Count(Rare::kSweepResumed);
  RETURN_IF_ERROR(cli::Sweep(database).status());
  ShardVolume* const newest = world_.volumes.back().get();
  const bool is_left_over = newest->number().value() == shards && !newest->is_dropped();
  return is_left_over ? DropIfNoShard(database, newest) : absl::OkStatus();
}

absl::Status ShardOperator::DropIfNoShard(cli::ShardedDatabase* database, ShardVolume* volume) {
  RETURN_IF_ERROR(cli::CheckIsNoShard(database, volume->id()));
  if (Life::IsOver()) return absl::CancelledError("the process is dead");
  sim_.Tell("the volume for shard ", volume->number(), " is dropped");
  sim_.Count(Rare::kCopyDropped);
  sim_.loop.After(absl::ZeroDuration(), kWorld, [volume] { volume->Drop(); });
  return absl::OkStatus();
}

absl::StatusOr<VolumeId> ShardOperator::AddVolume(shard::ShardNumber number) {
  const size_t index = world_.volumes.size();
  if (!Life::IsOver()) {
    sim_.loop.After(absl::ZeroDuration(), kWorld, [this, number] { world_.AddVolume(number); });
  }
  while (!Life::IsOver()) {
    run::Pause(absl::Milliseconds(1));
    const VolumeId id = index < world_.volumes.size() ? world_.volumes[index]->id() : VolumeId();
    if (id != VolumeId()) return id;
  }
  return absl::CancelledError("the process is dead");
}

absl::Status ShardOperator::Split(cli::ShardedDatabase* database, const ShardReach& reach) {
  if (world_.volumes.size() >= world_.plan.most_volumes) return absl::OkStatus();
  const shard::Slot slot =
      shard::SlotOf(static_cast<int64_t>(sim_.rng.Between(1, world_.plan.keys))).value();
  cli::Split split{.source = database->map().OwnerOf(slot),
                   .check_again = [] { return absl::OkStatus(); },
                   .await_users = [] {}};
  if (sim_.rng.OneIn(3)) split.slot = slot;
  split.begin_step = [this](const std::string& step) {
    if (!Life::IsOver()) sim_.Tell("the split is ", step);
    return backup::Progress();
  };
  RETURN_IF_ERROR(shard::SplitMap(database->map(), split.source, VolumeId(), split.slot).status());
  ASSIGN_OR_RETURN(split.schema_version,
                   database->IntegerOn(shard::kFirstShard, "PRAGMA main.schema_version"));
  ASSIGN_OR_RETURN(split.volume, AddVolume(shard::ShardNumber(shards_)));
  ASSIGN_OR_RETURN(split.nodes, reach.FindNodes(split.volume));
  if (const absl::Status status = cli::SplitShard(database, split).status(); !status.ok()) {
    DropIfNoShard(database, world_.Find(split.volume)).IgnoreError();
    return status;
  }
  ++shards_;
  sim_.Tell("shard ", split.source, " is split");
  sim_.Count(Rare::kShardSplit);
  return cli::Sweep(database).status();
}

absl::Status ShardOperator::Inspect(cli::ShardedDatabase* database) {
  RETURN_IF_ERROR(database->LockAll());
  database->Unlock();
  inspected_.clear();
  for (const shard::ShardNumber shard : database->map().numbers()) {
    const auto rows = [&](const char* query) -> absl::StatusOr<std::vector<sql::Row>> {
      ASSIGN_OR_RETURN(sql::StatementResult result, database->RunOn(shard, {{.sql = query}}));
      return std::move(result.rows);
    };
    StoredShard& stored = inspected_.emplace_back();
    ASSIGN_OR_RETURN(const std::vector<sql::Row> map, rows(shard::kSelectMap));
    ASSIGN_OR_RETURN(stored.map, shard::ParseMap(map));
    ASSIGN_OR_RETURN(const std::vector<sql::Row> integrity, rows("PRAGMA integrity_check"));
    stored.integrity = sql::ToText(integrity.at(0).at(0));
    ASSIGN_OR_RETURN(stored.lists, rows("SELECT k, v FROM lists"));
    ASSIGN_OR_RETURN(stored.notes, rows("SELECT k, v, id FROM notes"));
  }
  return absl::OkStatus();
}

}  // namespace sextant::simulation
