// The part of OrdinaryRecovery (ordinary_recovery.h) for members in copied data directories, and
// for members that contradict the others.
#include <algorithm>

#include "common/base/text.h"
#include "common/recovery/ordinary_recovery.h"

namespace sextant::compute {

// Returns whether the answer counts. If an answer that has counted turns out not to, nothing that
// rests on it is kept.
bool OrdinaryRecovery::NoteCopies(MemberAddress member, const protocol::SegmentStatus& status) {
  const auto is_displaced = [this](const auto& fenced) {
    return !fence().copied.Counts(fenced.first, fenced.second);
  };
  const bool has_displaced =
      known_copies_.Learn(status) && std::ranges::any_of(answers().fenced, is_displaced);
  const bool counts = fence().copied.Heard(member, status);
  if (!has_displaced && (counts || !fence().fenced.Contains(member))) return counts;
  AskAnew();
  return false;
}

bool OrdinaryRecovery::MayTrustCopies(PgId pg, const GroupAnswers& group) const {
  const volume::Membership& membership = found_.memberships[pg.value()];
  const int of_base = group.copies.Intersect(membership.base).size() +
                      group.originals.Intersect(membership.base).size();
  return of_base >= quorum::kWriteQuorum && WasCopiedWhole(membership.Sets(), group);
}

void OrdinaryRecovery::TrustCopies(PgId pg, Instant now) {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kTruncate) return;
  GroupAnswers group{.copies = fence().copied.Of(pg)};
  if (group.copies.size() == 0) return;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    if (group.copies.Contains(slot)) continue;
    if (fence().fenced.Contains({pg, slot})) {
      group.originals.Insert(slot);
    } else if (attempt_.failures.contains({pg, slot})) {
      group.failed.Insert(slot);
    }
  }
  if (!MayTrustCopies(pg, group)) return;
  const uint64_t round = round_;
  for (const auto& [member, status] : fence().copied.Trust(pg)) {
    if (round_ != round || phase_ == Phase::kDiscover || phase_ == Phase::kFailed) return;
    CountAnswer(member, status, now);
  }
}

// Of each node, the segment that knows the highest VDL is enough to tell.
void OrdinaryRecovery::NoteHighestVdl(const std::string& node, const protocol::NodeStatus& answer) {
  highest_told_.erase(node);
  for (const protocol::SegmentStatus& status : answer.segments) {
    if (status.segment.volume != volume_) continue;
    const auto [known, is_new] = highest_told_.try_emplace(node, status);
    if (status.known_vdl > known->second.known_vdl) known->second = status;
  }
}

// The writer would find them too, but only after its first commits.
MembersAhead OrdinaryRecovery::FindMembersAhead() const {
  MembersAhead ahead;
  for (const auto& [node, status] : highest_told_) {
    if (SlotOf(node, status.segment.pg) != status.slot) continue;
    ahead.Check({status.segment.pg, status.slot}, node, status,
                {writer_, fence().result.truncations, fence().analysis.vdl});
  }
  return ahead;
}

std::string OrdinaryRecovery::DescribeObjections() const {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kOpen) return "";
  if (!fence().refusals.empty()) {
    NodeNames nodes;
    for (const auto& [member, why] : fence().refusals) nodes.insert(NodeOf(member));
    return Text("; the copies on ", JoinNames(nodes), " contradict the others (",
                fence().refusals.begin()->second,
                "). Keep all data directories, and see \"Copies are ",
                "ahead\" in the repair guide");
  }
  NodeNames copies;
  for (const MemberAddress member : fence().copied.Untrusted()) copies.insert(NodeOf(member));
  if (copies.empty()) return "";
  return Text("; the data directories of ", JoinNames(copies),
              " were copied or restored and do not count yet: start the other storage nodes, ",
              "or run `sextant volume repair` if they are lost");
}

}  // namespace sextant::compute
