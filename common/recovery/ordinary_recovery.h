// OrdinaryRecovery: the steps by which a writer opens its own region's volume (recovery.h). Core.
//
// It recognises the unfinished page copy that a mirror may have left. Otherwise a variant is a
// subclass with state of its own, and its header lists the steps that it replaces.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/recovery/recovery.h"
#include "common/recovery/recovery_attempt.h"

namespace sextant::compute {

class OrdinaryRecovery {
 public:
  using Options = Recovery::Options;
  using Phase = Recovery::Phase;

  OrdinaryRecovery(VolumeId volume, WriterId writer, std::vector<std::string> nodes,
                   Options options);
  OrdinaryRecovery(const OrdinaryRecovery&) = delete;
  virtual ~OrdinaryRecovery() = default;

  // Recovery passes its calls on to these.
  void SetNodes(std::vector<std::string> nodes) { nodes_ = std::move(nodes); }
  virtual void NodeAnswered(const std::string& node,
                            const absl::StatusOr<protocol::NodeStatus>& reply, Instant now);
  void EpochRaised(MemberAddress member, const absl::StatusOr<protocol::SegmentStatus>& reply,
                   Instant now, std::optional<uint64_t> round);
  virtual void LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
                       Instant now);
  void BatchAcked(MemberAddress member, const protocol::AppendAck& ack, Instant now);
  virtual void SegmentCreated(const Recovery::CreateSegment&, const absl::Status&, Instant) {}
  void Tick(Instant now);
  // Issues what the phase wants and is not under way.
  virtual void Pursue(Instant now);
  std::vector<Recovery::Duty> TakeDuties() { return std::exchange(attempt_.duties, {}); }
  Phase phase() const { return phase_; }
  VolumeEpoch epoch() const { return epoch_; }
  const std::string& NodeOf(MemberAddress member) const;
  std::optional<quorum::Slot> SlotOf(const std::string& node, PgId pg) const;
  std::string Describe() const;
  const RecoveredVolume& result() const;
  const absl::Status& error() const { return error_; }

 protected:
  FenceRound& fence() { return attempt_.fence.value(); }
  const FenceRound& fence() const { return attempt_.fence.value(); }
  RecoveryAnswers& answers() { return fence().answers; }
  const RecoveryAnswers& answers() const { return fence().answers; }
  size_t pg_count() const { return found_.memberships.size(); }
  bool IsMember(MemberAddress member) const;
  bool WaitsForTick() const { return HasManyGroups() && !is_ticking_; }
  // Goes on to the next phase when this one is complete, or fails.
  void Advance(Instant now);

  // The steps, in their order (ordinary_recovery.cc).
  virtual bool IsDiscovered() const { return attempt_.discovery.IsComplete(); }
  virtual absl::Status ChooseClaim();
  virtual void BeginFence();
  void BeginRound();
  virtual bool CountsEarlierRounds() const { return true; }
  // Whether the reply is a member's answer to this very claim; a rival's claim restarts recovery.
  virtual bool IsOurs(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void AwaitLease(Instant end) { leases_end_ = std::max(leases_end_, end); }
  virtual void AdvanceFence(Instant now);
  // No record at or below it needs to be read, as far as this member knows.
  virtual Lsn TailStartOf(const protocol::SegmentStatus& status) const;
  void BeginReadTail();
  virtual void ReadTailFrom(Lsn known_vdl);
  virtual Testimony Testify(const protocol::SegmentStatus& status) const {
    return TestimonyOf(status);
  }
  virtual bool IsTailRead(PgId pg) const { return fence().tails[pg.value()].IsDone(); }
  virtual bool AwaitsWitnesses(PgId pg) const { return !IsEveryMemberFenced(pg); }
  virtual void KeepTail();
  virtual void BeginWriteBack();
  virtual WriteBack NewWriteBack(Lsn target, log::BatchHeader header) const;
  virtual void BeginTruncate();
  virtual RecoveredVolume PlanResult() const;
  void Store(RecoveredVolume result);
  virtual void AdvanceTruncate(Instant now);

  // Going back or giving up (recovery_losses.cc).
  void Restart(const std::string& why, Instant now);
  // The id that tells this recovery from its rivals.
  virtual WriterId Claimant() const { return writer_; }
  virtual void AskAnew();
  void Fail(absl::Status error);
  // The segments hold no state that is known to be whole (page_copy.h).
  virtual void MeetUnfinishedCopy();
  virtual bool MayUndoChanges() const { return true; }
  void MemberFailed(MemberAddress member, Instant now);
  // Whether a new attempt could give a write quorum to a group that has only `alive` left.
  virtual bool HasOtherMembers(PgId pg, quorum::SlotSet alive) const;
  virtual std::string DescribeDoubts(PgId pg) const;
  std::string NameDoubtful(PgId pg) const;
  virtual std::string Advise(PgId stalled, const NodeNames& absent) const;

  // Copied directories (recovery_copies.cc).
  virtual bool MayTrustCopies(PgId pg, const GroupAnswers& group) const;

  // Requests (recovery_duties.cc). A claim carries what was found, or what the volume opens with.
  enum class Claim { kFound, kFinal };
  void PursueNodes(Instant now);
  virtual void IssueRaise(MemberAddress member, Claim claim, bool has_answered, Instant now);
  virtual volume::Membership MembershipFor(MemberAddress member) const;
  virtual protocol::RaiseEpochRequest RequestFor(MemberAddress member, Claim claim) const;
  virtual std::string DescribePhase() const;

  const VolumeId volume_;
  const Options options_;
  std::vector<std::string> nodes_;
  RecoveryAttempt attempt_;
  // The latest claim stays until the next discovery ends, because the next epoch must be higher,
  // and late answers name its members.
  Discovery::Found found_;
  VolumeEpoch epoch_;
  WriterId writer_;

 private:
  // Only this function changes the phase (phase_moves.h).
  void Enter(Phase next);
  // Advance and Pursue look at every group. After each answer of a large volume that would take
  // quadratic time, and the answers would fall behind the retries.
  bool HasManyGroups() const { return pg_count() > options_.max_eager_groups; }
  void CountAnswer(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void NoteLease(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void Fenced(MemberAddress member, const protocol::SegmentStatus& status);
  bool IsEveryMemberFenced(PgId pg) const;
  void AddToTail(MemberAddress member, const protocol::SegmentStatus& status);
  bool LacksWitnesses(PgId pg) const {
    return phase_ == Phase::kReadTail && !fence().tails[pg.value()].HasWitnesses();
  }
  void AdvanceReadTail();
  void FindDurableLsn();
  void AddToWriteBack(MemberAddress member, const protocol::SegmentStatus& status);
  bool IsWordOf(MemberAddress member, IncarnationId incarnation) const;
  void AdvanceWriteBack();
  bool IsTruncated(PgId pg, const protocol::SegmentStatus& status) const;
  void Open();

  void SegmentLacks(MemberAddress member);
  // The members whose last `failures` requests did not all fail.
  quorum::SlotSet NotFailing(PgId pg, int failures) const;
  bool MayHaveMoved(PgId pg) const;
  std::string DescribeLosses() const;

  bool NoteCopies(MemberAddress member, const protocol::SegmentStatus& status);
  void TrustCopies(PgId pg, Instant now);
  void NoteHighestVdl(const std::string& node, const protocol::NodeStatus& answer);
  MembersAhead FindMembersAhead() const;
  std::string DescribeObjections() const;

  void PursueFence(const RecoveryQuorum& done, Instant now);
  void PursueTruncation(Instant now);
  // The first group but group 0 that lacks a write quorum of truncated members.
  std::optional<PgId> UntruncatedAfterGroup0() const;
  // Whether the group has what the phase needs of it.
  bool IsSettled(PgId pg) const;
  bool IsRaiseDue(MemberAddress member, bool has_answered, Instant now);
  RecoveryQuorum WithoutLeftToPeers(const RecoveryQuorum& fenced) const;
  void PursueReads(Instant now);
  void PursueWriteBack(Instant now);
  void TellLeftToPeers(PgId pg, Instant now);
  void IssueRead(MemberAddress member, Lsn after, Lsn through, Instant now);

  Phase phase_ = Phase::kDiscover;
  absl::Status error_;
  bool is_ticking_ = false;
  int attempts_ = 1;
  uint64_t round_ = 0;   // counts the fences and truncations that were begun
  Instant quiet_until_;  // no asking before
  Instant progressed_at_;
  // What members have told stays true in later attempts.
  std::optional<volume::ToldDescriptor> known_;  // the last that overruled a discovery
  protocol::KnownCopies known_copies_;
  std::map<std::string, protocol::SegmentStatus> highest_told_;  // by node
  Instant leases_end_;  // before it this writer answers nobody
};

}  // namespace sextant::compute
