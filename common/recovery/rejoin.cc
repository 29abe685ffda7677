// See rejoin.h.
#include "common/recovery/rejoin.h"

#include <algorithm>

#include "common/quorum/quorum.h"
#include "common/recovery/adoption.h"
#include "common/volume/mirror_claim.h"
#include "common/volume/region_claim.h"

namespace sextant::compute {
namespace {

// The segment's records up to this LSN are in the primary region too.
Lsn SharedThrough(const protocol::SegmentStatus& segment, const protocol::VolumeClaim& primary) {
  if (segment.segment.volume != primary.descriptor.volume) return {};
  Lsn shared = LastCommonLsn(segment.truncations, primary.truncations);
  const auto theirs = std::ranges::mismatch(segment.truncations, primary.truncations).in2;
  if (volume::IsMirror(segment.writer) || theirs == primary.truncations.begin()) return shared;
  // A release without blocks of epochs could give two regions equal truncations. The lists then
  // part within a block, where no promotion explains it, and nothing of that block is shared.
  const VolumeEpoch last = std::prev(theirs)->epoch;
  const bool was_promoted = !volume::IsSameBlock(last, VolumeEpoch());
  const bool parts_in_block =
      theirs == primary.truncations.end() || volume::IsSameBlock(theirs->epoch, last);
  if (!was_promoted || !parts_in_block) return shared;
  for (const volume::Truncation& truncation : segment.truncations) {
    if (volume::IsSameBlock(truncation.epoch, last)) shared = std::min(shared, truncation.vdl);
  }
  return shared;
}

}  // namespace

RejoinPlan PlanRejoin(const std::vector<protocol::NodeStatus>& nodes, size_t silent,
                      const protocol::VolumeClaim& primary) {
  RejoinPlan plan;
  bool keeps_log = true, is_ahead = false;
  size_t copies = silent;  // of group 0, at most
  for (const protocol::NodeStatus& node : nodes) {
    for (const protocol::SegmentStatus& segment : node.segments) {
      copies += segment.segment.pg == PgId(0) ? 1 : 0;
      is_ahead |= segment.scl > SharedThrough(segment, primary);
      plan.must_empty |= segment.segment.volume != primary.descriptor.volume;
      if (segment.epoch <= plan.epoch) continue;
      plan.epoch = segment.epoch;
      keeps_log = volume::IsMirror(segment.writer);
    }
  }
  // A commit is on a write quorum, so it can hide only if that many nodes are silent.
  const bool may_hide = silent >= quorum::kWriteQuorum;
  const bool lacks_quorum = plan.epoch != VolumeEpoch() && copies < quorum::kWriteQuorum;
  // Its mirror would tell the primary region of a newer claim, and so replace that one.
  const bool is_newer =
      plan.epoch > primary.epoch && !volume::IsSameBlock(plan.epoch, primary.epoch);
  plan.must_empty |= !keeps_log || lacks_quorum || may_hide || is_newer;
  plan.loses_commits = plan.must_empty && (is_ahead || may_hide);
  return plan;
}

}  // namespace sextant::compute
