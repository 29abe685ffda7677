// See shard_world.h.
#include "tests/simulation/shards/shard_world.h"

#include "common/base/check.h"

namespace sextant::simulation {

ShardWorld::ShardWorld(uint64_t seed) : sim(seed) {
  for (uint32_t from = 1; from <= kMaxProcesses; ++from) {
    for (uint32_t to = 1; to <= kMaxProcesses; ++to) {
      network.plan(ProcessId(from), ProcessId(to)) = plan.link;
    }
  }
  streams.plan.keepalive = plan.compute.call_timeout;
}

void ShardWorld::AddVolume(shard::ShardNumber number) {
  volumes.push_back(std::make_unique<ShardVolume>(this, Text("volume", volumes.size()), number));
  SEXTANT_CHECK(volumes.back()->writers().back()->process().value() <= kMaxProcesses);
}

ShardVolume* ShardWorld::Find(VolumeId id) const {
  if (id == VolumeId()) return volumes[0].get();
  for (const auto& volume : volumes) {
    if (volume->id() == id && !volume->is_dropped()) return volume.get();
  }
  return nullptr;
}

ShardWriter& ShardWorld::WriterAt(const std::string& address) const {
  ShardWriter* found = nullptr;
  for (const auto& volume : volumes) {
    for (const auto& writer : volume->writers()) {
      if (writer->address() == address) found = writer.get();
    }
  }
  SEXTANT_CHECK(found != nullptr) << "no node has the address " << address;
  return *found;
}

}  // namespace sextant::simulation
