// See repair.h.
#include "common/recovery/repair.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/provisional.h"

namespace sextant::compute {

void RepairRecovery::NodeAnswered(const std::string& node,
                                  const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  if (phase() > Phase::kFence) return OrdinaryRecovery::NodeAnswered(node, reply, now);
  if (reply.ok()) {
    plan_.nodes[node] = *reply;
    plan_.silent.erase(node);
  } else {
    plan_.nodes.erase(node);
    plan_.silent.insert(node);
  }
  if (phase() == Phase::kFence) Advance(now);
  OrdinaryRecovery::NodeAnswered(node, reply, now);
}

// A node that is neither heard nor declared lost may know of newer members.
NodeNames RepairRecovery::AwaitedNodes() const {
  NodeNames awaited;
  for (const std::string& node : nodes_) {
    const bool is_lost = options_.lost.contains(node) && plan_.silent.contains(node);
    if (!is_lost && !plan_.nodes.contains(node)) awaited.insert(node);
  }
  return awaited;
}

void RepairRecovery::AskAnew() {
  plan_ = {};
  OrdinaryRecovery::AskAnew();
}

void RepairRecovery::BeginFence() {
  if (plan_.is_swapped) return AskAnew();  // The new members do not have the data yet.
  OrdinaryRecovery::BeginFence();
}

// A place for a new copy may appear during the fence.
void RepairRecovery::Pursue(Instant now) {
  if (phase() == Phase::kFence && !WaitsForTick()) PursueNodes(now);
  OrdinaryRecovery::Pursue(now);
}

// A member that is declared lost and answers all the same is fenced, and counts.
bool RepairRecovery::AreFencedOrLost(PgId pg, quorum::SlotSet slots) const {
  return std::ranges::all_of(found_.memberships[pg.value()].ActiveSlots(), [&](quorum::Slot slot) {
    return !slots.Contains(slot) || fence().fenced.Contains({pg, slot}) ||
           (options_.lost.contains(NodeOf({pg, slot})) && attempt_.failures.contains({pg, slot}));
  });
}

bool RepairRecovery::MayTrustCopies(PgId pg, const GroupAnswers& group) const {
  const auto others = quorum::SlotSet::FromBits(~unsigned{group.copies.bits()});
  if (!AreFencedOrLost(pg, others)) return OrdinaryRecovery::MayTrustCopies(pg, group);
  const quorum::QuorumSets sets = found_.memberships[pg.value()].Sets();
  if (sets.IsWriteQuorum(group.originals)) return false;
  // A read quorum of originals has every commit, and fences every earlier writer.
  return sets.IsReadQuorum(group.originals) || WasCopiedWhole(sets, group);
}

// The survivors are fenced twice. The second round gives them their membership under this epoch,
// and proves that no writer has opened since the newcomers' directories were seen.
void RepairRecovery::AdvanceFence(Instant now) {
  std::vector<PgId> unplanned;
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    if (fence().fenced.IsWriteQuorum(pg)) continue;
    const quorum::SlotSet members = found_.memberships[pg.value()].Sets().AllSlots();
    if (!HasSurvivors(pg) || !AreFencedOrLost(pg, members)) return;
    if (!plan_.swaps.contains(pg)) unplanned.push_back(pg);
  }
  if (unplanned.empty()) return BeginReadTail();
  std::map<PgId, Swap> planned;
  for (const PgId pg : unplanned) {
    std::optional<Swap> swap =
        PlanSwap({volume_, pg}, found_.memberships[pg.value()], fence().fenced.Of(pg), plan_.nodes);
    if (!swap) return;
    planned.emplace(pg, *std::move(swap));
  }
  plan_.swaps.merge(planned);
  for (const PgId pg : unplanned) {
    found_.memberships[pg.value()] = volume::TakenOver(found_.memberships[pg.value()], epoch_);
  }
  // The lost members cannot report the leases that they granted.
  AwaitLease(now + options_.lease_of_lost);
  BeginFence();
}

void RepairRecovery::BeginWriteBack() {
  SwapMembers();
  OrdinaryRecovery::BeginWriteBack();
}

// From here on the new members count. The others are told of them only with the truncation, when
// the write-back has put everything on a write quorum of the new members.
void RepairRecovery::SwapMembers() {
  std::erase_if(plan_.swaps,
                [this](const auto& swap) { return fence().fenced.IsWriteQuorum(swap.first); });
  if (plan_.swaps.empty()) return;
  plan_.is_swapped = true;
  BeginRound();
  for (auto& [pg, swap] : plan_.swaps) {
    volume::Membership& found = found_.memberships[pg.value()];
    swap.members.epoch = found.epoch;
    attempt_.before_undoing[pg] = std::exchange(found, swap.members);
    for (const auto& [slot, newcomer] : swap.newcomers) {
      answers().fenced.erase({pg, slot});
      attempt_.failures.erase({pg, slot});
    }
  }
  std::erase_if(answers().fenced, [this](const auto& fenced) { return !IsMember(fenced.first); });
  fence().fenced = RecoveryQuorum(found_.memberships);
  for (const auto& [member, status] : answers().fenced) fence().fenced.Insert(member);
}

quorum::SlotSet RepairRecovery::NewcomersOf(PgId pg) const {
  quorum::SlotSet slots;
  const auto swap = plan_.swaps.find(pg);
  if (!plan_.is_swapped || swap == plan_.swaps.end()) return slots;
  for (const auto& [slot, newcomer] : swap->second.newcomers) slots.Insert(slot);
  return slots;
}

WriteBack RepairRecovery::NewWriteBack(Lsn target, log::BatchHeader header) const {
  const quorum::SlotSet newcomers = NewcomersOf(header.pg);
  if (newcomers.size() > 0) header.membership = ProvisionalEpoch(epoch_);
  return {target, header, found_.memberships[header.pg.value()].Sets(), newcomers};
}

volume::Membership RepairRecovery::MembershipFor(MemberAddress member) const {
  if (!NewcomersOf(member.pg).Contains(member.slot)) return OrdinaryRecovery::MembershipFor(member);
  volume::Membership membership = found_.memberships[member.pg.value()];
  membership.epoch = ProvisionalEpoch(epoch_);
  return membership;
}

void RepairRecovery::IssueRaise(MemberAddress member, Claim claim, bool has_answered, Instant now) {
  if (!PursueNewcomer(member, now)) OrdinaryRecovery::IssueRaise(member, claim, has_answered, now);
}

bool RepairRecovery::PursueNewcomer(MemberAddress member, Instant now) {
  const auto planned = plan_.swaps.find(member.pg);
  if (planned == plan_.swaps.end()) return false;
  const Swap& swap = planned->second;
  const std::optional<quorum::Slot> slot = swap.members.SlotOf(NodeOf(member));
  if (!slot || !swap.newcomers.contains(*slot)) return false;
  const Swap::Newcomer& newcomer = swap.newcomers.at(*slot);
  // Addressed as the lost member, its segment would get a membership above the provisional one.
  if (!plan_.is_swapped) return true;
  if (newcomer.has_segment) return false;
  // A node creates one segment after the other, so a request may wait long for its answer.
  if (plan_.creating.contains(member) ||
      !attempt_.book.Issue({DutyBook::Kind::kCreate, member, {}}, now)) {
    return true;
  }
  plan_.creating.insert(member);
  attempt_.duties.emplace_back(
      Recovery::CreateSegment{member,
                              {.descriptor = found_.descriptor.For(member.pg),
                               .pg = member.pg,
                               .membership = MembershipFor(member),
                               .slot = member.slot,
                               .directory = newcomer.directory},
                              epoch_});
  return true;
}

void RepairRecovery::SegmentCreated(const Recovery::CreateSegment& duty,
                                    const absl::Status& outcome, Instant now) {
  if (duty.epoch != epoch_ || !plan_.is_swapped || phase() >= Phase::kOpen) return;
  plan_.creating.erase(duty.member);
  if (outcome.ok()) {
    plan_.swaps.at(duty.member.pg).newcomers.at(duty.member.slot).has_segment = true;
  } else {
    MemberFailed(duty.member, now);
  }
  Advance(now);
  Pursue(now);
}

// A write quorum may not need all newcomers, but the open writer would not create the others.
void RepairRecovery::BeginTruncate() {
  for (const auto& [pg, swap] : plan_.swaps) {
    for (const auto& [slot, newcomer] : swap.newcomers) {
      if (!newcomer.has_segment && !attempt_.failures.contains({pg, slot})) return;
    }
  }
  OrdinaryRecovery::BeginTruncate();
}

std::string RepairRecovery::DescribePhase() const {
  if (phase() == Phase::kWriteBack && plan_.is_swapped) {
    return Text("copy: ", std::ranges::count_if(fence().write_backs, &WriteBack::IsDone), " of ",
                pg_count(), " protection groups have four copies");
  }
  const NodeNames awaited = phase() == Phase::kDiscover ? AwaitedNodes() : NodeNames();
  return OrdinaryRecovery::DescribePhase() +
         (awaited.empty() ? "" : Text("; the repair needs an answer from ", JoinNames(awaited)));
}

std::string RepairRecovery::Advise(PgId stalled, const NodeNames& absent) const {
  if (!std::ranges::includes(options_.lost, absent)) {
    return OrdinaryRecovery::Advise(stalled, absent);
  }
  const bool has_place = plan_.swaps.contains(stalled) ||
                         PlanSwap({volume_, stalled}, found_.memberships[stalled.value()],
                                  fence().fenced.Of(stalled), plan_.nodes);
  return has_place ? "; repairing" : "; the repair has no place for a new copy";
}

// --- the last resort

// Its copies may have missed the latest claims, so it leaves epochs out.
absl::Status LastResortRecovery::ChooseClaim() {
  constexpr int kEpochs = 100;
  for (int i = 0; i < kEpochs; ++i) RETURN_IF_ERROR(RepairRecovery::ChooseClaim());
  return absl::OkStatus();
}

bool LastResortRecovery::IsTailRead(PgId pg) const {
  return !fence().tails[pg.value()].Next() &&
         AreFencedOrLost(pg, found_.memberships[pg.value()].base);
}

// A segment cannot take back what it was told is durable, because it has made pages of it.
void LastResortRecovery::BeginWriteBack() {
  answers().log->accepts_loss = true;
  Lsn needed = *options_.accepts_loss_after;
  bool lacks_records = false;
  for (const auto& [member, status] : answers().fenced) {
    needed = std::max(needed, status.known_vdl);
    lacks_records |= status.pg_lsn_at_vdl > fence().analysis.at_vdl[member.pg.value()];
  }
  if (fence().analysis.vdl >= needed && !lacks_records) return RepairRecovery::BeginWriteBack();
  Fail(absl::DataLossError(
      Text("the copies that answer are not complete through LSN ", needed,
           ", so nothing was repaired; start this node again and repeat `sextant volume repair`")));
}

}  // namespace sextant::compute
