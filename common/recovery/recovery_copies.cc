// The part of Recovery (recovery.h) for members in copied data directories, and for members that
// contradict the others.
#include <algorithm>

#include "common/base/text.h"
#include "common/recovery/recovery.h"

namespace sextant::compute {

// Returns whether the answer counts. If an answer that has counted turns out not to, nothing that
// rests on it is kept.
bool Recovery::NoteCopies(MemberAddress member, const protocol::SegmentStatus& status) {
  const auto is_displaced = [this](const auto& fenced) {
    return !copied_.Counts(fenced.first, fenced.second);
  };
  const bool has_displaced =
      copied_.Learn(status) && std::ranges::any_of(fenced_statuses_, is_displaced);
  const bool counts = copied_.Heard(member, status);
  if (!has_displaced && (counts || !fenced_.Contains(member))) return counts;
  AskAnew();
  return false;
}

bool Recovery::MayTrustCopies(PgId pg) const {
  const volume::Membership& membership = found_.memberships[pg.value()];
  GroupAnswers answers{.copies = copied_.Of(pg)};
  if (answers.copies.size() == 0) return false;
  if (IsLastResort()) return true;
  int of_base = 0;
  bool is_rest_lost = true;
  for (const quorum::Slot slot : membership.ActiveSlots()) {
    if (answers.copies.Contains(slot) || fenced_.Contains({pg, slot})) {
      if (!answers.copies.Contains(slot)) answers.originals.Insert(slot);
      of_base += membership.base.Contains(slot) ? 1 : 0;
      continue;
    }
    if (failures_.contains({pg, slot})) answers.failed.Insert(slot);
    is_rest_lost &= answers.failed.Contains(slot) && options_.lost.contains(NodeOf({pg, slot}));
  }
  if (membership.Sets().IsWriteQuorum(answers.originals)) return false;
  const bool is_repaired = IsRepair() && is_rest_lost;
  // A read quorum of originals has every commit, and fences every earlier writer.
  if (is_repaired && membership.Sets().IsReadQuorum(answers.originals)) return true;
  return (is_repaired || of_base >= quorum::kWriteQuorum) &&
         WasCopiedWhole(membership.Sets(), answers);
}

void Recovery::TrustCopies(PgId pg, Instant now) {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kTruncate || !MayTrustCopies(pg)) return;
  const uint64_t round = round_;
  for (const auto& [member, status] : copied_.Trust(pg)) {
    if (round_ == round && phase_ != Phase::kDiscover) CountAnswer(member, status, now);
  }
}

// Of each node, the segment that knows the highest VDL is enough to tell.
void Recovery::NoteHighestVdl(const std::string& node, const protocol::NodeStatus& answer) {
  highest_told_.erase(node);
  for (const protocol::SegmentStatus& status : answer.segments) {
    if (status.segment.volume != volume_) continue;
    const auto [known, is_new] = highest_told_.try_emplace(node, status);
    if (status.known_vdl > known->second.known_vdl) known->second = status;
  }
}

// The writer would find them too, but only after its first commits.
MembersAhead Recovery::FindMembersAhead() const {
  MembersAhead ahead;
  for (const auto& [node, status] : highest_told_) {
    if (SlotOf(node, status.segment.pg) != status.slot) continue;
    ahead.Check({status.segment.pg, status.slot}, node, status,
                {writer_, final_truncations_, analysis_.vdl});
  }
  return ahead;
}

std::string Recovery::DescribeObjections() const {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kOpen) return "";
  if (!refusals_.empty()) {
    NodeNames nodes;
    for (const auto& [member, why] : refusals_) nodes.insert(NodeOf(member));
    return Text("; the copies on ", JoinNames(nodes), " contradict the others (",
                refusals_.begin()->second, "). Keep all data directories, and see \"Copies are ",
                "ahead\" in the repair guide");
  }
  NodeNames copies;
  for (const MemberAddress member : copied_.Untrusted()) copies.insert(NodeOf(member));
  if (copies.empty()) return "";
  return Text("; the data directories of ", JoinNames(copies),
              " were copied or restored and do not count yet: start the other storage nodes, ",
              "or run `sextant volume repair` if they are lost");
}

}  // namespace sextant::compute
