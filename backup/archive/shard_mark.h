// ShardMark: that a volume is archived as a further shard of a database. Shard 0 has none. Core.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/archive/catalog.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::backup {

struct ShardMark {
  uint32_t number = 0;
  VolumeId first = {};  // the volume of shard 0
  // The last commit before a split made the volume a shard. The archive begins there, if it can.
  // 0: the archive was started later.
  Lsn split_after = {};

  bool operator==(const ShardMark&) const = default;
};

// The mark is the name of an object in the shard's archive.
inline constexpr char kShardMarkPrefix[] = "shard-";
std::string NameOf(const ShardMark& mark);
std::optional<ShardMark> ParseShardMark(std::string_view name);

// The times of `database` that a further shard does not rule out. Its `windows` rule out none
// before its split. The LSNs of the result mean nothing.
std::vector<Window> WindowsWithShard(const std::vector<Window>& database, const ShardMark& mark,
                                     std::vector<Window> windows);

}  // namespace sextant::backup
