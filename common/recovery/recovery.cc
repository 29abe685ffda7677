// See recovery.h. This file claims the volume: discovery, the fence, the truncation. Securing the
// log's tail is in recovery_tail.cc, which requests are sent when in recovery_duties.cc, and what
// is special about a region that does not write in recovery_regions.cc.
#include "common/recovery/recovery.h"

#include <algorithm>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "common/recovery/provisional.h"
#include "common/volume/truncations.h"

namespace sextant::compute {
namespace {

constexpr char kRivalPayload[] = "sextant/lost-to-rival";
// The copies of a last resort may have missed the latest claims, so it leaves these epochs out.
constexpr int kEpochsOfLastResort = 100;

}  // namespace

bool LostToRival(const absl::Status& error) { return error.GetPayload(kRivalPayload).has_value(); }

Recovery::Recovery(VolumeId volume, WriterId writer, std::vector<std::string> nodes,
                   Options options)
    : volume_(volume),
      writer_(writer),
      claimant_(writer),
      nodes_(std::move(nodes)),
      options_(std::move(options)),
      book_(options_.retry_interval),
      discovery_(volume, nodes_) {
  SEXTANT_CHECK(options_.lal > 0 && options_.max_attempts > 0);
}

const std::string& Recovery::NodeOf(MemberAddress member) const {
  SEXTANT_CHECK(IsMember(member));
  return found_.memberships[member.pg.value()].members[member.slot].node;
}

const RecoveredVolume& Recovery::result() const {
  SEXTANT_CHECK(phase_ == Phase::kOpen);
  return *result_;
}

const absl::Status& Recovery::error() const { return error_; }

bool Recovery::IsMember(MemberAddress member) const {
  return member.pg.value() < pg_count() &&
         found_.memberships[member.pg.value()].IsActive(member.slot);
}

std::optional<quorum::Slot> Recovery::SlotOf(const std::string& node, PgId pg) const {
  if (pg.value() >= pg_count()) return std::nullopt;
  return found_.memberships[pg.value()].SlotOf(node);
}

void Recovery::Start(Instant now) { Pursue(now); }

void Recovery::Tick(Instant now) {
  is_ticking_ = true;
  if (phase_ == Phase::kTruncate || HasManyGroups()) Advance(now);
  Pursue(now);
  is_ticking_ = false;
}

// --- discover

void Recovery::NodeAnswered(const std::string& node,
                            const absl::StatusOr<protocol::NodeStatus>& reply, Instant now) {
  if (reply.ok()) HearOfTerms(*reply);
  if (reply.ok()) NoteHighestVdl(node, *reply);
  if (IsRepair() && phase_ <= Phase::kFence) NoteNode(node, reply);
  if (IsRepair() && phase_ == Phase::kFence) Advance(now);
  if (phase_ != Phase::kDiscover) return Pursue(now);
  if (reply.ok()) discovery_.Answered(node, *reply);
  const bool is_enough = IsLastResort() ? discovery_.HasEveryGroup() : discovery_.IsComplete();
  if (is_enough && AwaitedNodes().empty()) {
    found_ = discovery_.Result();
    before_undoing_.clear();
    ChooseClaim();
  }
  Pursue(now);
}

void Recovery::ChooseClaim() {
  if (options_.adoption) {
    absl::StatusOr<Claimed> claimed = Adopt(*options_.adoption, found_, epoch_);
    if (!claimed.ok()) return Fail(claimed.status());
    epoch_ = claimed->epoch;
    writer_ = claimed->writer;
    if (const absl::Status term = ChooseTerm(); !term.ok()) return Fail(term);
    known_before_fence_ = found_.known_vdl;
    found_.truncations = std::move(claimed->truncations);
    return BeginFence();
  }
  for (int left = IsLastResort() ? kEpochsOfLastResort : 1; left > 0; --left) {
    const absl::StatusOr<VolumeEpoch> next =
        NextEpoch(found_, std::max(epoch_, options_.above), options_.takes_region, options_.region);
    if (!next.ok()) return Fail(next.status());
    epoch_ = *next;
  }
  BeginFence();
}

void Recovery::Restart(const std::string& why, Instant now) {
  const bool yields_early = HasManyGroups() && !IsRepair();
  if (attempts_ >= (yields_early ? options_.max_attempts_if_large : options_.max_attempts)) {
    absl::Status error = absl::FailedPreconditionError(
        Text("another compute node keeps claiming volume ", FormatVolumeId(volume_), " after ",
             attempts_, " attempts (", why, "); let it be the writer, or stop it and try again"));
    error.SetPayload(kRivalPayload, absl::Cord());
    return Fail(std::move(error));
  }
  // Rivals draw different pauses, growing, so that one of them gets through.
  const WriterId own = terms_.term() > MirrorTerm() ? claimant_ : writer_;
  const auto share = static_cast<double>(own.value() % 16) / 16;
  // A pause must outlast the rival's recovery, which takes longer with many groups.
  constexpr size_t kGroupsPerInterval = 320;
  const size_t intervals = 1 + pg_count() / kGroupsPerInterval;
  quiet_until_ = now + options_.retry_interval * intervals * (share * attempts_);
  ++attempts_;
  AskAnew();
}

void Recovery::Rediscover(const volume::ToldDescriptor& told) {
  known_ = told;
  AskAnew();
}

void Recovery::AskAnew() {
  phase_ = Phase::kDiscover;
  is_tail_loss_doubted_ = false;
  discovery_ = Discovery(volume_, nodes_, known_);
  ForgetRepair();
  book_.Clear();
  duties_.clear();
}

void Recovery::Fail(absl::Status error) {
  error_ = std::move(error);
  phase_ = Phase::kFailed;
  duties_.clear();
}

// --- fence

void Recovery::BeginRound() {
  ++round_;
  unanswered_.assign(pg_count(), {});
}

void Recovery::BeginFence() {
  if (is_swapped_) return AskAnew();  // the new members do not have the data yet
  phase_ = Phase::kFence;
  BeginRound();
  goals_.clear();
  is_doubtful_ = false;
  fenced_ = RecoveryQuorum(found_.memberships);
  fenced_statuses_.clear();
  copied_.Clear();
  refusals_.clear();
  lacks_.clear();
  book_.Clear();
  duties_.clear();
}

bool Recovery::IsOurs(MemberAddress member, const protocol::SegmentStatus& status, Instant now) {
  if (status.segment != SegmentId{volume_, member.pg} || status.slot != member.slot ||
      status.epoch < epoch_) {
    return false;
  }
  if (status.epoch == epoch_ && status.writer == writer_) return ConfirmsTerm(member, status, now);
  Restart(Text("epoch ", status.epoch, " is claimed on ", NodeOf(member)), now);
  return false;
}

void Recovery::EpochRaised(MemberAddress member,
                           const absl::StatusOr<protocol::SegmentStatus>& reply, Instant now,
                           std::optional<uint64_t> round) {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kOpen || !IsMember(member)) return;
  if (round.value_or(round_) == round_) unanswered_[member.pg.value()].Erase(member.slot);
  // A mirror fences no other mirror, so an answer to an earlier question may be long past.
  if (options_.adoption && round.value_or(round_) != round_) return;
  // A repair must know which membership was answered, and may have given the slot to another node.
  if (IsRepair() && round.value_or(round_) != round_) return;
  if (absl::IsFailedPrecondition(reply.status())) {
    Restart(Text("epoch ", epoch_, " refused by ", NodeOf(member)), now);
  } else if (!reply.ok() || reply->slot != member.slot) {  // its node may have a new segment
    if (absl::IsInvalidArgument(reply.status()) || absl::IsAborted(reply.status())) {
      refusals_[member] = std::string(reply.status().message());
    }
    if (absl::IsNotFound(reply.status())) SegmentLacks(member);
    MemberFailed(member, now);
    if (!absl::IsResourceExhausted(reply.status()) && MayHaveMoved(member.pg)) AskAnew();
  } else if (IsOurs(member, *reply, now)) {
    failures_.erase(member);
    refusals_.erase(member);
    if (NoteCopies(member, *reply)) CountAnswer(member, *reply, now);
  }
  TrustCopies(member.pg, now);
  Advance(now);
  Pursue(now);
}

void Recovery::CountAnswer(MemberAddress member, const protocol::SegmentStatus& status,
                           Instant now) {
  const size_t pg = member.pg.value();
  NoteLease(member, status, now);
  const volume::ToldDescriptor told(status.descriptor, status.membership);
  if (phase_ == Phase::kFence && member.pg == PgId(0) && discovery_.IsOverruledBy(told)) {
    // A writer opened or grew the volume between the questions and the fence, and may have used
    // it. After the fence none can any more: a geometry that is met then was never used.
    Rediscover(told);
  } else if (phase_ == Phase::kTruncate) {
    if (IsTruncated(member.pg, status)) truncated_.Insert(member);
  } else if (status.membership.epoch > found_.memberships[pg].epoch &&
             !IsProvisional(status.membership) &&
             volume::ValidateMembership(status.membership).ok()) {
    // A change was under way, or over, that no answer had told of: those are the members.
    found_.memberships[pg] = status.membership;
    before_undoing_.erase(member.pg);
    BeginFence();
  } else if (status.truncations == found_.truncations) {
    Fenced(member, status);
  } else if (LastTruncationEpoch(status.truncations) > LastTruncationEpoch(found_.truncations)) {
    // A recovery got further than was known: every member that counts must know what it annulled.
    found_.truncations = status.truncations;
    BeginFence();
  }
}

// Of the writer before, which may answer reads by it. The first writer of a volume has none.
void Recovery::NoteLease(MemberAddress member, const protocol::SegmentStatus& status, Instant now) {
  if (member.pg != PgId(0) || epoch_ == VolumeEpoch().Next()) return;
  leases_end_ = std::max(leases_end_, now + status.lease_left);
}

void Recovery::Fenced(MemberAddress member, const protocol::SegmentStatus& status) {
  // Its peers may have healed it since its first answer.
  const bool may_help = LacksWitnesses(member.pg);
  if (fenced_.Contains(member) && phase_ != Phase::kWriteBack && !may_help) return;
  fenced_.Insert(member);
  fenced_statuses_[member] = status;
  if (phase_ == Phase::kReadTail) {
    // Its log may start above what the others know to be durable: read from there on.
    if (TailStartOf(status) > known_vdl_) return BeginReadTail();
    AddToTail(member, status);
  } else if (phase_ == Phase::kWriteBack) {
    write_backs_[member.pg.value()].AddMember(member.slot, status.scl, status.log_start);
  }
}

// A candidate whose segment was never made, or is lost, will not answer before a writer is open.
// The group does without it if that gives it a quorum: the six that it had before hold all that was
// acknowledged, and their write quorum meets that of a membership that finished the change. It was
// asked twice, so the others had time to answer. A mirror needs a term of its own for that.
void Recovery::SegmentLacks(MemberAddress member) {
  if ((options_.adoption && !terms_.is_exclusive()) || IsRepair()) return;
  if (++lacks_[member] < 2 || phase_ != Phase::kFence || fenced_.IsWriteQuorum(member.pg)) return;
  volume::Membership& found = found_.memberships[member.pg.value()];
  volume::Membership undone = found;
  for (const volume::MemberChange& change : found.changes) {
    if (lacks_.contains({member.pg, change.to})) undone = *volume::UndoChange(undone, change.from);
  }
  if (!undone.Sets().IsWriteQuorum(fenced_.Of(member.pg))) return;
  undone.epoch = found.epoch;  // it gets one of its own when it is taken over
  before_undoing_.try_emplace(member.pg, std::exchange(found, std::move(undone)));
  BeginFence();
}

bool Recovery::IsEveryMemberFenced(PgId pg) const {
  return fenced_.Of(pg) == found_.memberships[pg.value()].Sets().AllSlots();
}

void Recovery::Advance(Instant now) {
  if (WaitsForTick()) return;
  if (terms_.MustTakeOver(found_.memberships)) return AdvanceTakeOver();
  if (phase_ == Phase::kFence && fenced_.IsWriteQuorum()) {
    if (const auto mark = volume::ReplacementOf(writer_)) return Fail(ReplacedError(*mark));
    const bool goes_on = options_.adoption && options_.adoption->begins_there;
    goes_on ? GoOnAtClaim() : BeginReadTail();
  }
  if (phase_ == Phase::kFence && IsRepair()) AdvanceRepair(now);
  if (phase_ == Phase::kReadTail) AdvanceReadTail();
  if (phase_ == Phase::kWriteBack) AdvanceWriteBack();
  if (phase_ == Phase::kTruncate && truncated_.IsWriteQuorum() && now >= leases_end_) Open();
}

// --- truncate and open

void Recovery::BeginTruncate() {
  phase_ = Phase::kTruncate;
  BeginRound();
  final_descriptor_ = found_.descriptor;
  final_descriptor_.confirmed_by = pg_count() > 1 ? epoch_ : VolumeEpoch();
  final_truncations_ = found_.truncations;
  if (!options_.adoption) {
    final_truncations_.push_back(
        volume::NextTruncation(found_.truncations, epoch_, analysis_.vdl, options_.lal));
  }
  final_memberships_.clear();
  for (const volume::Membership& membership : found_.memberships) {
    final_memberships_.push_back(volume::TakenOver(membership, epoch_, terms_.term()));
  }
  truncated_ = RecoveryQuorum(final_memberships_);
  book_.Clear();
}

// The descriptor came with the membership, unless another mirror has made an equal one.
bool Recovery::IsTruncated(PgId pg, const protocol::SegmentStatus& status) const {
  return status.truncations == final_truncations_ &&
         status.membership == final_memberships_[pg.value()] &&
         (pg != PgId(0) || status.descriptor.geometry.epoch >= final_descriptor_.geometry.epoch);
}

std::optional<PgId> Recovery::UntruncatedAfterGroup0() const {
  for (PgId pg(1); pg.value() < pg_count(); pg = pg.Next()) {
    if (!truncated_.IsWriteQuorum(pg)) return pg;
  }
  return std::nullopt;
}

void Recovery::Open() {
  phase_ = Phase::kOpen;
  Lsn pgmrpl;
  for (const auto& [member, status] : fenced_statuses_) pgmrpl = std::max(pgmrpl, status.pgmrpl);
  result_ = RecoveredVolume{.descriptor = final_descriptor_,
                            .memberships = final_memberships_,
                            .epoch = epoch_,
                            .writer = writer_,
                            .truncations = final_truncations_,
                            .vdl = analysis_.vdl,
                            .pgmrpl = std::min(pgmrpl, analysis_.vdl),
                            .next_lsn = final_truncations_.back().upper.Next(),
                            .lal = std::min(options_.lal, volume::kMaxLal),
                            .pg_tails = analysis_.at_vdl,
                            .copies = copied_.known(),
                            .ahead = FindMembersAhead()};
  if (options_.adoption) {
    // The next record says where it goes on. A later writer here cuts off as far as the list tells.
    result_->next_lsn = analysis_.vdl.Next();
    result_->lal = volume::ReachOf(final_truncations_, analysis_.vdl).lal;
    result_->is_doubtful = is_doubtful_;
    result_->term = terms_.term();
    result_->is_term_exclusive = terms_.is_exclusive();
    result_->copy_goals = GoalsToKeep();
  }
  duties_.clear();
}

}  // namespace sextant::compute
