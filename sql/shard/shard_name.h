// The names under which the volumes of shards are run and listed. Shard 0 is `main`. Core.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/database.h"
#include "common/base/text.h"

namespace sextant::shard {

inline constexpr size_t kMaxShards = 64;
inline constexpr std::string_view kNamePrefix = "shard-";

inline std::string NameOfShard(size_t number) {
  return number == 0 ? kMainDatabase : Text(kNamePrefix, number);
}
inline bool IsShardName(std::string_view name) { return name.starts_with(kNamePrefix); }

// The database that the clients of a compute node see.
inline std::string DatabaseOfClients(const std::string& name) {
  return IsShardName(name) ? kMainDatabase : name;
}

}  // namespace sextant::shard
