// See members.h.
#include "compute-node/writer/members.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/protocol/lag_limit.h"
#include "compute-node/writer/log_budget.h"

namespace sextant::compute {
namespace {

// A node that lost its disk may be there for hours, and lack the segments of every group.
constexpr int kAbsentIntervals = 5;
// A member that is behind is stalled if its node repairs nothing for so many retry intervals.
constexpr int kStuckIntervals = 30;
constexpr int kRepairCheckIntervals = kStuckIntervals / 3;

// A refusal also shows that the member works, unless it says that the request did not get through.
bool IsAnswer(const absl::Status& status) {
  return !absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status) &&
         !absl::IsDataLoss(status);
}

}  // namespace

Members::Members(const RecoveredVolume& volume, const WriterOptions& options)
    : options_(options),
      claim_{.segment = {.volume = volume.descriptor.volume},
             .epoch = volume.epoch,
             .writer = volume.writer,
             .truncations = volume.truncations},
      shipper_({.max_retained_bytes = options.max_retained_bytes,
                .max_member_unacked_bytes = options.max_member_unacked_bytes,
                .max_node_unacked_bytes = options.max_node_unacked_bytes,
                .max_batch_bytes = options.max_batch_bytes}),
      stalls_(options.retry_interval),
      admissions_(volume.copies, options.retry_interval),
      ahead_(volume.ahead) {
  SEXTANT_CHECK(options.retry_interval > absl::ZeroDuration());
}

quorum::SlotSet Members::Those(PgId pg, Question question) const {
  quorum::SlotSet slots;
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    if (!NodeAt({pg, slot}).empty() && (this->*question)({pg, slot})) slots.Insert(slot);
  }
  return slots;
}

const std::string& Members::NodeAt(MemberAddress m) const {
  static const std::string kNobody;
  return m.pg.value() < groups_.size() && m.slot < quorum::kMaxSlots ? At(m).node : kNobody;
}

// A node repairs its segments in turn, so the progress of any of them counts.
absl::Duration Members::TimeWithoutRepair(MemberAddress m) const {
  if (!IsUp(m) || !IsBehind(m)) return absl::ZeroDuration();
  return stalls_.running_time() - std::max(At(m).progressed_at, nodes_.at(NodeAt(m)).repaired_at);
}

bool Members::IsStalled(MemberAddress m) const {
  return stalls_.IsSilent(m) || TimeWithoutRepair(m) >= kStuckIntervals * options_.retry_interval;
}

bool Members::HasRoomToGrow(MemberAddress m) const {
  return room(m) >= RoomNeeded(0, RoomUse::kGrows, options_.room_kept_bytes);
}

absl::Duration Members::LagOf(MemberAddress m) const {
  if (!TakesCommits(m)) return absl::ZeroDuration();
  return stalls_.running_time() - std::min(shipper_.BacklogOf(m).since, stalls_.running_time());
}

void Members::MeasureRate(MemberAddress m) {
  if (LagOf(m) > protocol::kMaxLag / 2) return;
  At(m).kept_up_at = stalls_.running_time();
  At(m).kept_up_offset = shipper_.BacklogOf(m).offset;
}

// The gravest condition comes first. A nearly full member still takes what frees room.
MemberState Members::StateOf(MemberAddress m) const {
  if (IsLost(m)) return MemberState::kLost;
  if (ahead_.Contains(m)) return MemberState::kAhead;
  if (!Answers(m)) return IsStalled(m) ? MemberState::kStalled : MemberState::kDown;
  if (Is(m, Link::kUnusable)) return MemberState::kDamaged;
  if (IsUp(m) && !IsTrusted(m)) return IsCopy(m) ? MemberState::kCopied : MemberState::kDamaged;
  if (Is(m, Link::kFull) || !HasRoomToGrow(m)) return MemberState::kNoSpace;
  if (Is(m, Link::kClaiming)) return MemberState::kRaisingEpoch;
  if (IsStalled(m)) return MemberState::kStalled;
  return IsBehind(m) || LagOf(m) > protocol::kMaxLag ? MemberState::kBehind
                                                     : MemberState::kStreaming;
}

Lsn Members::SclOf(MemberAddress m) const {
  return acks(m.pg).IsCounted(m.slot) ? acks(m.pg).scl(m.slot) : shipper_.scl(m);
}

MemberProgress Members::Progress(MemberAddress m) const {
  MemberProgress progress{StateOf(m), SclOf(m), stalls_.Age(m), LagOf(m)};
  if (IsUp(m) && IsBehind(m)) progress.repair_steps = nodes_.at(NodeAt(m)).repair_steps;
  progress.resent_bytes = shipper_.resent_bytes(m);
  const Shipper::Backlog backlog = shipper_.BacklogOf(m);
  if (progress.lag > protocol::kMaxLag && backlog.offset > At(m).kept_up_offset) {
    progress.catch_up = (stalls_.running_time() - At(m).kept_up_at) * backlog.bytes /
                        (backlog.offset - At(m).kept_up_offset);
  }
  return progress;
}

bool Members::IsAnswerToClaim(const protocol::SegmentStatus& status) const {
  return status.epoch == claim_.epoch && status.writer == claim_.writer &&
         status.truncations == claim_.truncations;
}

// --- memberships

void Members::AddGroup(const volume::Membership& membership, Lsn tail) {
  shipper_.AddGroup(tail);
  stalls_.AddGroup();
  groups_.push_back({.membership = membership.epoch,
                     .acks = AckTracker(membership.Sets(), tail),
                     .held = HeldByAll(options_.max_member_absence)});
}

void Members::Assign(MemberAddress m, const std::string& node) {
  SEXTANT_CHECK(node.empty() != NodeAt(m).empty()) << "a slot is vacated before it is reused";
  if (node.empty()) {
    if (--nodes_[NodeAt(m)].slots == 0) nodes_.erase(NodeAt(m));
    shipper_.Abandon(m);
  } else {
    ++nodes_[node].slots;
    shipper_.Join(m, node);
  }
  HasRoom(m, std::nullopt);
  At(m) = {.node = node};
  stalls_.Forget(m);
  admissions_.Reset(m);
  groups_[m.pg.value()].acks.Join(m.slot);
  groups_[m.pg.value()].held.Reset(m.slot);
}

bool Members::CountBy(PgId pg, const quorum::QuorumSets& sets, MembershipEpoch epoch) {
  groups_[pg.value()].membership = epoch;
  return groups_[pg.value()].acks.SetSets(sets);
}

// --- events

void Members::Enter(MemberAddress m, Link link, Instant retry_at) {
  SEXTANT_CHECK(link != Link::kStreaming || (WasSeen(m) && !NodeAt(m).empty()));
  SEXTANT_CHECK(link != Link::kFull || IsUp(m));
  At(m).link = link;
  At(m).retry_at = retry_at;
  if (link != Link::kStreaming || retry_at != Instant::Max()) shipper_.Stop(m);
}

bool Members::Examine(MemberAddress m, const protocol::SegmentStatus& status, bool is_connected,
                      Lsn last_sent, Lsn head) {
  Group& group = groups_[m.pg.value()];
  if (status.scl >= group.acks.pgcl() && !std::exchange(group.is_log_measured, true)) {
    inherited_log_bytes_ += status.log_bytes;
  }
  Node& node = nodes_.at(NodeAt(m));
  if (std::exchange(node.repair_steps, status.repair_steps) != status.repair_steps) {
    node.repaired_at = stalls_.running_time();
  }
  ahead_.Check(m, NodeAt(m), status, {claim_.writer, claim_.truncations, head});
  const bool was_copy = IsCopy(m);
  admissions_.Heard(m, status, is_connected, last_sent);
  if (IsCopy(m)) group.acks.Discount(m.slot);
  if (!IsAnswerToClaim(status)) return false;
  admissions_.Confirmed(m, status);
  return was_copy && !IsCopy(m) && IsUp(m);
}

Members::Action Members::Up(MemberAddress m, const protocol::SegmentStatus& status) {
  Member& member = At(m);
  if (status.segment != SegmentId{claim_.segment.volume, m.pg} || status.slot != m.slot) {
    return Action::kUnusable;
  }
  member.is_lost = member.is_doubted = false;
  if (status.epoch > claim_.epoch) return Action::kFenced;
  if (!WasSeen(m)) {
    member.incarnation = status.incarnation;
    member.sighting = ++sightings_;
  }
  if (!IsWordOf(m, status.incarnation)) return Action::kUnusable;
  const bool is_told = status.membership.epoch >= groups_[m.pg.value()].membership;
  return IsAnswerToClaim(status) && is_told ? Action::kStream : Action::kRaiseEpoch;
}

void Members::ClaimSent(MemberAddress m) {
  Enter(m, Link::kClaiming);
  Asked(m, StallWatch::kRedo);
}

Members::Action Members::ClaimAnswered(MemberAddress m,
                                       const absl::StatusOr<protocol::SegmentStatus>& reply,
                                       Instant now) {
  if (!Is(m, Link::kClaiming)) return Action::kNothing;
  if (IsAnswer(reply.status())) stalls_.Answered(m, StallWatch::kRedo);
  const Action action = reply.ok() ? Up(m, *reply) : Action::kRaiseEpoch;
  if (action != Action::kRaiseEpoch) return action;
  if (absl::IsResourceExhausted(reply.status())) HasRoom(m, 0);
  // A refusal may come from a rival claim on this same epoch, which lost the write quorum to this
  // writer. That is no reason to stop.
  const int intervals = absl::IsNotFound(reply.status()) ? kAbsentIntervals : 1;
  Enter(m, Link::kClaiming, now + intervals * options_.retry_interval);
  return Action::kNothing;
}

void Members::NeedsClaimLater(MemberAddress m, Instant now) {
  Enter(m, Link::kClaiming, now + options_.retry_interval);
}

void Members::Stream(MemberAddress m, Lsn scl) {
  Enter(m, Link::kStreaming);
  At(m).progressed_at = stalls_.running_time();
  if (!IsCopy(m)) groups_[m.pg.value()].acks.Connected(m.slot, scl);
  shipper_.Start(m, scl);
}

// A full disk still fetches records from its peers, which does not show that it takes batches.
void Members::Progressed(MemberAddress m) {
  At(m).progressed_at = stalls_.running_time();
  if (IsBehind(m)) nodes_[NodeAt(m)].repaired_at = stalls_.running_time();
  const bool has_room = room(m) >= options_.room_kept_bytes;
  if (Is(m, Link::kFull) && has_room) Enter(m, Link::kStreaming, At(m).retry_at);
}

void Members::Accepted(MemberAddress m, Lsn scl) {
  SEXTANT_CHECK(IsUp(m));
  const bool has_risen = scl > shipper_.scl(m);
  if (has_risen) Progressed(m);
  shipper_.Acked(m, scl);
  if (Is(m, Link::kFull) && shipper_.HoldsAll(m)) Enter(m, Link::kStreaming, At(m).retry_at);
  // The SCL of a member that is behind depends on its peers, so any answer of it counts.
  const bool owes_batches = shipper_.IsAwaiting(m) && !IsBehind(m);
  if (has_risen || !owes_batches) stalls_.Answered(m, StallWatch::kRedo);
  if (owes_batches) Asked(m, StallWatch::kRedo);
}

// Every batch that was on its way is refused, so the first refusal sets the time of the retry.
Members::Action Members::Refused(MemberAddress m, const absl::Status& why, bool lacks_claim,
                                 Instant now) {
  SEXTANT_CHECK(IsUp(m));
  if (IsAnswer(why)) {
    stalls_.Answered(m, StallWatch::kRedo);
    shipper_.AnsweredOldest(m);
  }
  switch (why.code()) {
    case absl::StatusCode::kNotFound:
      return Action::kUnusable;
    case absl::StatusCode::kFailedPrecondition:
      if (lacks_claim) return Action::kRaiseEpoch;
      NeedsClaimLater(m, now);  // The reply will say why.
      break;
    case absl::StatusCode::kDataLoss:     // The batch was damaged on its way.
    case absl::StatusCode::kUnavailable:  // Too much waits for its disk.
      Enter(m, At(m).link, std::min(At(m).retry_at, now + options_.retry_interval / 10));
      break;
    default:
      Enter(m, Link::kFull, std::min(At(m).retry_at, now + options_.retry_interval));
  }
  return Action::kNothing;
}

void Members::HasRoom(MemberAddress m, std::optional<uint64_t> room) {
  short_of_room_ -= IsRoomShort(m);
  At(m).room = room;
  short_of_room_ += IsRoomShort(m);
}

void Members::Down(MemberAddress m) {
  if (!stalls_.IsSilent(m)) stalls_.Forget(m);
  At(m).is_lost = At(m).is_doubted = false;
  Enter(m, Link::kDown);
}

void Members::Unusable(MemberAddress m) {
  Enter(m, Link::kUnusable);
  stalls_.Forget(m);
  shipper_.Abandon(m);
  groups_[m.pg.value()].acks.Discount(m.slot);
}

std::vector<BatchSend> Members::TakeSends() {
  std::vector<BatchSend> sends = shipper_.TakeSends();
  for (const BatchSend& send : sends) Asked(send.member, StallWatch::kRedo);
  return sends;
}

quorum::SlotSet Members::PursueAdmissions(PgId pg, const quorum::QuorumSets& sets, Instant now) {
  const auto gone = quorum::SlotSet::FromBits(Those(pg, &Members::IsDown).bits() |
                                              Those(pg, &Members::IsLost).bits());
  return admissions_.Pursue(pg, sets, Those(pg, &Members::IsUp), gone, now);
}

// --- time

// Claims and probes have another connection, but share the link with the batches before them.
void Members::Tick(Instant now) {
  for (const MemberAddress m : shipper_.Waiting()) Asked(m, StallWatch::kRedo);
  stalls_.RestartQueued([this](MemberAddress m, StallWatch::Path path, uint64_t position) {
    if (path == StallWatch::kRedo) position = shipper_.OldestPosition(m).value_or(position);
    return shipper_.HasAnsweredBefore(m, position);
  });
  shipper_.ForgetAnswers();
  stalls_.Tick(now);
}

std::vector<MemberAddress> Members::Retry(const std::vector<PgId>& groups, Instant now) {
  std::vector<MemberAddress> to_claim;
  for (const PgId pg : groups) {
    for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
      const MemberAddress m{pg, slot};
      if (At(m).retry_at > now) continue;
      At(m).retry_at = Instant::Max();
      IsUp(m) ? shipper_.Resend(m) : to_claim.push_back(m);
    }
  }
  return to_claim;
}

bool Members::TakeHeartbeat(MemberAddress m, Instant now) {
  if (!shipper_.IsSending(m) && !Is(m, Link::kFull)) return false;
  // It has nothing to acknowledge when its peers close its gap, or when its disk has space again.
  if (IsBehind(m) || IsRoomShort(m)) return true;
  if (!shipper_.IsSending(m) || shipper_.IsAwaiting(m)) return false;
  // One member of each node is enough, and one whose last heartbeat may have been lost.
  Instant& checked_at = nodes_[NodeAt(m)].checked_at;
  // A member that reports free space is always asked, so that its figure stays current.
  if (!At(m).room.has_value() && now - checked_at < options_.idle_check_interval) {
    return stalls_.Owes(m, StallWatch::kRedo) && stalls_.Age(m) >= options_.idle_check_interval / 2;
  }
  checked_at = now;
  return true;
}

// An SCL stands still while pages are copied, and while the node repairs other segments. Only the
// answer to a claim shows that progress.
bool Members::TakeRepairCheck(MemberAddress m) {
  const absl::Duration unchecked = stalls_.running_time() - At(m).repair_checked_at;
  if (std::min(TimeWithoutRepair(m), unchecked) < kRepairCheckIntervals * options_.retry_interval) {
    return false;
  }
  At(m).repair_checked_at = stalls_.running_time();
  return true;
}

// A new stream also cures a batch that arrived so damaged that nobody could tell whose it was.
// Claims do not use the stream, so a member that owes only the answer to one keeps it.
bool Members::TakeReconnection(MemberAddress m) {
  if (!IsDown(m) && !IsTrusted(m)) ProbeAnswered(m);  // Its answers would be ignored.
  return stalls_.IsSilent(m) && IsUp(m) && stalls_.TakeReconnection(NodeAt(m));
}

void Members::UpdateHold(PgId pg, const volume::Membership& membership, Instant now) {
  std::vector<HeldByAll::Member> holders;
  holders.reserve(quorum::kMaxSlots);
  for (const quorum::Slot slot : membership.ActiveSlots()) {
    holders.push_back({.slot = slot, .is_here = !IsAway({pg, slot}), .scl = SclOf({pg, slot})});
  }
  const Lsn floor = std::min(hold_floor_, acks(pg).pgcl());
  for (const quorum::Slot slot : groups_[pg.value()].held.Update(holders, now, floor)) {
    // The writer itself has what a slow member lacks.
    if (!TakesCommits({pg, slot})) ended_holds_.insert(NodeAt({pg, slot}));
  }
}

std::set<std::string> Members::LimitHolds(Lsn floor) {
  hold_floor_ = floor;
  return std::exchange(ended_holds_, {});
}

}  // namespace sextant::compute
