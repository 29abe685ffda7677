// SpaceWatch is a state machine: it estimates how much of each disk is taken only for a while.
// Core.
//
// A move causes compactions on both nodes, and its old segment is deleted gradually. A plan that
// rested on the free space of the moment would answer these dips with further moves. So a disk
// counts with the most space that it has had for segments in the last minutes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "agent/placement/layout.h"
#include "common/base/instant.h"

namespace sextant::placement {

// Space that stays taken for this long counts as gone. Compactions and deletions end much sooner.
inline constexpr absl::Duration kReclaimTime = absl::Minutes(5);

class SpaceWatch {
 public:
  // Sets `reclaimable` of the nodes. `layout` is that of `fleet`.
  void Observe(const Layout& layout, Instant now, Fleet* fleet);

 private:
  using Disk = std::pair<std::string, uint64_t>;  // Node::machine and Node::disk
  struct Sample {
    Instant at;
    uint64_t space;
  };
  // A sample is kept only while it exceeds all later ones, so the first is the largest.
  using Samples = std::deque<Sample>;

  std::map<Disk, Samples> disks_;
};

}  // namespace sextant::placement
