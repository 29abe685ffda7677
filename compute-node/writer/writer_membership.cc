// The part of Writer (writer.h) that changes members: it counts by the sets of MembershipChanger,
// tells the members, has candidates' segments made and replaced ones dropped.
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/mirror_claim.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// Nodes with a segment to drop may be away for good: asked less often than others.
constexpr int kDropIntervals = 5;

}  // namespace

std::optional<quorum::Slot> Writer::SlotOf(const std::string& node, PgId pg) const {
  if (pg.value() >= changers_.size()) return std::nullopt;
  const auto& seen = membership_duties_[pg.value()].seen;
  const auto it = seen.find(node);
  if (it != seen.end() && NodeAt({pg, it->second}) == node) return it->second;
  return changers_[pg.value()].newest().SlotOf(node);
}

// Of a change that is neither finished nor undone.
bool Writer::IsCandidate(MemberAddress member) const {
  return !NodeAt(member).empty() &&
         !changers_[member.pg.value()].newest().base.Contains(member.slot);
}

// --- what segments say

void Writer::NodeSeen(const std::string& node, DirectoryId directory, bool is_well) {
  if (is_fenced_) return;
  // An empty directory may stand for one in which another mirror had made and used the groups that
  // this one has yet to add. Only a term tells of that: otherwise their claims are equal.
  if (!is_well && volume::IsMirror(volume_.writer) && !volume_.is_term_exclusive) return;
  const auto known = directories_.find(node);
  if (known != directories_.end() && known->second.directory == directory) return;
  directories_[node] = {directory, guard_.Request()};
  PursueGrowth();  // which takes note of nodes that it hears
}

void Writer::SegmentSeen(const std::string& node, const protocol::SegmentStatus& status) {
  const PgId pg = status.segment.pg;
  if (is_fenced_ || status.segment.volume != volume_.descriptor.volume ||
      pg.value() >= changers_.size()) {
    return;
  }
  if (changers_[pg.value()].IsMember(node, status.slot)) {
    membership_duties_[pg.value()].seen[node] = status.slot;
    MemberUp({pg, status.slot}, status);
  } else if (status.epoch <= volume_.epoch) {
    AddOrphan(pg, node);
  }
}

// The member has durably answered with a membership; of this writer's claim only.
void Writer::Told(MemberAddress member, const protocol::SegmentStatus& status) {
  if (status.term > volume_.term || members_.IsCopy(member)) return;
  if (status.epoch != volume_.epoch || status.writer != volume_.writer ||
      status.slot != member.slot) {
    return;
  }
  changers_[member.pg.value()].Told(member.slot, status.membership.epoch);
  AdvanceMembership(member.pg);
}

// --- wishes

absl::Status Writer::CheckRequest(PgId pg, std::optional<MembershipEpoch> expected) const {
  if (is_fenced_) {
    return absl::FailedPreconditionError("fenced: this node is no longer the writer");
  }
  if (!members_.ahead().empty()) return absl::DataLossError(halt());
  if (pg.value() >= changers_.size()) {
    return absl::NotFoundError(
        Text("the volume has ", changers_.size(), " protection groups, so there is no group ", pg));
  }
  const MembershipEpoch newest = MembershipOf(pg).epoch;
  if (expected.value_or(newest) == newest) return absl::OkStatus();
  return absl::AbortedError(Text("pg ", pg, " has membership ",
                                 volume::FormatMembershipEpoch(newest), ", not ",
                                 volume::FormatMembershipEpoch(expected.value_or(newest)),
                                 ", so nothing was changed: read the status again"));
}

absl::Status Writer::ReplaceMember(PgId pg, const std::string& from, const protocol::NodeStatus& to,
                                   bool hold, std::optional<MembershipEpoch> expected) {
  RETURN_IF_ERROR(CheckRequest(pg, expected));
  MembershipChanger& changer = changers_[pg.value()];
  const std::optional<quorum::Slot> replaced = changer.newest().SlotOf(from);
  const bool is_by_itself =
      to.node == from && replaced && changer.newest().base.Contains(*replaced);
  // It may have been made since it said what it holds.
  bool is_held = is_by_itself && members_.IsUp({pg, *replaced});
  for (const protocol::SegmentStatus& held : to.segments) {
    if (held.segment != SegmentId{volume_.descriptor.volume, pg}) continue;
    if (!changer.IsMember(to.node, held.slot)) AddOrphan(pg, to.node);
    is_held |= is_by_itself && held.slot == *replaced;
  }
  if (is_held) {
    return absl::FailedPreconditionError(
        Text("node ", from, " still holds its segment of pg ", pg,
             ": to recreate it, stop the node, move its data directory away and start it again"));
  }
  if (membership_duties_[pg.value()].orphans.contains(to.node)) {
    return absl::UnavailableError(Text("node ", to.node, " holds a segment of pg ", pg,
                                       " that is obsolete and is being dropped: ask again"));
  }
  if (replaced) RETURN_IF_ERROR(CheckWhoIsLeft(pg, *replaced, {to.node, to.zone}));
  // A request that would be refused anyway must not make a mirror reopen its volume.
  RETURN_IF_ERROR(MembershipChanger(changer).Replace(from, {to.node, to.zone}, hold, Lsn()));
  RETURN_IF_ERROR(RequireTerm(pg, &to));
  const MembershipEpoch before = changer.newest().epoch;
  RETURN_IF_ERROR(changer.Replace(from, {to.node, to.zone}, hold, members_.acks(pg).pgcl()));
  if (changer.newest().epoch != before) {
    CountByNewSets(pg);
    if (const auto slot = changer.newest().SlotOf(to.node)) {
      membership_duties_[pg.value()].pinned[*slot] = {to.directory, guard_.Request()};
    }
    TellMembers(pg);
    CreateCandidates(pg);
  }
  AdvanceMembership(pg);
  return absl::OkStatus();
}

// Of a group that was just added, or has lost members, some have no segment. Were a change begun
// with too few that have one, and this writer died before the candidate's was made, no write quorum
// of the new set would ever answer the next.
absl::Status Writer::CheckWhoIsLeft(PgId pg, quorum::Slot from, volume::Member to) const {
  const auto next = volume::BeginChange(changers_[pg.value()].newest(), from, std::move(to));
  if (!next.ok()) return absl::OkStatus();  // MembershipChanger says what that means
  const quorum::QuorumSets sets = next->Sets();
  for (const quorum::SlotSet set : sets.sets()) {
    if (set.Contains(from)) continue;
    int left = 0;
    for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
      left += set.Contains(slot) && IsKnownToExist({pg, slot});
    }
    if (left >= quorum::kWriteQuorum) continue;
    return absl::UnavailableError(
        Text("of the remaining members of pg ", pg, ", only ", left,
             " are known to have their segment, and ", quorum::kWriteQuorum,
             " are required: bring the others back, or replace those that lost theirs first"));
  }
  return absl::OkStatus();
}

bool Writer::IsKnownToExist(MemberAddress member) const {
  return members_.WasSeen(member) && members_.acks(member.pg).IsCounted(member.slot);
}

absl::Status Writer::UndoReplacement(PgId pg, const std::string& from,
                                     std::optional<MembershipEpoch> expected) {
  RETURN_IF_ERROR(CheckRequest(pg, expected));
  RETURN_IF_ERROR(MembershipChanger(changers_[pg.value()]).Undo(from));
  RETURN_IF_ERROR(RequireTerm(pg, /*candidate=*/nullptr));
  RETURN_IF_ERROR(changers_[pg.value()].Undo(from));
  AdvanceMembership(pg);
  return absl::OkStatus();
}

// --- one step after the other

void Writer::AdvanceMembership(PgId pg) {
  if (!MayChangeMembers() || !members_.ahead().empty()) return;
  MembershipChanger& changer = changers_[pg.value()];
  while (changer.Advance(members_.acks(pg).scls())) {
    CountByNewSets(pg);
    if (!changer.IsInEffect()) TellMembers(pg);
  }
}

void Writer::CountByNewSets(PgId pg) {
  const MembershipChanger& changer = changers_[pg.value()];
  MembershipDuties& duties = membership_duties_[pg.value()];
  const quorum::QuorumSets sets = changer.CountingSets();
  const quorum::SlotSet slots = sets.AllSlots();
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress member{pg, slot};
    const bool is_counted = !NodeAt(member).empty();
    if (slots.Contains(slot) == is_counted) continue;
    if (is_counted) {
      AddOrphan(pg, NodeAt(member));
      duties.pinned.erase(slot);
      growth_.Left(member);
    }
    members_.Assign(member, is_counted ? "" : changer.ToTell(slot).members[slot].node);
  }
  if (volume_.memberships[pg.value()].epoch != changer.newest().epoch) ++shape_version_;
  sweep_.SetBusy(pg, !changer.IsAtRest());
  volume_.memberships[pg.value()] = changer.newest();
  if (pg == kGuardPg) guard_.SetSets(sets);
  if (members_.CountBy(pg, sets, changer.in_effect().epoch)) PgclRose(pg);
}

// Members that are at it go on taking batches meanwhile; one that is not is told when it comes.
void Writer::TellMembers(PgId pg) {
  const MembershipChanger& changer = changers_[pg.value()];
  membership_duties_[pg.value()].tell_at = now_ + options_.retry_interval;
  for (const quorum::Slot slot : changer.newest().ActiveSlots()) {
    if (changer.IsTold(slot) || !members_.IsUp({pg, slot})) continue;
    SendClaim({pg, slot});
  }
}

// What waited for the proof of some directory is made.
void Writer::CreateProven() {
  PursueGrowth();
  for (size_t i = 0; i < changers_.size(); ++i) {
    if (!changers_[i].newest().changes.empty()) CreateCandidates(PgId(static_cast<uint32_t>(i)));
  }
}

void Writer::CreateCandidates(PgId pg) {
  const MembershipChanger& changer = changers_[pg.value()];
  MembershipDuties& duties = membership_duties_[pg.value()];
  duties.create_at = now_ + options_.retry_interval;
  // A change that was found under way waits for a term.
  if (!RequireTerm(pg, /*candidate=*/nullptr).ok()) return;
  for (const quorum::Slot slot : changer.Candidates()) {
    const std::string& node = changer.newest().members[slot].node;
    const auto seen = duties.seen.find(node);
    if (seen != duties.seen.end() && seen->second == slot) continue;
    // Of a change that an earlier writer began: where its node is now.
    const auto heard = directories_.find(node);
    if (heard != directories_.end()) duties.pinned.try_emplace(slot, heard->second);
    const auto pin = duties.pinned.find(slot);
    if (pin == duties.pinned.end() || pin->second.proof > guard_.proven()) continue;
    output_.creates.push_back({{pg, slot},
                               node,
                               {.descriptor = volume_.descriptor.For(pg),
                                .pg = pg,
                                .membership = changer.newest(),
                                .slot = slot,
                                .directory = pin->second.directory}});
  }
}

// --- segments that count no more

void Writer::AddOrphan(PgId pg, const std::string& node) {
  MembershipDuties& duties = membership_duties_[pg.value()];
  duties.orphans.insert(node);
  duties.seen.erase(node);
  duties.drop_at = now_;
}

void Writer::DropOrphans(PgId pg) {
  MembershipDuties& duties = membership_duties_[pg.value()];
  duties.drop_at = now_ + kDropIntervals * options_.retry_interval;
  for (const std::string& node : duties.orphans) {
    output_.drops.push_back({node,
                             {.segment = {volume_.descriptor.volume, pg},
                              .epoch = volume_.epoch,
                              .writer = volume_.writer,
                              .membership = changers_[pg.value()].in_effect()}});
  }
}

void Writer::SegmentDropped(const std::string& node, SegmentId segment,
                            const absl::Status& outcome) {
  if (segment.volume != volume_.descriptor.volume ||
      segment.pg.value() >= membership_duties_.size()) {
    return;
  }
  // Refused for good: it knows of a later claim, or counts after all.
  if (!outcome.ok() && !absl::IsFailedPrecondition(outcome)) return;
  const bool was_orphan = membership_duties_[segment.pg.value()].orphans.erase(node) > 0;
  // A member that came back with an outdated segment has none now.
  const std::optional<quorum::Slot> slot = MembershipOf(segment.pg).SlotOf(node);
  if (!was_orphan || !outcome.ok() || !slot) return;
  const MemberAddress member{segment.pg, *slot};
  if (!IsCandidate(member) && members_.IsDown(member)) members_.Lost(member);
}

// --- time, and the picture

void Writer::TickMembership(PgId pg) {
  const MembershipChanger& changer = changers_[pg.value()];
  const MembershipDuties& duties = membership_duties_[pg.value()];
  if (now_ >= duties.tell_at) TellMembers(pg);
  if (!changer.newest().changes.empty() && now_ >= duties.create_at) CreateCandidates(pg);
  if (!duties.orphans.empty() && now_ >= duties.drop_at) DropOrphans(pg);
  if (!changer.IsAtRest()) AdvanceMembership(pg);
  AdmitCopies(pg);
  sweep_.SetBusy(pg, !changer.IsAtRest());
}

std::vector<ChangeProgress> Writer::Changes(PgId pg) const {
  const MembershipChanger& changer = changers_[pg.value()];
  std::vector<ChangeProgress> changes;
  for (const volume::MemberChange& change : changer.newest().changes) {
    changes.push_back({.from = change.from,
                       .to = change.to,
                       .scl = Member({pg, change.to}).scl,
                       .target = changer.TargetOf(change.from),
                       .is_held = changer.IsHeld(change.from)});
  }
  return changes;
}

}  // namespace sextant::compute
