// ShardWorld: what all parts of one run with shards share.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/shards/shard_checker.h"
#include "tests/simulation/shards/shard_faults.h"
#include "tests/simulation/shards/shard_plan.h"
#include "tests/simulation/shards/shard_volume.h"

namespace sextant::simulation {

struct ShardWorld {
  static constexpr size_t kMaxProcesses = 56;

  explicit ShardWorld(uint64_t seed);

  // Begins to found the volume of this shard. For events of the loop only.
  void AddVolume(shard::ShardNumber number);
  // Id 0 is that of shard 0. Null: there is no such volume, or it was dropped.
  ShardVolume* Find(VolumeId id) const;
  ShardWriter& WriterAt(const std::string& address) const;

  Sim sim;
  const ShardPlan plan = DrawShardPlan(&sim.rng);
  Observer unobserved;  // other runs check the rules of a single volume
  Network network{&sim, kMaxProcesses};
  Streams streams{&sim, &network};
  ShardChecker checker{&sim, plan.keys};
  ShardFaults faults{&sim, &plan};
  std::vector<std::unique_ptr<ShardVolume>> volumes;  // dropped ones too
};

}  // namespace sextant::simulation
