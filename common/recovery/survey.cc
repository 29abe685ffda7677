// See survey.h.
#include "common/recovery/survey.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/discovery.h"
#include "common/recovery/provisional.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

absl::StatusOr<VolumeId> OnlyVolume(const NodeAnswers& answers) {
  std::set<VolumeId> volumes;
  for (const auto& [node, status] : answers) {
    for (const protocol::SegmentStatus& held : status.segments) volumes.insert(held.segment.volume);
  }
  if (volumes.size() == 1) return *volumes.begin();
  if (volumes.empty()) return absl::UnavailableError("no storage node that answers holds a volume");
  return absl::FailedPreconditionError(
      "the storage nodes hold different volumes: give each node the data directory that it had");
}

void AddCopy(const std::string& node, const protocol::SegmentStatus& segment, Survey* survey) {
  GroupCopies* const group = &survey->groups[segment.segment.pg.value()];
  const volume::Membership& membership = group->membership;
  if (segment.slot >= membership.members.size() || !membership.IsActive(segment.slot) ||
      membership.members[segment.slot].node != node) {
    return;
  }
  group->segments[segment.slot] = segment;
  group->present.Insert(segment.slot);
  if (IsProvisional(segment.membership)) return;
  if (!segment.is_damaged) group->whole.Insert(segment.slot);
  Testimony said = survey->is_mirror ? MirrorTestimonyOf(segment) : TestimonyOf(segment);
  said.scl = ValidThrough(said.scl, segment, survey->truncations);
  // Without a bound it may also have forgotten truncations.
  if (said.may_have_had < protocol::kAnyLsn) {
    said.may_have_had = ValidThrough(said.may_have_had, segment, survey->truncations);
  }
  group->testimonies[segment.slot] = said;
}

}  // namespace

std::string JoinNames(const NodeNames& names, const std::string& separator) {
  return absl::StrJoin(names, separator);
}

const protocol::SegmentStatus* FindSegment(const protocol::NodeStatus& node, SegmentId segment) {
  const auto found = std::ranges::find(node.segments, segment, &protocol::SegmentStatus::segment);
  return found == node.segments.end() ? nullptr : &*found;
}

Lsn ValidThrough(Lsn lsn, const protocol::SegmentStatus& segment,
                 const std::vector<volume::Truncation>& truncations) {
  for (const volume::Truncation& truncation : truncations) {
    if (std::ranges::find(segment.truncations, truncation) != segment.truncations.end()) continue;
    lsn = std::min(lsn, truncation.vdl);
  }
  return lsn;
}

quorum::SlotSet GroupCopies::Witnesses() const {
  Lsn held;
  for (const auto& [slot, member] : testimonies) held = std::max(held, member.scl);
  return WitnessesOf(testimonies, membership.base, held);
}

NodeNames GroupCopies::AbsentNodes() const {
  NodeNames absent;
  if (membership.members.empty()) return absent;
  for (const quorum::Slot slot : membership.ActiveSlots()) {
    if (!present.Contains(slot)) absent.insert(membership.members[slot].node);
  }
  return absent;
}

absl::Status Survey::CheckReadQuorum() const {
  for (const GroupCopies& group : groups) {
    if (group.HasReadQuorum()) continue;
    const NodeNames absent = group.AbsentNodes();
    return absl::UnavailableError(
        Text("protection group ", group.id.pg, " has ",
             group.membership.Sets().CountInShortestSet(group.Witnesses()), " of the ",
             quorum::kReadQuorum, " whole copies that are needed to find every acknowledged commit",
             absent.empty() ? "" : Text(" (missing: ", JoinNames(absent), ")"),
             "; start another storage node with its data, restore a backup, or take what is left "
             "with --accept-loss"));
  }
  return absl::OkStatus();
}

absl::Status Survey::CheckEveryGroup() const {
  for (const GroupCopies& group : groups) {
    if (!group.testimonies.empty()) continue;
    return absl::UnavailableError(
        Text("no copy of protection group ", group.id.pg,
             " is left; start a storage node that has one, or restore a backup"));
  }
  return absl::OkStatus();
}

bool Survey::HasWriteQuorum() const {
  return std::ranges::all_of(groups, &GroupCopies::HasWriteQuorum);
}

absl::StatusOr<Survey> SurveyVolume(const NodeAnswers& answers) {
  ASSIGN_OR_RETURN(const VolumeId volume, OnlyVolume(answers));
  Discovery discovery(volume, {});
  for (const auto& [node, status] : answers) discovery.Answered(node, status);
  if (discovery.MembershipOf(PgId(0)) == nullptr) {
    return absl::UnavailableError("no storage node that answers holds protection group 0");
  }
  const Discovery::Found found = discovery.Result();
  Survey survey{.descriptor = found.descriptor,
                .truncations = found.truncations,
                .is_mirror = volume::IsMirror(found.writer)};
  for (PgId pg(0); pg.value() < found.descriptor.geometry.pg_count; pg = pg.Next()) {
    const volume::Membership* membership = discovery.MembershipOf(pg);
    survey.groups.push_back(
        {.id = {volume, pg}, .membership = membership ? *membership : volume::Membership()});
  }
  for (const auto& [node, status] : answers) {
    for (const protocol::SegmentStatus& segment : status.segments) {
      if (segment.segment.pg.value() < survey.groups.size()) AddCopy(node, segment, &survey);
    }
  }
  return survey;
}

}  // namespace sextant::compute
