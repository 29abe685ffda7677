// The shards of a database are numbered from 0 without gaps. A split adds the next number. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/base/strong_int.h"

namespace sextant::shard {

using ShardNumber = StrongInt<struct ShardNumberTag, uint32_t>;
inline constexpr ShardNumber kFirstShard(0);

// Those of a database with so many shards.
inline std::vector<ShardNumber> NumbersOfShards(size_t count) {
  std::vector<ShardNumber> numbers(count);
  for (uint32_t i = 0; i < count; ++i) numbers[i] = ShardNumber(i);
  return numbers;
}

}  // namespace sextant::shard
