// See rejoin.h.
#include "common/recovery/rejoin.h"

#include <algorithm>
#include <map>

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

// The fewest copies that the nodes show of a group. A replaced segment may not be dropped yet.
size_t FewestCopies(const std::vector<protocol::NodeStatus>& nodes) {
  std::map<PgId, const volume::Membership*> newest;
  uint32_t pg_count = 1;
  for (const protocol::NodeStatus& node : nodes) {
    for (const protocol::SegmentStatus& segment : node.segments) {
      const volume::Membership*& known = newest[segment.segment.pg];
      if (known == nullptr || segment.membership.epoch > known->epoch) known = &segment.membership;
      if (segment.segment.pg != PgId(0)) continue;
      pg_count = std::max(pg_count, segment.descriptor.geometry.pg_count);
    }
  }
  std::vector<size_t> copies(pg_count);
  for (const protocol::NodeStatus& node : nodes) {
    for (const protocol::SegmentStatus& segment : node.segments) {
      const volume::Membership& members = *newest[segment.segment.pg];
      const bool is_replaced =
          segment.membership.epoch < members.epoch && !members.SlotOf(node.node);
      if (segment.segment.pg.value() < pg_count && !is_replaced)
        ++copies[segment.segment.pg.value()];
    }
  }
  return std::ranges::min(copies);
}

}  // namespace

RejoinPlan PlanRejoin(const std::vector<protocol::NodeStatus>& nodes, size_t silent,
                      const protocol::VolumeClaim& primary) {
  RejoinPlan plan;
  bool keeps_log = true, is_ahead = false;
  for (const protocol::NodeStatus& node : nodes) {
    for (const protocol::SegmentStatus& segment : node.segments) {
      is_ahead |= segment.scl > SharedThrough(segment, primary);
      plan.must_empty |= segment.segment.volume != primary.descriptor.volume;
      if (segment.epoch <= plan.epoch) continue;
      plan.epoch = segment.epoch;
      keeps_log = volume::IsMirror(segment.writer);
    }
  }
  // A commit is on a write quorum, so it can hide only if that many nodes are silent.
  const bool may_hide = silent >= quorum::kWriteQuorum;
  const bool lacks_quorum =
      plan.epoch != VolumeEpoch() && FewestCopies(nodes) + silent < quorum::kWriteQuorum;
  // Its mirror would tell the primary region of a newer claim, and so replace that one.
  const bool is_newer =
      plan.epoch > primary.epoch && !volume::IsSameBlock(plan.epoch, primary.epoch);
  plan.must_empty |= !keeps_log || lacks_quorum || may_hide || is_newer;
  plan.loses_commits = plan.must_empty && (is_ahead || may_hide);
  return plan;
}

}  // namespace sextant::compute
