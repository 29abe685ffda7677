// The part of Recovery (recovery.h) that says what is to be asked of whom, and describes the wait.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/recovery/recovery.h"

namespace sextant::compute {

std::vector<Recovery::Duty> Recovery::TakeDuties() { return std::exchange(duties_, {}); }

void Recovery::Pursue(Instant now) {
  if (WaitsForTick()) return;
  switch (phase_) {
    case Phase::kDiscover:
      return PursueNodes(now);
    case Phase::kFence:
      if (IsRepair()) PursueNodes(now);  // a place for a new copy may appear
      return PursueFence(fenced_, now);
    case Phase::kReadTail:
      // Members that were away may be needed yet: as witnesses, as sources, for the quorums.
      PursueFence(fenced_, now);
      return PursueReads(now);
    case Phase::kWriteBack:
      PursueFence(WithoutLeftToPeers(fenced_), now);
      return PursueWriteBack(now);
    case Phase::kTruncate:
      return PursueTruncation(now);
    case Phase::kOpen:
    case Phase::kFailed:
      return;
  }
}

// Those are asked again and again how far they have come.
RecoveryQuorum Recovery::WithoutLeftToPeers(const RecoveryQuorum& fenced) const {
  RecoveryQuorum others(found_.memberships);
  for (const auto& [member, status] : fenced_statuses_) {
    const WriteBack& write_back = write_backs_[member.pg.value()];
    if (fenced.Contains(member) && !write_back.IsLeftToPeers(member.slot)) others.Insert(member);
  }
  return others;
}

void Recovery::PursueNodes(Instant now) {
  if (now < quiet_until_) return;
  for (const std::string& node : nodes_) {
    if (book_.Issue({DutyBook::Kind::kAsk, {}, node}, now))
      duties_.emplace_back(std::in_place_type<AskNode>, AskNode{node});
  }
}

void Recovery::PursueFence(const RecoveryQuorum& done, Instant now) {
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
      IssueRaise({pg, slot}, Claim::kFound, done.Contains({pg, slot}), now);
    }
  }
}

// Group 0's descriptor says that every other group is taken over, so it waits until they are.
void Recovery::PursueTruncation(Instant now) {
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    const bool waits = pg == PgId(0) && UntruncatedAfterGroup0().has_value();
    for (const quorum::Slot slot : final_memberships_[pg.value()].ActiveSlots()) {
      IssueRaise({pg, slot}, waits ? Claim::kFound : Claim::kFinal,
                 waits || truncated_.Contains({pg, slot}), now);
    }
  }
}

bool Recovery::IsSettled(PgId pg) const {
  switch (phase_) {
    case Phase::kReadTail:
      return IsTailRead(pg);
    case Phase::kWriteBack:
      return write_backs_[pg.value()].IsDone();
    case Phase::kTruncate:
      return truncated_.IsWriteQuorum(pg);
    default:
      return fenced_.IsWriteQuorum(pg);
  }
}

// Whoever has answered is asked again now and then, and says if another writer took over since. It
// may have replaced those that are waited for, and they will never answer.
//
// With many groups, repeated claims would arrive faster than the nodes answer them. A claim is then
// repeated only after its call has ended, and a settled group is left alone. Group 0 is claimed at
// every interval, which also tells readers that this writer is at work.
bool Recovery::IsRaiseDue(MemberAddress member, bool has_answered, Instant now) {
  const DutyBook::Key key{
      has_answered ? DutyBook::Kind::kRaiseAgain : DutyBook::Kind::kRaise, member, {}};
  if (HasManyGroups()) {
    if (member.pg == PgId(0)) return book_.Issue(key, now);
    if (unanswered_[member.pg.value()].Contains(member.slot)) return false;
    if (has_answered && IsSettled(member.pg)) return false;
  }
  const bool may_wait = has_answered && !LacksWitnesses(member.pg);
  return may_wait ? book_.IssueAgain(key, now) : book_.Issue(key, now);
}

void Recovery::IssueRaise(MemberAddress member, Claim claim, bool has_answered, Instant now) {
  if (PursueNewcomer(member, now) || !IsRaiseDue(member, has_answered, now)) return;
  unanswered_[member.pg.value()].Insert(member.slot);
  const size_t pg = member.pg.value();
  const bool is_final = claim == Claim::kFinal;
  const auto before = before_undoing_.find(member.pg);
  volume::Membership found =
      before == before_undoing_.end() ? found_.memberships[pg] : before->second;
  if (NewcomersOf(member.pg).Contains(member.slot)) found = Provisional(member.pg);
  duties_.emplace_back(
      std::in_place_type<RaiseEpoch>,
      RaiseEpoch{member,
                 {.segment = {volume_, member.pg},
                  .epoch = epoch_,
                  .writer = writer_,
                  .truncations = is_final ? final_truncations_ : found_.truncations,
                  .descriptor = (is_final ? final_descriptor_ : found_.descriptor).For(member.pg),
                  .membership = is_final ? final_memberships_[pg] : found,
                  .copy_goal = goals_.empty() ? volume::CopyGoal() : goals_[pg],
                  .term = terms_.term(),
                  .claimant = terms_.term() > MirrorTerm() ? claimant_ : WriterId(),
                  .copies = copied_.known().OfMembers(found),
                  .admits = is_final ? copied_.TrustedGeneration(member) : 0},
                 round_});
}

void Recovery::IssueRead(MemberAddress member, Lsn after, Lsn through, Instant now) {
  if (!book_.Issue({DutyBook::Kind::kRead, member, {}}, now)) return;
  duties_.emplace_back(
      std::in_place_type<ReadLog>,
      ReadLog{
          member,
          {.segment = {volume_, member.pg}, .epoch = epoch_, .after = after, .through = through}});
}

void Recovery::PursueReads(Instant now) {
  for (size_t i = 0; i < tails_.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (IsTailRead(pg)) continue;
    if (const auto next = tails_[i].Next(); next.has_value()) {
      IssueRead({pg, next->slot}, next->after, next->through, now);
    }
  }
}

void Recovery::PursueWriteBack(Instant now) {
  for (size_t i = 0; i < write_backs_.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (write_backs_[i].IsDone()) continue;
    if (const auto next = write_backs_[i].Next(); next.has_value()) {
      IssueRead({pg, next->slot}, next->after, next->through, now);
    }
    for (const auto& [slot, batches] : write_backs_[i].under_way()) {
      const MemberAddress member{pg, slot};
      if (!book_.Issue({DutyBook::Kind::kSend, member, {}}, now)) continue;
      for (const log::EncodedBatch& batch : batches) {
        duties_.emplace_back(std::in_place_type<SendBatch>, SendBatch{member, batch});
      }
    }
    TellLeftToPeers(pg, now);
  }
}

// They rebuild themselves once they know of what they lack.
void Recovery::TellLeftToPeers(PgId pg, Instant now) {
  const WriteBack& write_back = write_backs_[pg.value()];
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    const MemberAddress member{pg, slot};
    if (!write_back.IsLeftToPeers(slot)) continue;
    if (!book_.Issue({DutyBook::Kind::kSend, member, {}}, now)) continue;
    duties_.emplace_back(std::in_place_type<SendBatch>, SendBatch{member, write_back.Heartbeat()});
  }
}

namespace {

// "fence: 3 of 4 members of pg 0; waiting for az3-a, az3-b", of the first group from `first` on
// that is short.
std::string DescribeQuorum(std::string_view what, const RecoveryQuorum& done, VolumeEpoch epoch,
                           const std::vector<volume::Membership>& memberships, PgId first) {
  for (size_t i = first.value(); i < memberships.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    const quorum::SlotSet slots = done.Of(pg);
    if (done.IsWriteQuorum(pg)) continue;
    NodeNames missing;
    for (const quorum::Slot slot : memberships[i].ActiveSlots()) {
      if (!slots.Contains(slot)) missing.insert(memberships[i].members[slot].node);
    }
    return Text(what, " at epoch ", epoch, ": ", memberships[i].Sets().CountInShortestSet(slots),
                " of ", quorum::kWriteQuorum, " members of pg ", pg, "; waiting for ",
                JoinNames(missing));
  }
  return Text(what, " at epoch ", epoch, ": complete");
}

}  // namespace

std::string Recovery::Describe() const {
  const std::string objections = DescribeObjections();
  return DescribePhase() + (objections.empty() ? DescribeLosses() : objections);
}

std::string Recovery::DescribePhase() const {
  switch (phase_) {
    case Phase::kDiscover:
      return Text("discover: ", discovery_.Describe());
    case Phase::kFence:
      return DescribeQuorum("fence", fenced_, epoch_, found_.memberships, PgId(0));
    case Phase::kReadTail:
      for (PgId pg(0); pg.value() < tails_.size(); pg = pg.Next()) {
        if (IsTailRead(pg)) continue;
        return Text("read the tail: pg ", pg, " read through LSN ", tails_[pg.value()].cursor(),
                    DescribeDoubts(pg));
      }
      return "read the tail: complete";
    case Phase::kWriteBack:
      if (is_swapped_) {
        return Text("copy: ", std::ranges::count_if(write_backs_, &WriteBack::IsDone), " of ",
                    pg_count(), " protection groups have four copies");
      }
      for (size_t i = 0; i < write_backs_.size(); ++i) {
        if (write_backs_[i].IsDone()) continue;
        return Text("write back: pg ", i, " to a write quorum through LSN ",
                    write_backs_[i].target());
      }
      return "write back: complete";
    case Phase::kTruncate:
      if (truncated_.IsWriteQuorum()) return "wait until the writer before answers no more reads";
      return DescribeQuorum("truncate", truncated_, epoch_, found_.memberships,
                            UntruncatedAfterGroup0().value_or(PgId(0)));
    case Phase::kOpen:
      return Text("open at epoch ", epoch_, ", VDL ", analysis_.vdl);
    case Phase::kFailed:
      return Text("failed: ", error_.message());
  }
  return "unknown phase";
}

}  // namespace sextant::compute
