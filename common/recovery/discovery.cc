// See discovery.h.
#include "common/recovery/discovery.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/recovery/provisional.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

bool IsMember(const volume::Membership& membership, const std::string& node, quorum::Slot slot) {
  return membership.IsActive(slot) && membership.members[slot].node == node;
}

}  // namespace

VolumeEpoch LastTruncationEpoch(const std::vector<volume::Truncation>& truncations) {
  return truncations.empty() ? VolumeEpoch() : truncations.back().epoch;
}

quorum::SlotSet Discovery::Group::Members() const {
  quorum::SlotSet slots;
  for (const auto& [node, status] : answers) {
    if (IsMember(membership, node, status.slot)) slots.Insert(status.slot);
  }
  return slots;
}

Discovery::Discovery(VolumeId volume, std::vector<std::string> nodes,
                     std::optional<volume::ToldDescriptor> known)
    : volume_(volume), nodes_(std::move(nodes)), told_(known) {
  for (const std::string& node : nodes_) has_answered_[node] = false;
}

void Discovery::Answered(const std::string& node, const protocol::NodeStatus& status) {
  has_answered_[node] = true;
  for (const protocol::SegmentStatus& segment : status.segments) {
    if (segment.segment.volume != volume_) continue;
    if (!volume::ValidateMembership(segment.membership).ok()) continue;
    if (IsProvisional(segment.membership)) continue;
    Group& group = groups_[segment.segment.pg];
    if (group.answers.empty() || segment.membership.epoch > group.membership.epoch) {
      group.membership = segment.membership;
    }
    group.answers[node] = segment;
    if (segment.segment.pg != PgId(0)) continue;
    const volume::ToldDescriptor told(segment.descriptor, segment.membership);
    if (!told_ || told.Overrules(*told_)) told_ = told;
  }
}

const Discovery::Group* Discovery::Believed(PgId pg) const {
  const auto found = groups_.find(pg);
  if (found == groups_.end()) return nullptr;
  const Group& group = found->second;
  const bool may_be_leftover =
      pg != PgId(0) && volume::MakerOf(group.membership.epoch) < told_->descriptor.confirmed_by;
  // Where a mirror with a term confirmed the geometry, the same holds for earlier terms.
  const VolumeEpoch confirmer = told_->descriptor.confirmed_by;
  const bool is_of_earlier_term = pg != PgId(0) && told_->writer == confirmer &&
                                  volume::MakerOf(group.membership.epoch) == confirmer &&
                                  volume::TermOf(group.membership.epoch) < told_->term;
  if (is_of_earlier_term) return nullptr;
  return may_be_leftover ? nullptr : &group;
}

const volume::Membership* Discovery::MembershipOf(PgId pg) const {
  const Group* group = told_ ? Believed(pg) : nullptr;
  return group ? &group->membership : nullptr;
}

std::optional<PgId> Discovery::ShortGroup() const {
  for (PgId pg(0); pg.value() < told_->descriptor.geometry.pg_count; pg = pg.Next()) {
    const Group* group = Believed(pg);
    if (!group) return pg;
    // With a write quorum of the base, recovery can undo changes whose candidates are lost.
    const quorum::SlotSet members = group->Members();
    if (members.Intersect(group->membership.base).size() >= quorum::kWriteQuorum) continue;
    if (!group->membership.Sets().IsReadQuorum(members)) return pg;
  }
  return std::nullopt;
}

bool Discovery::IsComplete() const { return told_ && !ShortGroup(); }

bool Discovery::HasEveryGroup() const {
  if (!told_) return false;
  for (PgId pg(0); pg.value() < told_->descriptor.geometry.pg_count; pg = pg.Next()) {
    const Group* group = Believed(pg);
    if (!group || group->Members().size() == 0) return false;
  }
  return true;
}

bool Discovery::IsOverruledBy(const volume::ToldDescriptor& told) const {
  return told.Overrules(*told_) && told.descriptor != told_->descriptor;
}

Discovery::Found Discovery::Result() const {
  Found found{.descriptor = told_ ? told_->descriptor : volume::Descriptor()};
  for (const auto& [pg, group] : groups_) {
    const bool is_leftover = pg.value() >= found.descriptor.geometry.pg_count;
    if (!is_leftover) found.memberships.push_back(group.membership);
    for (const auto& [node, status] : group.answers) {
      if (status.epoch > found.highest_epoch ||
          (status.epoch == found.highest_epoch && volume::IsMirror(found.writer))) {
        found.highest_epoch = status.epoch;
        found.writer = status.writer;
      }
      if (pg == PgId(0)) found.guard_epoch = std::max(found.guard_epoch, status.epoch);
      if (is_leftover) continue;
      found.known_vdl = std::max(found.known_vdl, status.known_vdl);
      if (LastTruncationEpoch(status.truncations) > LastTruncationEpoch(found.truncations)) {
        found.truncations = status.truncations;
      }
    }
  }
  return found;
}

std::vector<std::string> Discovery::SilentNodes() const {
  std::vector<std::string> silent;
  for (const auto& [node, has_answered] : has_answered_) {
    if (!has_answered) silent.push_back(node);
  }
  return silent;
}

std::string Discovery::Describe() const {
  const std::vector<std::string> silent = SilentNodes();
  const std::string tail =
      silent.empty() ? std::string() : Text("; silent: ", absl::StrJoin(silent, ", "));
  if (!told_) {
    return Text("no member of pg 0 has answered for volume ", FormatVolumeId(volume_), tail);
  }
  const std::optional<PgId> pg = ShortGroup();
  if (!pg) return Text("complete", tail);
  const Group* group = Believed(*pg);
  const int count = group ? group->membership.Sets().CountInShortestSet(group->Members()) : 0;
  return Text("pg ", *pg, ": ", count, " of ", quorum::kReadQuorum, " members", tail);
}

}  // namespace sextant::compute
