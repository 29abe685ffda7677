// The part of Writer (writer.h) that deals with members: streams, refusals, and their picture.
#include <algorithm>
#include <bit>

#include "common/volume/mirror_claim.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// See RaiseEpochRequest::missing_copies.
uint32_t MissingCopies(const volume::Membership& group, quorum::Slot slot,
                       quorum::SlotSet present) {
  const int missing = std::popcount<uint32_t>(group.base.bits() & ~present.bits());
  const auto change = std::ranges::find(group.changes, slot, &volume::MemberChange::to);
  const bool replaces_present = change != group.changes.end() && present.Contains(change->from);
  const bool is_needed_for_commits = quorum::kMembers - missing <= quorum::kWriteQuorum;
  return replaces_present && !is_needed_for_commits ? 0 : missing;
}

}  // namespace

void Writer::MemberUp(MemberAddress member, const protocol::SegmentStatus& status) {
  if (is_fenced_ || NodeAt(member).empty()) return;
  Examine(member, status, /*is_connected=*/true);
  // A later VDL would replace the one that is the proof, and the next writer would find none.
  if (members_.ahead().Contains(member)) return MemberDown(member);
  Obey(member, members_.Up(member, status), &status);
  Told(member, status);
  AdmitCopies(member.pg);
}

void Writer::MemberDown(MemberAddress member) {
  if (!NodeAt(member).empty()) members_.Down(member);
}

void Writer::EpochRaised(MemberAddress member,
                         const absl::StatusOr<protocol::SegmentStatus>& reply) {
  if (is_fenced_) return;
  if (reply.ok()) Examine(member, *reply, /*is_connected=*/false);
  if (members_.ahead().Contains(member)) return MemberDown(member);
  const bool is_copy = reply.ok() && members_.IsCopy(member);
  growth_.EpochRaised(member, is_copy ? absl::UnavailableError("not admitted") : reply, volume_);
  if (!NodeAt(member).empty()) {
    Obey(member, members_.ClaimAnswered(member, reply, now_), reply.ok() ? &*reply : nullptr);
    if (reply.ok()) Told(member, *reply);
    if (absl::IsNotFound(reply.status()) && members_.IsDoubted(member)) SegmentMissing(member);
    AdmitCopies(member.pg);
  }
  PursueGrowth();
}

void Writer::Obey(MemberAddress member, Members::Action action,
                  const protocol::SegmentStatus* status) {
  if (status != nullptr && YieldsTo(status->epoch, status->term)) return;
  if (status != nullptr) HearOfGroups(member, *status);
  // However it came to be known: by its stream, or by an answer to a claim.
  if (members_.WasSeen(member)) growth_.Found(member);
  switch (action) {
    case Members::Action::kNothing:
      return;
    case Members::Action::kStream:
      return Stream(member, status->scl);
    case Members::Action::kRaiseEpoch:
      return RaiseEpochOf(member);
    case Members::Action::kUnusable:
      return LoseMember(member);
    case Members::Action::kFenced:
      return Fence();
  }
}

void Writer::Stream(MemberAddress member, Lsn scl) {
  scl = Counted(member, scl);
  if (scl > buffer_.last_sealed(member.pg)) return LoseMember(member);  // never sent: not ours
  members_.Stream(member, scl);
  last_sent_[member.pg.value()].is_owed = true;
  // Its question was lost with the old stream. The next visit of its group is too late to repeat
  // it, because in a large volume that visit also ends this stream.
  if (members_.stalls().IsSilent(member)) {
    members_.HeartbeatTo(member, buffer_.SealHeartbeat(member.pg, HeaderOf(member.pg)));
  }
  if (member.pg == kGuardPg) guard_.AskAgain(member.slot);
  membership_duties_[member.pg.value()].tell_at = now_;
  CountScl(member, scl);
  UndoReplacementByItself(member);
}

// Its node was to replace itself because the segment was lost, and has it after all: made by a
// request that had been under way, or back with its disk. It holds no second one beside that.
void Writer::UndoReplacementByItself(MemberAddress member) {
  MembershipChanger& changer = changers_[member.pg.value()];
  const volume::Membership& newest = changer.newest();
  const auto change = std::ranges::find(newest.changes, member.slot, &volume::MemberChange::from);
  if (change == newest.changes.end()) return;
  const std::string& node = newest.members[member.slot].node;
  if (newest.members[change->to].node != node || !changer.Undo(node).ok()) return;
  output_.undone.emplace_back(member.pg, node + " has its segment after all");
}

void Writer::RaiseEpochOf(MemberAddress member) {
  members_.ClaimSent(member);
  SendClaim(member);
}

void Writer::SendClaim(MemberAddress member) {
  const size_t pg = member.pg.value();
  output_.raise_epochs.push_back(
      {member,
       NodeAt(member),
       {.segment = {volume_.descriptor.volume, member.pg},
        .epoch = volume_.epoch,
        .writer = volume_.writer,
        .truncations = volume_.truncations,
        .descriptor = volume_.descriptor.For(member.pg),
        .membership = changers_[pg].ToTell(member.slot),
        .copy_goal = pg < volume_.copy_goals.size() ? volume_.copy_goals[pg] : volume::CopyGoal(),
        .term = volume_.term,
        .missing_copies = MissingCopies(changers_[pg].newest(), member.slot,
                                        members_.Those(member.pg, &Members::TakesCommits))}});
}

void Writer::LoseMember(MemberAddress member) {
  members_.Unusable(member);
  // A candidate that is never counted again: its change can only be undone.
  MembershipChanger& changer = changers_[member.pg.value()];
  const volume::Membership& newest = changer.newest();
  const auto change = std::ranges::find(newest.changes, member.slot, &volume::MemberChange::to);
  if (change == newest.changes.end() || !changer.Undo(newest.members[change->from].node).ok()) {
    return;
  }
  output_.undone.emplace_back(member.pg, NodeAt(member) + " has lost the new segment");
}

void Writer::Acked(MemberAddress member, const protocol::AppendAck& ack) {
  if (is_fenced_ || NodeAt(member).empty() || !members_.IsUp(member)) return;
  if (ack.epoch > volume_.epoch) return Fence();
  if (YieldsTo(ack.epoch, ack.term)) return;
  const bool is_absent = ack.incarnation == IncarnationId() && !ack.status.ok();
  if (!is_absent && !members_.IsWordOf(member, ack.incarnation)) return;
  members_.HasRoom(member, ack.room);
  if (ack.room.has_value()) disks_[NodeAt(member)].member = member;
  if (!ack.status.ok()) {
    const bool lacks_claim =
        ack.epoch < volume_.epoch || !changers_[member.pg.value()].IsTold(member.slot);
    return Obey(member, members_.Refused(member, ack.status, lacks_claim, now_), nullptr);
  }
  if (ack.epoch == volume_.epoch) AckedOk(member, ack.scl);
}

// Of another region's log a member may have got more than this writer has sent: from one before it,
// which copied the same. It comes again, and counts from then on.
Lsn Writer::Counted(MemberAddress member, Lsn scl) const {
  return volume::IsMirror(volume_.writer) ? std::min(scl, buffer_.last_sealed(member.pg)) : scl;
}

void Writer::AckedOk(MemberAddress member, Lsn scl) {
  // Late, of what recovery sent it, from before it was told what the truncation annuls.
  if (scl > volume_.vdl && scl < volume_.next_lsn) return;
  scl = Counted(member, scl);
  if (scl > buffer_.last_sealed(member.pg)) return LoseMember(member);
  members_.Accepted(member, scl);
  CountScl(member, scl);
}

uint64_t WriterProgress::Lag(Lsn scl, Lsn last_lsn) const {
  if (scl >= last_lsn) return 0;
  const uint64_t distance = last_lsn - scl;
  const bool spans_gap = scl <= opened_at && last_lsn >= first_lsn;
  return spans_gap ? distance - (first_lsn - opened_at - 1) : distance;
}

WriterProgress Writer::Progress(uint32_t max_pgs) const {
  WriterProgress progress{.head = head_,
                          .vcl = std::min(durability_.vcl(), head_),  // of whole ones
                          .vdl = vdl(),
                          .pgmrpl = read_points_.pgmrpl(),
                          .opened_at = volume_.vdl,
                          .first_lsn = volume_.next_lsn,
                          .epoch = volume_.epoch,
                          .unacked_bytes = buffer_.unacked_bytes(),
                          .retained_bytes = members_.retained_bytes(),
                          .waits = commits_.size(),
                          .is_fenced = is_fenced_,
                          .halt = halt(),
                          .growth = growth_.Describe(),
                          .missing_members = growth_.missing_members(),
                          .commit_wait = fitness_.commit_wait()};
  if (const auto silent = fitness_.silent_group()) progress.silent_group = GroupProgress(*silent);
  for (uint32_t pg = 0; pg < changers_.size() && pg < max_pgs; ++pg) {
    progress.pgs.push_back(GroupProgress(PgId(pg)));
  }
  return progress;
}

PgProgress Writer::GroupProgress(PgId pg) const {
  PgProgress group{.pg = pg,
                   .last_lsn = buffer_.last_lsn(pg),
                   .pgcl = members_.acks(pg).pgcl(),
                   .membership = MembershipOf(pg),
                   .is_in_effect = changers_[pg.value()].IsInEffect(),
                   .changes = Changes(pg)};
  group.members.reserve(group.membership.members.size());
  for (size_t slot = 0; slot < group.membership.members.size(); ++slot) {
    const MemberAddress member{pg, static_cast<quorum::Slot>(slot)};
    group.members.push_back(Member(member));
  }
  return group;
}

const WriterCounters& Writer::counters() const { return counters_; }

}  // namespace sextant::compute
