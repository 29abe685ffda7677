// See members_ahead.h.
#include "common/recovery/members_ahead.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/recovery/discovery.h"
#include "common/recovery/survey.h"
#include "common/volume/region_claim.h"

namespace sextant::compute {
namespace {

bool Contradicts(const protocol::SegmentStatus& status, const volume::Truncation& truncation) {
  const auto same =
      std::ranges::find(status.truncations, truncation.epoch, &volume::Truncation::epoch);
  if (same != status.truncations.end() && *same != truncation) return true;
  // A segment of a later epoch may have fetched newer pages from its peers.
  return status.known_vdl > truncation.vdl &&
         (status.known_vdl <= truncation.upper || status.epoch < truncation.epoch);
}

}  // namespace

void MembersAhead::Check(MemberAddress member, const std::string& node,
                         const protocol::SegmentStatus& status, const History& history) {
  const VolumeEpoch epoch = LastTruncationEpoch(history.truncations);
  // The history of a following region is the primary's, and a later writer knows more by right.
  if (volume::IsMirror(history.writer) || status.epoch > epoch) return;
  // A forced promotion gives up commits, which a member from before it may still have.
  const VolumeEpoch last = LastTruncationEpoch(status.truncations);
  if (!volume::IsSameBlock(last, epoch)) return;
  const bool has_other_winner = last == epoch && status.writer != history.writer;
  if (has_other_winner || status.known_vdl > history.head ||
      std::ranges::any_of(history.truncations,
                          [&status](const auto& each) { return Contradicts(status, each); })) {
    members_[member] = {node, status.known_vdl};
  }
}

std::string MembersAhead::Describe() const {
  if (members_.empty()) return "";
  NodeNames nodes;
  Lsn durable;
  for (const auto& [member, proof] : members_) {
    nodes.insert(proof.node);
    durable = std::max(durable, proof.durable);
  }
  return Text("commits are stopped: the copies on ", JoinNames(nodes),
              " are ahead of the volume, which has lost commits that they know as durable (LSN ",
              durable, "). Keep their data directories, and see \"Copies are ahead\" in the ",
              "repair guide");
}

}  // namespace sextant::compute
