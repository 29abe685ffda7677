// ShardVolume: the volume of one shard, with six storage nodes and two compute nodes. It stands in
// for the readers' watch: when the writer is gone or silent, it starts the other node.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sql/shard/commit/shard_number.h"
#include "tests/simulation/shards/shard_writer.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

class ShardVolume {
 public:
  // Begins to found it. `number`: of the shard that it is to become.
  ShardVolume(ShardWorld* world, const std::string& name, shard::ShardNumber number);

  VolumeId id() const { return id_; }  // 0 until it is founded
  shard::ShardNumber number() const { return number_; }
  bool is_dropped() const { return is_dropped_; }
  const StorageHosts& storage() const { return storage_; }
  const std::vector<std::unique_ptr<ShardWriter>>& writers() const { return writers_; }

  // `writer` has opened the volume.
  void NoteOpened(ShardWriter* writer, VolumeId id);
  // Ends all its processes for good.
  void Drop();

  // --- faults
  void Kill(ShardWriter* writer);
  void Pause(ShardWriter* writer, absl::Duration time);
  // Its routers still reach it.
  void CutOff(ShardWriter* writer, absl::Duration time);
  void LosePower(absl::Duration time);

 private:
  void Keep();
  void NoteAbsent(ShardWriter* writer, absl::Duration time);
  void SetCut(const ShardWriter& writer, bool is_cut);
  void SetReadDelay(const ShardWriter& writer, absl::Duration most);

  ShardWorld& world_;
  Sim& sim_;
  const shard::ShardNumber number_;
  StorageHosts storage_;
  std::vector<std::unique_ptr<ShardWriter>> writers_;
  VolumeId id_;
  bool is_dropped_ = false;
  size_t leader_ = 0;     // the writer that was started last
  Instant absent_until_;  // of the leader
  Instant takeover_at_;   // if it is still absent or down then
};

}  // namespace sextant::simulation
