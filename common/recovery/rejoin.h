// What a region needs before it can follow the primary region again, judged by its segments. Core.
#pragma once

#include <cstddef>
#include <vector>

#include "common/protocol/redo_messages.h"
#include "common/protocol/storage_messages.h"

namespace sextant::compute {

struct RejoinPlan {
  bool must_empty = false;     // the storage nodes cannot follow with what they hold
  bool loses_commits = false;  // they may hold commits that the primary region lacks
  VolumeEpoch epoch;           // the highest on the segments
};

// `nodes`: the region's storage nodes that answered; `silent`: the number of those that did not.
// `primary`: the claim of the writer in the primary region. In doubt, commits count as lost.
// A follower that is ahead needs emptying only once its mirror has marked it as replaced.
RejoinPlan PlanRejoin(const std::vector<protocol::NodeStatus>& nodes, size_t silent,
                      const protocol::VolumeClaim& primary);

}  // namespace sextant::compute
