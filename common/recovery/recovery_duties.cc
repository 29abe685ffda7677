// The part of OrdinaryRecovery (ordinary_recovery.h) that says what is to be asked of whom, and
// describes the wait.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/recovery/ordinary_recovery.h"

namespace sextant::compute {

void OrdinaryRecovery::Pursue(Instant now) {
  if (WaitsForTick()) return;
  switch (phase_) {
    case Phase::kDiscover:
      return PursueNodes(now);
    case Phase::kFence:
      return PursueFence(fence().fenced, now);
    case Phase::kReadTail:
      // Members that were away may be needed yet: as witnesses, as sources, for the quorums.
      PursueFence(fence().fenced, now);
      return PursueReads(now);
    case Phase::kWriteBack:
      PursueFence(WithoutLeftToPeers(fence().fenced), now);
      return PursueWriteBack(now);
    case Phase::kTruncate:
      return PursueTruncation(now);
    case Phase::kOpen:
    case Phase::kFailed:
      return;
  }
}

// Those are asked again and again how far they have come.
RecoveryQuorum OrdinaryRecovery::WithoutLeftToPeers(const RecoveryQuorum& fenced) const {
  RecoveryQuorum others(found_.memberships);
  for (const auto& [member, status] : answers().fenced) {
    const WriteBack& write_back = fence().write_backs[member.pg.value()];
    if (fenced.Contains(member) && !write_back.IsLeftToPeers(member.slot)) others.Insert(member);
  }
  return others;
}

void OrdinaryRecovery::PursueNodes(Instant now) {
  if (now < quiet_until_) return;
  for (const std::string& node : nodes_) {
    if (attempt_.book.Issue({DutyBook::Kind::kAsk, {}, node}, now))
      attempt_.duties.emplace_back(Recovery::AskNode{node});
  }
}

void OrdinaryRecovery::PursueFence(const RecoveryQuorum& done, Instant now) {
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
      IssueRaise({pg, slot}, Claim::kFound, done.Contains({pg, slot}), now);
    }
  }
}

// Group 0's descriptor says that every other group is taken over, so it waits until they are.
void OrdinaryRecovery::PursueTruncation(Instant now) {
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    const bool waits = pg == PgId(0) && UntruncatedAfterGroup0().has_value();
    for (const quorum::Slot slot : fence().result.memberships[pg.value()].ActiveSlots()) {
      IssueRaise({pg, slot}, waits ? Claim::kFound : Claim::kFinal,
                 waits || fence().truncated.Contains({pg, slot}), now);
    }
  }
}

std::optional<PgId> OrdinaryRecovery::UntruncatedAfterGroup0() const {
  for (PgId pg(1); pg.value() < pg_count(); pg = pg.Next()) {
    if (!fence().truncated.IsWriteQuorum(pg)) return pg;
  }
  return std::nullopt;
}

bool OrdinaryRecovery::IsSettled(PgId pg) const {
  switch (phase_) {
    case Phase::kReadTail:
      return IsTailRead(pg);
    case Phase::kWriteBack:
      return fence().write_backs[pg.value()].IsDone();
    case Phase::kTruncate:
      return fence().truncated.IsWriteQuorum(pg);
    default:
      return fence().fenced.IsWriteQuorum(pg);
  }
}

// Whoever has answered is asked again now and then, and says if another writer took over since. It
// may have replaced those that are waited for, and they will never answer.
//
// With many groups, repeated claims would arrive faster than the nodes answer them. A claim is then
// repeated only after its call has ended, and a settled group is left alone. Group 0 is claimed at
// every interval, which also tells readers that this writer is at work.
bool OrdinaryRecovery::IsRaiseDue(MemberAddress member, bool has_answered, Instant now) {
  const DutyBook::Key key{
      has_answered ? DutyBook::Kind::kRaiseAgain : DutyBook::Kind::kRaise, member, {}};
  if (HasManyGroups()) {
    if (member.pg == PgId(0)) return attempt_.book.Issue(key, now);
    if (fence().unanswered[member.pg.value()].Contains(member.slot)) return false;
    if (has_answered && IsSettled(member.pg)) return false;
  }
  const bool may_wait = has_answered && !LacksWitnesses(member.pg);
  const int intervals = options_.candidacy && member.pg == PgId(0) ? 1 : 4;
  return may_wait ? attempt_.book.IssueAgain(key, now, intervals) : attempt_.book.Issue(key, now);
}

void OrdinaryRecovery::IssueRaise(MemberAddress member, Claim claim, bool has_answered,
                                  Instant now) {
  if (!IsRaiseDue(member, has_answered, now)) return;
  fence().unanswered[member.pg.value()].Insert(member.slot);
  // Claims are life signs, and must not hold off a node that could finish.
  constexpr int kIntervalsUntilStalled = 6;
  protocol::RaiseEpochRequest request = RequestFor(member, claim);
  request.cannot_commit = options_.candidacy &&
                          now - progressed_at_ >= kIntervalsUntilStalled * options_.retry_interval;
  attempt_.duties.emplace_back(Recovery::RaiseEpoch{member, std::move(request), round_});
}

volume::Membership OrdinaryRecovery::MembershipFor(MemberAddress member) const {
  const auto before = attempt_.before_undoing.find(member.pg);
  if (before != attempt_.before_undoing.end()) return before->second;
  return found_.memberships[member.pg.value()];
}

protocol::RaiseEpochRequest OrdinaryRecovery::RequestFor(MemberAddress member, Claim claim) const {
  const bool is_final = claim == Claim::kFinal;
  const volume::Membership found = MembershipFor(member);
  return {.segment = {volume_, member.pg},
          .epoch = epoch_,
          .writer = writer_,
          .truncations = is_final ? fence().result.truncations : found_.truncations,
          .descriptor = (is_final ? fence().result.descriptor : found_.descriptor).For(member.pg),
          .membership = is_final ? fence().result.memberships[member.pg.value()] : found,
          .copies = known_copies_.OfMembers(found),
          .admits = is_final ? fence().copied.TrustedGeneration(member) : 0};
}

void OrdinaryRecovery::IssueRead(MemberAddress member, Lsn after, Lsn through, Instant now) {
  if (!attempt_.book.Issue({DutyBook::Kind::kRead, member, {}}, now)) return;
  attempt_.duties.emplace_back(Recovery::ReadLog{
      member,
      {.segment = {volume_, member.pg}, .epoch = epoch_, .after = after, .through = through}});
}

void OrdinaryRecovery::PursueReads(Instant now) {
  for (size_t i = 0; i < fence().tails.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (IsTailRead(pg)) continue;
    if (const auto next = fence().tails[i].Next(); next.has_value()) {
      IssueRead({pg, next->slot}, next->after, next->through, now);
    }
  }
}

void OrdinaryRecovery::PursueWriteBack(Instant now) {
  for (size_t i = 0; i < fence().write_backs.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (fence().write_backs[i].IsDone()) continue;
    if (const auto next = fence().write_backs[i].Next(); next.has_value()) {
      IssueRead({pg, next->slot}, next->after, next->through, now);
    }
    for (const auto& [slot, batches] : fence().write_backs[i].under_way()) {
      const MemberAddress member{pg, slot};
      if (!attempt_.book.Issue({DutyBook::Kind::kSend, member, {}}, now)) continue;
      for (const log::EncodedBatch& batch : batches) {
        attempt_.duties.emplace_back(Recovery::SendBatch{member, batch});
      }
    }
    TellLeftToPeers(pg, now);
  }
}

// They rebuild themselves once they know of what they lack.
void OrdinaryRecovery::TellLeftToPeers(PgId pg, Instant now) {
  const WriteBack& write_back = fence().write_backs[pg.value()];
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    const MemberAddress member{pg, slot};
    if (!write_back.IsLeftToPeers(slot)) continue;
    if (!attempt_.book.Issue({DutyBook::Kind::kSend, member, {}}, now)) continue;
    attempt_.duties.emplace_back(Recovery::SendBatch{member, write_back.Heartbeat()});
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

std::string OrdinaryRecovery::Describe() const {
  const std::string objections = DescribeObjections();
  return DescribePhase() + (objections.empty() ? DescribeLosses() : objections);
}

std::string OrdinaryRecovery::DescribePhase() const {
  switch (phase_) {
    case Phase::kDiscover:
      return Text("discover: ", attempt_.discovery.Describe());
    case Phase::kFence:
      return DescribeQuorum("fence", fence().fenced, epoch_, found_.memberships, PgId(0));
    case Phase::kReadTail:
      for (PgId pg(0); pg.value() < fence().tails.size(); pg = pg.Next()) {
        if (IsTailRead(pg)) continue;
        return Text("read the tail: pg ", pg, " read through LSN ",
                    fence().tails[pg.value()].cursor(),
                    LacksWitnesses(pg) ? DescribeDoubts(pg) : "");
      }
      return "read the tail: complete";
    case Phase::kWriteBack:
      for (size_t i = 0; i < fence().write_backs.size(); ++i) {
        if (fence().write_backs[i].IsDone()) continue;
        return Text("write back: pg ", i, " to a write quorum through LSN ",
                    fence().write_backs[i].target());
      }
      return "write back: complete";
    case Phase::kTruncate:
      if (fence().truncated.IsWriteQuorum()) {
        return "wait until the writer before answers no more reads";
      }
      return DescribeQuorum("truncate", fence().truncated, epoch_, found_.memberships,
                            UntruncatedAfterGroup0().value_or(PgId(0)));
    case Phase::kOpen:
      return Text("open at epoch ", epoch_, ", VDL ", fence().analysis.vdl);
    case Phase::kFailed:
      return Text("failed: ", error_.message());
  }
  return "unknown phase";
}

}  // namespace sextant::compute
