// See shard_mark.h.
#include "backup/archive/shard_mark.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "absl/strings/str_format.h"

namespace sextant::backup {

std::string NameOf(const ShardMark& mark) {
  return absl::StrFormat("%s%d-of-%016x-%016x", kShardMarkPrefix, mark.number, mark.first.value(),
                         mark.split_after.value());
}

std::optional<ShardMark> ParseShardMark(std::string_view name) {
  uint32_t number = 0;
  uint64_t first = 0, split_after = 0;
  // NOLINTNEXTLINE(cert-err34-c): the name is compared below
  const int fields =
      std::sscanf(std::string(name).c_str(), "shard-%" SCNu32 "-of-%" SCNx64 "-%" SCNx64, &number,
                  &first, &split_after);
  const ShardMark mark{number, VolumeId(first), Lsn(split_after)};
  return fields == 3 && NameOf(mark) == name ? std::optional(mark) : std::nullopt;
}

std::vector<Window> WindowsWithShard(const std::vector<Window>& database, const ShardMark& mark,
                                     std::vector<Window> windows) {
  if (!windows.empty() && windows.front().first == mark.split_after) windows.front().first_us = 0;
  std::vector<Window> common;
  for (const Window& one : database) {
    for (const Window& other : windows) {
      const Window both{.first_us = std::max(one.first_us, other.first_us),
                        .last_us = std::min(one.last_us, other.last_us),
                        .is_verified = one.is_verified && other.is_verified};
      if (both.first_us <= both.last_us) common.push_back(both);
    }
  }
  return common;
}

}  // namespace sextant::backup
