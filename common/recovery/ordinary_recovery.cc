// See ordinary_recovery.h. This file has the phases in their order.
#include "common/recovery/ordinary_recovery.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/page_copy.h"
#include "common/recovery/phase_moves.h"
#include "common/recovery/provisional.h"
#include "common/volume/truncations.h"

namespace sextant::compute {

OrdinaryRecovery::OrdinaryRecovery(VolumeId volume, WriterId writer, std::vector<std::string> nodes,
                                   Options options)
    : volume_(volume),
      options_(std::move(options)),
      nodes_(std::move(nodes)),
      attempt_{.discovery = Discovery(volume, nodes_), .book = DutyBook(options_.retry_interval)},
      writer_(writer) {
  SEXTANT_CHECK(options_.lal > 0 && options_.max_attempts > 0);
}

const std::string& OrdinaryRecovery::NodeOf(MemberAddress member) const {
  SEXTANT_CHECK(IsMember(member));
  return found_.memberships[member.pg.value()].members[member.slot].node;
}

const RecoveredVolume& OrdinaryRecovery::result() const {
  SEXTANT_CHECK(phase_ == Phase::kOpen);
  return fence().result;
}

bool OrdinaryRecovery::IsMember(MemberAddress member) const {
  return member.pg.value() < pg_count() &&
         found_.memberships[member.pg.value()].IsActive(member.slot);
}

std::optional<quorum::Slot> OrdinaryRecovery::SlotOf(const std::string& node, PgId pg) const {
  if (pg.value() >= pg_count()) return std::nullopt;
  return found_.memberships[pg.value()].SlotOf(node);
}

void OrdinaryRecovery::Enter(Phase next) {
  SEXTANT_CHECK(IsAllowedMove(phase_, next))
      << "from phase " << static_cast<int>(phase_) << " to " << static_cast<int>(next);
  phase_ = next;
}

void OrdinaryRecovery::Tick(Instant now) {
  is_ticking_ = true;
  if (phase_ == Phase::kTruncate || HasManyGroups()) Advance(now);
  Pursue(now);
  is_ticking_ = false;
}

void OrdinaryRecovery::Advance(Instant now) {
  if (WaitsForTick()) return;
  if (phase_ == Phase::kFence) AdvanceFence(now);
  if (phase_ == Phase::kReadTail) AdvanceReadTail();
  if (phase_ == Phase::kWriteBack) AdvanceWriteBack();
  if (phase_ == Phase::kTruncate) AdvanceTruncate(now);
}

// --- discover

void OrdinaryRecovery::NodeAnswered(const std::string& node,
                                    const absl::StatusOr<protocol::NodeStatus>& reply,
                                    Instant now) {
  if (reply.ok()) NoteHighestVdl(node, *reply);
  if (phase_ != Phase::kDiscover) return Pursue(now);
  // Distant candidates can split the members at every epoch, so after two ties the lower id yields.
  const auto wins_tie = [this](const protocol::SegmentStatus& shown) {
    return shown.segment == SegmentId{volume_, PgId(0)} && shown.epoch == epoch_ &&
           shown.writer > writer_;
  };
  if (options_.candidacy && attempts_ > 2 && reply.ok() &&
      std::ranges::any_of(reply->segments, wins_tie))
    return Fail(RivalError(Text("another compute node has claimed epoch ", epoch_, " too")));
  if (reply.ok()) attempt_.discovery.Answered(node, *reply);
  if (IsDiscovered()) {
    found_ = attempt_.discovery.Result();
    progressed_at_ = now;
    const absl::Status chosen = ChooseClaim();
    chosen.ok() ? BeginFence() : Fail(chosen);
  }
  Pursue(now);
}

absl::Status OrdinaryRecovery::ChooseClaim() {
  const VolumeEpoch known = std::max(epoch_, options_.candidacy.value_or(Candidacy()).seen);
  ASSIGN_OR_RETURN(epoch_, NextEpoch(found_, std::max(known, options_.above), options_.takes_region,
                                     options_.region));
  if (!options_.candidacy) return absl::OkStatus();
  // A starting node has seen no epoch, whereas a reader of a new volume has seen epoch 0.
  const bool is_starting =
      known == VolumeEpoch() && options_.candidacy->unopposed_for != absl::InfiniteDuration();
  if (!is_starting && found_.guard_epoch > known) {
    return RivalError(Text("another compute node has claimed epoch ", found_.guard_epoch));
  }
  return absl::OkStatus();
}

// --- fence

void OrdinaryRecovery::BeginFence() {
  Enter(Phase::kFence);
  attempt_.fence = FenceRound{.fenced = RecoveryQuorum(found_.memberships),
                              .copied = CopiedMembers(&known_copies_)};
  BeginRound();
  attempt_.book.Clear();
  attempt_.duties.clear();
}

void OrdinaryRecovery::BeginRound() {
  ++round_;
  fence().unanswered.assign(pg_count(), {});
}

void OrdinaryRecovery::EpochRaised(MemberAddress member,
                                   const absl::StatusOr<protocol::SegmentStatus>& reply,
                                   Instant now, std::optional<uint64_t> round) {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kOpen || !IsMember(member)) return;
  const bool is_of_round = round.value_or(round_) == round_;
  if (!is_of_round && !CountsEarlierRounds()) return;
  if (is_of_round) fence().unanswered[member.pg.value()].Erase(member.slot);
  if (absl::IsFailedPrecondition(reply.status())) {
    Restart(Text("epoch ", epoch_, " refused by ", NodeOf(member)), now);
  } else if (!reply.ok() || reply->slot != member.slot) {  // its node may have a new segment
    if (absl::IsInvalidArgument(reply.status()) || absl::IsAborted(reply.status())) {
      fence().refusals[member] = std::string(reply.status().message());
    }
    if (absl::IsNotFound(reply.status())) SegmentLacks(member);
    MemberFailed(member, now);
    if (!absl::IsResourceExhausted(reply.status()) && MayHaveMoved(member.pg)) AskAnew();
  } else if (IsOurs(member, *reply, now)) {
    attempt_.failures.erase(member);
    fence().refusals.erase(member);
    if (NoteCopies(member, *reply)) CountAnswer(member, *reply, now);
  }
  TrustCopies(member.pg, now);
  Advance(now);
  Pursue(now);
}

bool OrdinaryRecovery::IsOurs(MemberAddress member, const protocol::SegmentStatus& status,
                              Instant now) {
  if (status.segment != SegmentId{volume_, member.pg} || status.slot != member.slot ||
      status.epoch < epoch_) {
    return false;
  }
  if (status.epoch == epoch_ && status.writer == writer_) return true;
  Restart(Text("epoch ", status.epoch, " is claimed on ", NodeOf(member)), now);
  return false;
}

void OrdinaryRecovery::CountAnswer(MemberAddress member, const protocol::SegmentStatus& status,
                                   Instant now) {
  const size_t pg = member.pg.value();
  NoteLease(member, status, now);
  const volume::ToldDescriptor told(status.descriptor, status.membership);
  if (phase_ == Phase::kFence && member.pg == PgId(0) && attempt_.discovery.IsOverruledBy(told)) {
    // A writer opened or grew the volume between the questions and the fence, and may have used
    // it. After the fence none can any more: a geometry that is met then was never used.
    known_ = told;
    AskAnew();
  } else if (phase_ == Phase::kTruncate) {
    if (!IsTruncated(member.pg, status)) return;
    if (!fence().truncated.Contains(member)) progressed_at_ = now;
    fence().truncated.Insert(member);
    answers().stored[member] = {LastTruncationEpoch(status.truncations), status.membership.epoch};
  } else if (status.membership.epoch > found_.memberships[pg].epoch &&
             !IsProvisional(status.membership) &&
             volume::ValidateMembership(status.membership).ok()) {
    // A change was under way, or over, that no answer had told of: those are the members.
    found_.memberships[pg] = status.membership;
    attempt_.before_undoing.erase(member.pg);
    BeginFence();
  } else if (status.truncations == found_.truncations) {
    if (!fence().fenced.Contains(member)) progressed_at_ = now;
    Fenced(member, status);
  } else if (LastTruncationEpoch(status.truncations) > LastTruncationEpoch(found_.truncations)) {
    // A recovery got further than was known: every member that counts must know what it annulled.
    found_.truncations = status.truncations;
    BeginFence();
  }
}

// Of the writer before, which may answer reads by it. The first writer of a volume has none.
void OrdinaryRecovery::NoteLease(MemberAddress member, const protocol::SegmentStatus& status,
                                 Instant now) {
  if (member.pg != PgId(0) || epoch_ == VolumeEpoch().Next()) return;
  AwaitLease(now + status.lease_left);
}

void OrdinaryRecovery::Fenced(MemberAddress member, const protocol::SegmentStatus& status) {
  // Its peers may have healed it since its first answer.
  const bool may_help = LacksWitnesses(member.pg);
  if (fence().fenced.Contains(member) && phase_ != Phase::kWriteBack && !may_help) return;
  fence().fenced.Insert(member);
  answers().fenced[member] = status;
  if (phase_ == Phase::kReadTail) {
    // Its log may start above what the others know to be durable: read from there on.
    if (TailStartOf(status) > fence().known_vdl) return BeginReadTail();
    AddToTail(member, status);
  } else if (phase_ == Phase::kWriteBack) {
    AddToWriteBack(member, status);
  }
}

bool OrdinaryRecovery::IsEveryMemberFenced(PgId pg) const {
  return fence().fenced.Of(pg) == found_.memberships[pg.value()].Sets().AllSlots();
}

void OrdinaryRecovery::AdvanceFence(Instant /*now*/) {
  if (fence().fenced.IsWriteQuorum()) BeginReadTail();
}

// --- read the tail

Lsn OrdinaryRecovery::TailStartOf(const protocol::SegmentStatus& status) const {
  return std::max(status.known_vdl, status.copy_goal.vdl);
}

void OrdinaryRecovery::BeginReadTail() {
  Lsn known_vdl;
  for (const auto& [member, status] : answers().fenced) {
    known_vdl = std::max(known_vdl, TailStartOf(status));
  }
  ReadTailFrom(known_vdl);
}

void OrdinaryRecovery::ReadTailFrom(Lsn known_vdl) {
  Enter(Phase::kReadTail);
  fence().known_vdl = known_vdl;
  fence().tails.clear();
  for (const volume::Membership& membership : found_.memberships) {
    fence().tails.emplace_back(fence().known_vdl, membership);
  }
  for (const auto& [member, status] : answers().fenced) AddToTail(member, status);
  attempt_.book.Clear();
}

void OrdinaryRecovery::AddToTail(MemberAddress member, const protocol::SegmentStatus& status) {
  Testimony said = Testify(status);
  if (HasLaterPages(status, fence().known_vdl)) {
    said = {.scl = Lsn(), .may_have_had = protocol::kAnyLsn, .is_damaged = true};
  }
  fence().tails[member.pg.value()].AddMember(member.slot, said);
}

void OrdinaryRecovery::LogRead(MemberAddress member,
                               const absl::StatusOr<protocol::ReadLogReply>& reply, Instant now) {
  const bool is_reading = phase_ == Phase::kReadTail || phase_ == Phase::kWriteBack;
  if (!is_reading || !IsMember(member)) return;
  if (absl::IsFailedPrecondition(reply.status())) {
    Restart(Text("epoch ", epoch_, " refused by ", NodeOf(member)), now);
    return Pursue(now);
  }
  const DutyBook::Key key{DutyBook::Kind::kRead, member, {}};
  const size_t pg = member.pg.value();
  if (phase_ == Phase::kReadTail) {
    TailReader& tail = fence().tails[pg];
    const Lsn before = tail.cursor();
    if (reply.ok()) {
      tail.Read(member.slot, *reply);
    } else if (absl::IsDataLoss(reply.status())) {
      tail.Damaged(member.slot);
    } else {
      tail.Failed(member.slot);
    }
    if (tail.cursor() > before) {
      progressed_at_ = now;
      attempt_.book.Answered(key);
    }
  } else {
    WriteBack& write_back = fence().write_backs[pg];
    if (reply.ok() && write_back.Read(*reply)) {
      progressed_at_ = now;
      attempt_.book.Answered(key);
    } else if (absl::IsDataLoss(reply.status())) {
      write_back.SourceDamaged(member.slot);
    } else if (absl::IsOutOfRange(reply.status())) {
      write_back.SourceCollected(member.slot);
      attempt_.book.Answered(key);
    } else {
      write_back.SourceFailed(member.slot);
    }
  }
  Advance(now);
  Pursue(now);
}

void OrdinaryRecovery::AdvanceReadTail() {
  bool is_done = true;
  for (size_t i = 0; i < fence().tails.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (IsTailRead(pg)) continue;
    is_done = false;
    if (fence().tails[i].HasWitnesses()) continue;
    if (HasLaterPages(answers(), pg, fence().known_vdl) && !AwaitsWitnesses(pg)) {
      return MeetUnfinishedCopy();
    }
  }
  if (!is_done) return;
  FindDurableLsn();
  KeepTail();
}

void OrdinaryRecovery::FindDurableLsn() {
  RecoveryAnswers::Log read{.start = fence().known_vdl};
  for (TailReader& reader : std::exchange(fence().tails, {})) read.tails.push_back(reader.Take());
  for (const volume::Membership& members : found_.memberships) read.sets.push_back(members.Sets());
  for (const auto& [member, status] : answers().fenced) {
    read.scls[member] = status.scl;
    read.known_vdl = std::max(read.known_vdl, status.known_vdl);
  }
  fence().analysis = AnalyzeTail(read.start, read.tails);
  answers().log = std::move(read);
}

// --- write back

void OrdinaryRecovery::KeepTail() {
  if (TailsToCopy(answers(), fence().analysis.at_known_vdl)) return MeetUnfinishedCopy();
  BeginWriteBack();
}

void OrdinaryRecovery::BeginWriteBack() {
  Enter(Phase::kWriteBack);
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    const log::BatchHeader header{.volume = volume_,
                                  .pg = pg,
                                  .epoch = epoch_,
                                  .membership = found_.memberships[pg.value()].epoch,
                                  .vdl = fence().known_vdl,
                                  .pg_lsn_at_vdl = fence().analysis.at_known_vdl[pg.value()]};
    fence().write_backs.push_back(NewWriteBack(fence().analysis.at_vdl[pg.value()], header));
  }
  for (const auto& [member, status] : answers().fenced) AddToWriteBack(member, status);
  attempt_.book.Clear();
}

WriteBack OrdinaryRecovery::NewWriteBack(Lsn target, log::BatchHeader header) const {
  return {target, header, found_.memberships[header.pg.value()].Sets()};
}

void OrdinaryRecovery::AddToWriteBack(MemberAddress member, const protocol::SegmentStatus& status) {
  fence().write_backs[member.pg.value()].AddMember(member.slot, status.scl, status.log_start);
  answers().held[member] = std::max(answers().held[member], status.scl);
}

// Of the segment that answered the claim, not of one that was there before it.
bool OrdinaryRecovery::IsWordOf(MemberAddress member, IncarnationId incarnation) const {
  const auto fenced = answers().fenced.find(member);
  return fenced != answers().fenced.end() && fenced->second.incarnation == incarnation;
}

void OrdinaryRecovery::BatchAcked(MemberAddress member, const protocol::AppendAck& ack,
                                  Instant now) {
  if (phase_ != Phase::kWriteBack || !IsMember(member)) return;
  if (ack.epoch > epoch_) {
    Restart(Text("epoch ", ack.epoch, " is claimed on ", NodeOf(member)), now);
  } else if (ack.status.ok() && ack.epoch == epoch_ && IsWordOf(member, ack.incarnation)) {
    WriteBack& write_back = fence().write_backs[member.pg.value()];
    write_back.Acked(member.slot, ack.scl);
    if (ack.scl > answers().held[member]) progressed_at_ = now;
    answers().held[member] = std::max(answers().held[member], ack.scl);
    // Who is left to its peers is told again in a while, not at once.
    if (!write_back.under_way().contains(member.slot) && !write_back.IsLeftToPeers(member.slot)) {
      attempt_.book.Answered({DutyBook::Kind::kSend, member, {}});
    }
  }
  Advance(now);
  Pursue(now);
}

void OrdinaryRecovery::AdvanceWriteBack() {
  bool is_done = true;
  for (size_t i = 0; i < fence().write_backs.size(); ++i) {
    const PgId pg(static_cast<uint32_t>(i));
    if (fence().write_backs[i].IsDone()) continue;
    is_done = false;
    // Nothing of the tail was called durable yet. What nobody can show any more is left out if a
    // read quorum does without it, else it waits for the one that has it.
    if (fence().write_backs[i].IsForsaken()) return BeginFence();
    if (!fence().write_backs[i].IsStuck() || !IsEveryMemberFenced(pg)) continue;
    // Some answers may be long past, and their members healed by their peers since.
    if (!std::exchange(attempt_.has_rechecked_loss, true)) return BeginFence();
    return Fail(absl::DataLossError(
        Text("pg ", pg, ": records after LSN ", fence().write_backs[i].stuck_after(), " through ",
             fence().write_backs[i].target(),
             " are damaged in every copy found; restore a member that has them intact")));
  }
  if (is_done) BeginTruncate();
}

// --- truncate and open

void OrdinaryRecovery::BeginTruncate() {
  RecoveredVolume result = PlanResult();
  const absl::Status checked = CheckResult(result, answers(), Phase::kTruncate);
  checked.ok() ? Store(std::move(result)) : Fail(checked);
}

RecoveredVolume OrdinaryRecovery::PlanResult() const {
  const Lsn vdl = fence().analysis.vdl;
  const volume::Truncation cut =
      volume::NextTruncation(found_.truncations, epoch_, vdl, options_.lal);
  RecoveredVolume result{.descriptor = found_.descriptor,
                         .epoch = epoch_,
                         .writer = writer_,
                         .truncations = found_.truncations,
                         .vdl = vdl,
                         .next_lsn = cut.upper.Next(),
                         .lal = std::min(options_.lal, volume::kMaxLal),
                         .pg_tails = fence().analysis.at_vdl};
  result.descriptor.confirmed_by = pg_count() > 1 ? epoch_ : VolumeEpoch();
  result.truncations.push_back(cut);
  for (const auto& [pg, before] : attempt_.before_undoing) result.undone.push_back(pg);
  for (const volume::Membership& membership : found_.memberships) {
    result.memberships.push_back(volume::TakenOver(membership, epoch_));
  }
  for (const auto& [member, status] : answers().fenced) {
    result.pgmrpl = std::max(result.pgmrpl, std::min(status.pgmrpl, vdl));
  }
  return result;
}

void OrdinaryRecovery::Store(RecoveredVolume result) {
  Enter(Phase::kTruncate);
  BeginRound();
  fence().truncated = RecoveryQuorum(result.memberships);
  fence().result = std::move(result);
  attempt_.book.Clear();
}

// The descriptor came with the membership, unless another mirror has made an equal one.
bool OrdinaryRecovery::IsTruncated(PgId pg, const protocol::SegmentStatus& status) const {
  return status.truncations == fence().result.truncations &&
         status.membership == fence().result.memberships[pg.value()] &&
         (pg != PgId(0) ||
          status.descriptor.geometry.epoch >= fence().result.descriptor.geometry.epoch);
}

void OrdinaryRecovery::AdvanceTruncate(Instant now) {
  if (fence().truncated.IsWriteQuorum() && now >= leases_end_) Open();
}

void OrdinaryRecovery::Open() {
  const absl::Status checked = CheckResult(fence().result, answers(), Phase::kOpen);
  if (!checked.ok()) return Fail(checked);
  Enter(Phase::kOpen);
  fence().result.copies = known_copies_;
  fence().result.ahead = FindMembersAhead();
  answers().log.reset();  // It may be large, and this object lives as long as the writer.
  attempt_.duties.clear();
}

}  // namespace sextant::compute
