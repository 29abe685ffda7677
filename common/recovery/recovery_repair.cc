// The part of Recovery (recovery.h) for members that are lost: a repair from a read quorum, and
// losses after the fence. docs/design/protocol.md, "Repair", says why each step is safe.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/recovery/provisional.h"
#include "common/recovery/recovery.h"

namespace sextant::compute {
namespace {

// Requests in a row that a member must fail before recovery plans without it.
constexpr int kFailuresOfAbsent = 2;
// Retry intervals between an attempt that stalled and the next one.
constexpr int kPauseAfterStall = 2;

}  // namespace

// --- members that fail

quorum::SlotSet Recovery::NotFailing(PgId pg, int failures) const {
  quorum::SlotSet slots;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    const auto failed = failures_.find({pg, slot});
    if (failed == failures_.end() || failed->second < failures) slots.Insert(slot);
  }
  return slots;
}

// The members are chosen in the fence phase, so a later loss needs a new attempt if other members
// would give a write quorum. It takes a new epoch, because this one may have truncated already.
void Recovery::MemberFailed(MemberAddress member, Instant now) {
  ++failures_[member];
  if (phase_ == Phase::kFence) return;
  const volume::Membership& membership = found_.memberships[member.pg.value()];
  const quorum::SlotSet alive = NotFailing(member.pg, kFailuresOfAbsent);
  if (membership.Sets().IsWriteQuorum(alive)) return;
  const bool can_undo =
      alive.Intersect(membership.base).size() >= quorum::kWriteQuorum &&
      std::ranges::any_of(membership.changes, [&](const volume::MemberChange& change) {
        return lacks_.contains({member.pg, change.to});
      });
  const bool awaits_swap = swaps_.contains(member.pg) && !is_swapped_;
  if (IsRepair() ? awaits_swap : !can_undo) return;
  quiet_until_ = now + kPauseAfterStall * options_.retry_interval;
  AskAnew();
}

bool Recovery::MayHaveMoved(PgId pg) const {
  const quorum::SlotSet base = found_.memberships[pg.value()].base;
  return options_.follows_moves && !IsRepair() &&
         NotFailing(pg, kFailuresOfAbsent).Intersect(base).size() < quorum::kReadQuorum;
}

// --- repair

void Recovery::NoteNode(const std::string& node,
                        const absl::StatusOr<protocol::NodeStatus>& reply) {
  if (reply.ok()) {
    node_answers_[node] = *reply;
    silent_nodes_.erase(node);
  } else {
    node_answers_.erase(node);
    silent_nodes_.insert(node);
  }
}

// A node that is neither heard nor declared lost may know of newer members.
NodeNames Recovery::AwaitedNodes() const {
  NodeNames awaited;
  if (!IsRepair()) return awaited;
  for (const std::string& node : nodes_) {
    const bool is_lost = options_.lost.contains(node) && silent_nodes_.contains(node);
    if (!is_lost && !node_answers_.contains(node)) awaited.insert(node);
  }
  return awaited;
}

// A member that is declared lost and answers all the same is fenced, and counts.
bool Recovery::IsFencedOrLost(MemberAddress member) const {
  return fenced_.Contains(member) ||
         (options_.lost.contains(NodeOf(member)) && failures_.contains(member));
}

bool Recovery::IsLeftWithSurvivors(PgId pg) const {
  const volume::Membership& membership = found_.memberships[pg.value()];
  const quorum::SlotSet survivors = fenced_.Of(pg);
  return (IsLastResort() ? survivors.size() > 0 : membership.Sets().IsReadQuorum(survivors)) &&
         std::ranges::all_of(membership.ActiveSlots(), [&](quorum::Slot slot) {
           return IsFencedOrLost({pg, slot});
         });
}

// A segment cannot take back what it was told is durable, because it has made pages of it.
absl::Status Recovery::CheckLastResort() const {
  if (!options_.accepts_loss_after) return absl::OkStatus();
  Lsn needed = *options_.accepts_loss_after;
  bool lacks_records = false;
  for (const auto& [member, status] : fenced_statuses_) {
    needed = std::max(needed, status.known_vdl);
    lacks_records |= status.pg_lsn_at_vdl > analysis_.at_vdl[member.pg.value()];
  }
  if (analysis_.vdl >= needed && !lacks_records) return absl::OkStatus();
  return absl::DataLossError(
      Text("the copies that answer are not complete through LSN ", needed,
           ", so nothing was repaired; start this node again and repeat `sextant volume repair`"));
}

// The survivors are fenced twice. The second round gives them their membership under this epoch,
// and proves that no writer has opened since the newcomers' directories were seen.
void Recovery::AdvanceRepair(Instant now) {
  std::vector<PgId> unplanned;
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    if (fenced_.IsWriteQuorum(pg)) continue;
    if (!IsLeftWithSurvivors(pg)) return;
    if (!swaps_.contains(pg)) unplanned.push_back(pg);
  }
  if (unplanned.empty()) return BeginReadTail();
  std::map<PgId, Swap> planned;
  for (const PgId pg : unplanned) {
    std::optional<Swap> swap =
        PlanSwap({volume_, pg}, found_.memberships[pg.value()], fenced_.Of(pg), node_answers_);
    if (!swap) return;
    planned.emplace(pg, *std::move(swap));
  }
  swaps_.merge(planned);
  for (const PgId pg : unplanned) {
    found_.memberships[pg.value()] = volume::TakenOver(found_.memberships[pg.value()], epoch_);
  }
  // The lost members cannot report the leases that they granted.
  leases_end_ = std::max(leases_end_, now + options_.lease_of_lost);
  BeginFence();
}

// From here on the new members count. The others are told of them only with the truncation, when
// the write-back has put everything on a write quorum of the new members.
void Recovery::SwapMembers() {
  std::erase_if(swaps_, [this](const auto& swap) { return fenced_.IsWriteQuorum(swap.first); });
  if (swaps_.empty()) return;
  is_swapped_ = true;
  BeginRound();
  for (auto& [pg, swap] : swaps_) {
    volume::Membership& found = found_.memberships[pg.value()];
    swap.members.epoch = found.epoch;
    before_undoing_[pg] = std::exchange(found, swap.members);
    for (const auto& [slot, newcomer] : swap.newcomers) {
      fenced_statuses_.erase({pg, slot});
      failures_.erase({pg, slot});
    }
  }
  std::erase_if(fenced_statuses_, [this](const auto& fenced) { return !IsMember(fenced.first); });
  fenced_ = RecoveryQuorum(found_.memberships);
  for (const auto& [member, status] : fenced_statuses_) fenced_.Insert(member);
}

quorum::SlotSet Recovery::NewcomersOf(PgId pg) const {
  quorum::SlotSet slots;
  const auto swap = swaps_.find(pg);
  if (!is_swapped_ || swap == swaps_.end()) return slots;
  for (const auto& [slot, newcomer] : swap->second.newcomers) slots.Insert(slot);
  return slots;
}

// A write quorum may not need them all, but the open writer would not create the others.
bool Recovery::AreNewcomersCreated() const {
  for (const auto& [pg, swap] : swaps_) {
    for (const auto& [slot, newcomer] : swap.newcomers) {
      if (!newcomer.has_segment && !failures_.contains({pg, slot})) return false;
    }
  }
  return true;
}

volume::Membership Recovery::Provisional(PgId pg) const {
  volume::Membership membership = found_.memberships[pg.value()];
  membership.epoch = ProvisionalEpoch(epoch_);
  return membership;
}

bool Recovery::PursueNewcomer(MemberAddress member, Instant now) {
  const auto planned = swaps_.find(member.pg);
  if (planned == swaps_.end()) return false;
  const Swap& swap = planned->second;
  const std::optional<quorum::Slot> slot = swap.members.SlotOf(NodeOf(member));
  if (!slot || !swap.newcomers.contains(*slot)) return false;
  const Swap::Newcomer& newcomer = swap.newcomers.at(*slot);
  // Addressed as the lost member, its segment would get a membership above the provisional one.
  if (!is_swapped_) return true;
  if (newcomer.has_segment) return false;
  // A node creates one segment after the other, so a request may wait long for its answer.
  if (creating_.contains(member) || !book_.Issue({DutyBook::Kind::kCreate, member, {}}, now)) {
    return true;
  }
  creating_.insert(member);
  duties_.emplace_back(std::in_place_type<CreateSegment>,
                       CreateSegment{member,
                                     {.descriptor = found_.descriptor.For(member.pg),
                                      .pg = member.pg,
                                      .membership = Provisional(member.pg),
                                      .slot = member.slot,
                                      .directory = newcomer.directory},
                                     epoch_});
  return true;
}

void Recovery::SegmentCreated(const CreateSegment& duty, const absl::Status& outcome, Instant now) {
  if (duty.epoch != epoch_ || !is_swapped_ || phase_ >= Phase::kOpen) return;
  creating_.erase(duty.member);
  if (outcome.ok()) {
    swaps_.at(duty.member.pg).newcomers.at(duty.member.slot).has_segment = true;
  } else {
    MemberFailed(duty.member, now);
  }
  Advance(now);
  Pursue(now);
}

void Recovery::ForgetRepair() {
  failures_.clear();
  node_answers_.clear();
  silent_nodes_.clear();
  swaps_.clear();
  creating_.clear();
  is_swapped_ = false;
}

// --- for people

std::string Recovery::DescribeDoubts(PgId pg) const {
  const TailReader& tail = tails_[pg.value()];
  if (tail.HasWitnesses() || IsLastResort()) return "";
  const quorum::SlotSet slots = tail.Doubtful();
  NodeNames doubtful;
  NodeNames missing;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    if (slots.Contains(slot)) doubtful.insert(NodeOf({pg, slot}));
    if (!fenced_.Contains({pg, slot})) missing.insert(NodeOf({pg, slot}));
  }
  const std::string why = Text("; ", JoinNames(doubtful), " may have lost later commits");
  if (options_.adoption) return why;
  return Text(why, missing.empty() ? "" : Text("; waiting for ", JoinNames(missing)),
              "; if no other copy can return, run `sextant volume repair --accept-loss",
              missing.empty() ? "" : Text(" --lost ", JoinNames(missing, ",")), "`");
}

std::string Recovery::DescribeLosses() const {
  if (phase_ == Phase::kDiscover) {
    const NodeNames awaited = AwaitedNodes();
    return awaited.empty() ? "" : Text("; the repair needs an answer from ", JoinNames(awaited));
  }
  if (phase_ >= Phase::kOpen || options_.adoption) return "";
  NodeNames absent;
  std::optional<PgId> stalled;
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    const volume::Membership& membership = found_.memberships[pg.value()];
    const quorum::SlotSet alive = NotFailing(pg, 1);
    if (!membership.Sets().IsReadQuorum(alive.Intersect(fenced_.Of(pg)))) return "";
    if (!membership.Sets().IsWriteQuorum(alive)) stalled = pg;
    for (const quorum::Slot slot : membership.ActiveSlots()) {
      if (!alive.Contains(slot)) absent.insert(NodeOf({pg, slot}));
    }
  }
  if (!stalled) return "";
  if (std::ranges::includes(options_.lost, absent)) {
    const bool has_place = swaps_.contains(*stalled) ||
                           PlanSwap({volume_, *stalled}, found_.memberships[stalled->value()],
                                    fenced_.Of(*stalled), node_answers_);
    return has_place ? "; repairing" : "; the repair has no place for a new copy";
  }
  return Text("; if the missing members are lost for good, run `sextant volume repair --lost ",
              JoinNames(absent, ","), "`");
}

}  // namespace sextant::compute
