// See split_plan.h.
#include "sql/shard/split_plan.h"

#include <utility>

#include "common/base/text.h"

namespace sextant::shard {
namespace {

void AppendSlot(Slot slot, Slots* slots) {
  if (!slots->empty() && slots->back().last + 1 == slot) {
    slots->back().last = slot;
  } else {
    slots->push_back({slot, slot});
  }
}

}  // namespace

uint32_t CountSlots(const Slots& slots) {
  uint32_t count = 0;
  for (const SlotRange range : slots) count += range.last - range.first + 1;
  return count;
}

absl::StatusOr<ShardMap> SplitMap(ShardMap map, ShardNumber source, VolumeId volume,
                                  std::optional<Slot> slot) {
  if (source.value() >= map.shards.size()) {
    return absl::InvalidArgumentError(
        Text("there is no shard ", source, ": the last one is ", map.shards.size() - 1));
  }
  ShardInfo& kept = map.shards[source.value()];
  const Slots all = std::exchange(kept.slots, {});
  if (slot.has_value() && !Has(all, *slot)) {
    return absl::InvalidArgumentError(Text("that key does not lie on shard ", source));
  }
  const uint32_t count = CountSlots(all);
  if (count == 1) {
    return absl::FailedPreconditionError(
        Text("shard ", source, " has only one slot, which cannot be split"));
  }
  ShardInfo added{.volume = volume, .is_swept = false};
  uint32_t seen = 0;
  for (const SlotRange range : all) {
    for (uint32_t each = range.first; each <= range.last; ++each) {
      const bool moves = slot.has_value() ? each == *slot : seen++ >= (count + 1) / 2;
      AppendSlot(static_cast<Slot>(each), moves ? &added.slots : &kept.slots);
    }
  }
  kept.is_swept = false;
  map.shards.push_back(std::move(added));
  ++map.version;
  return map;
}

}  // namespace sextant::shard
