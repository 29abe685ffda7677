// GroupSweep: which protection groups a tick of the writer visits. Core.
//
// A small volume has all its groups visited at every tick. In a large one that would take longer
// than the commits do. There, every tick visits group 0 and the groups that change members, and the
// others take turns.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/volume/geometry.h"

namespace sextant::compute {

class GroupSweep {
 public:
  struct Options {
    uint32_t max_eager_groups = volume::kMaxSmallVolumeGroups;  // a volume with more is large
    uint32_t groups_per_turn = 512;
  };

  // `interval`: between two turns.
  GroupSweep(Options options, absl::Duration interval) : options_(options), interval_(interval) {}

  bool IsLarge(uint32_t pg_count) const { return pg_count > options_.max_eager_groups; }

  // A busy group is visited at every tick.
  void SetBusy(PgId pg, bool is_busy) { is_busy ? void(busy_.insert(pg)) : void(busy_.erase(pg)); }

  bool has_busy_groups() const { return !busy_.empty(); }

  // In ascending order.
  std::vector<PgId> Next(uint32_t pg_count, Instant now) {
    uint32_t first = 0;
    uint32_t end = IsLarge(pg_count) ? 0 : pg_count;
    if (IsLarge(pg_count) && now >= next_turn_) {
      next_turn_ = now + interval_;
      first = end_ < pg_count ? end_ : 0;
      end = end_ = first + std::min(options_.groups_per_turn, pg_count - first);
    }
    std::vector<PgId> groups(busy_.begin(), busy_.end());
    groups.emplace_back(0);
    for (uint32_t pg = first; pg < end; ++pg) groups.emplace_back(pg);
    std::sort(groups.begin(), groups.end());
    groups.erase(std::unique(groups.begin(), groups.end()), groups.end());
    return groups;
  }

 private:
  const Options options_;
  const absl::Duration interval_;
  std::set<PgId> busy_;
  uint32_t end_ = 0;  // of the last turn
  Instant next_turn_;
};

}  // namespace sextant::compute
