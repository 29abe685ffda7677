// ShardOperator runs one command after the other, each as a process of its own. The commands call
// the product's shards/split in the order of cli/operations/databases/shard_split.cc.
#pragma once

#include <memory>
#include <vector>

#include "shards/split/sharded_database.h"
#include "tests/simulation/engine/life.h"
#include "tests/simulation/shards/shard_checker.h"

namespace sextant::simulation {

class ShardReach;
class ShardVolume;
struct ShardWorld;

class ShardOperator {
 public:
  enum class Command {
    kSpread,   // over all volumes, which are empty
    kSplit,    // after what earlier splits have left undone
    kInspect,  // likewise; reads every shard
  };

  explicit ShardOperator(ShardWorld* world);

  void Start(Command command);
  bool is_running() const { return is_running_; }
  // Of the last command.
  const absl::Status& status() const { return status_; }
  const std::vector<StoredShard>& inspected() const { return inspected_; }
  void End();

 private:
  absl::Status Run(Command command);
  absl::Status CleanUp(cli::ShardedDatabase* database);
  absl::Status DropIfNoShard(cli::ShardedDatabase* database, ShardVolume* volume);
  absl::Status Split(cli::ShardedDatabase* database, const ShardReach& reach);
  absl::StatusOr<VolumeId> AddVolume(shard::ShardNumber number);
  absl::Status Inspect(cli::ShardedDatabase* database);
  void NoteEnd();
  void Kill();

  ShardWorld& world_;
  Sim& sim_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  bool is_running_ = false;
  absl::Status status_;
  size_t shards_;  // that the last command knew of
  std::vector<StoredShard> inspected_;
};

}  // namespace sextant::simulation
