// Recovery is a state machine: from six nodes' answers to an open volume under a new epoch. Core.
//
// The normal start-up of a writer, and the promotion of a reader. No redo is replayed: recovery
// fences, finds how far the volume is durable, makes that safe, cuts off the rest, and opens
// (SIGMOD'17 section 4.3, SIGMOD'18 section 2.4; docs/design/protocol.md, "Recovery"). Restartable
// at every step: whatever a crashed recovery left is either invisible or repeated by the next,
// under a higher epoch.
//
//   - kDiscover: nodes say which segments they hold, their epochs, truncations; a read quorum a PG.
//   - kFence: new epoch = highest seen + 1, claimed on a write quorum of every PG. A change of
//     members that keeps a PG from it, because its candidate has no segment, is undone.
//   - kReadTail: SCLs and the records above the highest known VDL, from a read quorum of every PG,
//     all of it from fenced members that know every truncation.
//   - kWriteBack: PGCL -> VCL by the volume chain -> VDL; the tail goes to a write quorum.
//   - kTruncate: (VDL, U] annulled for older epochs on a write quorum of every PG, up to where any
//     writer may have got, whatever its LAL was (common/volume/truncations.h); and every PG's
//     membership taken over under this epoch, which overrules what a dead writer told a few. PG 0
//     comes last, and confirms with its descriptor that the others are taken over.
//   - kOpen: result() is set.
//   - kFailed: error() says why. FAILED_PRECONDITION: another claimant won; DATA_LOSS: only damaged
//     copies of a record that must be written back were found.
//
// Too few members or witnesses is no failure: recovery waits, and repeats unanswered duties when
// Tick says so. A refusal, or a truncation list newer than the one known, sends it back a phase or
// to the beginning under a higher epoch, a bounded number of times. Answers may come late, twice or
// out of phase.
//
// With Options::lost it is a repair (recovery_repair.cc): a group without a write quorum is fenced
// on a read quorum, and the write-back fills a new member in place of a lost one. With
// Options::accepts_loss_after it is the last resort, which needs one copy and no witnesses.
//
// The phases' parts have a file each: Discovery, RecoveryQuorum, TailReader, AnalyzeTail,
// WriteBack.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/batch.h"
#include "common/protocol/storage_messages.h"
#include "common/recovery/adoption.h"
#include "common/recovery/copied_members.h"
#include "common/recovery/discovery.h"
#include "common/recovery/duty_book.h"
#include "common/recovery/member_address.h"
#include "common/recovery/members_ahead.h"
#include "common/recovery/mirror_terms.h"
#include "common/recovery/recovery_quorum.h"
#include "common/recovery/repair_plan.h"
#include "common/recovery/tail_analysis.h"
#include "common/recovery/tail_reader.h"
#include "common/recovery/write_back.h"
#include "common/volume/descriptor.h"

namespace sextant::compute {

inline constexpr uint64_t kDefaultLal =
    10'000'000;  // LSN allocation limit, SIGMOD'17 section 4.2.1

// What the writer starts from.
struct RecoveredVolume {
  volume::Descriptor descriptor;
  std::vector<volume::Membership> memberships;  // by PG
  VolumeEpoch epoch;
  WriterId writer;
  std::vector<volume::Truncation> truncations;  // whole list, this recovery's last
  Lsn vdl;                                      // VCL too: nothing lies above it
  Lsn pgmrpl;                                   // the highest that a member was told; at most vdl
  Lsn next_lsn;                                 // first to allocate
  uint64_t lal = kDefaultLal;                   // the truncation reaches at least so far
  std::vector<Lsn> pg_tails;                    // by PG: its last LSN at or below vdl
  // Keeping another region's log: the segments hold no state that is known to be whole. The volume
  // is open as an empty one, only to grow before pages are copied; nothing may be read from it.
  bool is_doubtful = false;
  MirrorTerm term = {};            // of a mirror; 0: it shares its claim with other mirrors
  bool is_term_exclusive = false;  // it has fenced them, and may change members
  std::vector<volume::CopyGoal> copy_goals = {};  // by PG, for new members; empty without a term
  protocol::KnownCopies copies = {};
  MembersAhead ahead = {};
};

// Whether a recovery has failed because another compute node claimed the volume too.
bool LostToRival(const absl::Status& error);

class Recovery {
 public:
  struct Options {
    uint64_t lal = kDefaultLal;  // of the writer to be; earlier ones may have had another
    absl::Duration retry_interval = absl::Milliseconds(500);
    int max_attempts = 16;             // claims made before another claimant is left to win
    int max_attempts_if_large = 16;    // the same where each claim takes long
    std::optional<Adoption> adoption;  // to keep another region's log; empty: to write
    // The segments may have kept another region's log: from now on this region writes.
    bool takes_region = false;
    size_t max_eager_groups =
        volume::kMaxSmallVolumeGroups;  // a volume with more moves on at ticks only
    NodeNames lost;  // storage nodes that the operator has declared lost; not with `adoption`
    // The operator accepts that commits above this LSN may be lost; not with `adoption`.
    std::optional<Lsn> accepts_loss_after = std::nullopt;
    // At least the lease of reads that a storage node grants.
    absl::Duration lease_of_lost = absl::Seconds(1);
    std::optional<volume::RegionNumber> region = std::nullopt;  // empty: there are no others
    VolumeEpoch above = {};  // of a promotion: the highest epoch that was seen elsewhere
    // A group that is left without a read quorum is looked for again, because another writer may
    // have moved all of it.
    bool follows_moves = false;
  };
  enum class Phase { kDiscover, kFence, kReadTail, kWriteBack, kTruncate, kOpen, kFailed };

  // Duties, each to be carried out and answered with the input of the same name; a duty that cannot
  // be carried out is answered with its error (UNAVAILABLE where the member does not answer).
  struct AskNode {
    std::string node;
  };
  struct RaiseEpoch {
    MemberAddress member;
    protocol::RaiseEpochRequest request;
    uint64_t round = 0;  // to be given with the answer
  };
  struct ReadLog {
    MemberAddress member;
    protocol::ReadLogRequest request;
  };
  struct SendBatch {
    MemberAddress member;
    log::EncodedBatch batch;
  };
  struct CreateSegment {  // in a repair only; must be answered
    MemberAddress member;
    protocol::CreateSegmentRequest request;
    VolumeEpoch epoch;
  };
  using Duty = std::variant<AskNode, RaiseEpoch, ReadLog, SendBatch, CreateSegment>;

  // `nodes`: the names of every storage node that may hold a member. `volume`: which volume to
  // open.
  Recovery(VolumeId volume, WriterId writer, std::vector<std::string> nodes, Options options);

  void Start(Instant now);
  void SetNodes(std::vector<std::string> nodes) { nodes_ = std::move(nodes); }
  void NodeAnswered(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply,
                    Instant now);
  void EpochRaised(MemberAddress member, const absl::StatusOr<protocol::SegmentStatus>& reply,
                   Instant now, std::optional<uint64_t> round = std::nullopt);
  void LogRead(MemberAddress member, const absl::StatusOr<protocol::ReadLogReply>& reply,
               Instant now);
  void BatchAcked(MemberAddress member, const protocol::AppendAck& ack, Instant now);
  void SegmentCreated(const CreateSegment& duty, const absl::Status& outcome, Instant now);
  void Tick(Instant now);

  std::vector<Duty> TakeDuties();

  Phase phase() const { return phase_; }
  VolumeEpoch epoch() const { return epoch_; }  // that it claims; {0}: none yet
  // The storage node that a duty's member lives on.
  const std::string& NodeOf(MemberAddress member) const;
  // The node's place in a protection group, as far as known.
  std::optional<quorum::Slot> SlotOf(const std::string& node, PgId pg) const;
  // One line for people: what recovery waits for ("fence: 3 of 4 members of pg 0; waiting for
  // az3-a, az3-b").
  std::string Describe() const;
  const RecoveredVolume& result() const;  // when kOpen
  const absl::Status& error() const;      // when kFailed

 private:
  size_t pg_count() const { return found_.memberships.size(); }
  bool IsMember(MemberAddress member) const;
  // Advance and Pursue look at every group. After each answer of a large volume that would take
  // quadratic time, and the answers would fall behind the retries.
  bool HasManyGroups() const { return pg_count() > options_.max_eager_groups; }
  // Whether the group has what the phase needs of it.
  bool IsSettled(PgId pg) const;
  bool IsRaiseDue(MemberAddress member, bool has_answered, Instant now);
  void BeginRound();
  bool WaitsForTick() const { return HasManyGroups() && !is_ticking_; }
  // Whether the reply is a member's answer to this very claim; a rival's claim restarts recovery.
  bool IsOurs(MemberAddress member, const protocol::SegmentStatus& status, Instant now);

  void NoteLease(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void ChooseClaim();
  void BeginFence();
  void CountAnswer(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void Fenced(MemberAddress member, const protocol::SegmentStatus& status);
  void SegmentLacks(MemberAddress member);
  // No record at or below it needs to be read, as far as this member knows.
  Lsn TailStartOf(const protocol::SegmentStatus& status) const;
  void BeginReadTail();
  bool IsTailRead(PgId pg) const;
  bool LacksWitnesses(PgId pg) const {
    return phase_ == Phase::kReadTail && !tails_[pg.value()].HasWitnesses();
  }
  void AddToTail(MemberAddress member, const protocol::SegmentStatus& status);
  void BeginWriteBack();
  void BeginTruncate();
  bool IsTruncated(PgId pg, const protocol::SegmentStatus& status) const;
  // The first group but group 0 that lacks a write quorum of truncated members.
  std::optional<PgId> UntruncatedAfterGroup0() const;
  void Open();
  // Goes on to the next phase when this one is complete, or fails.
  bool IsWordOf(MemberAddress member, IncarnationId incarnation) const;
  void Advance(Instant now);
  void AdvanceReadTail();
  void AdvanceWriteBack();
  bool IsEveryMemberFenced(PgId pg) const;
  void Restart(const std::string& why, Instant now);
  // Looks again, for the volume that a member of group 0 tells of.
  void Rediscover(const volume::ToldDescriptor& told);
  void AskAnew();
  void Fail(absl::Status error);

  // Where directories were copied (recovery_copies.cc).
  bool NoteCopies(MemberAddress member, const protocol::SegmentStatus& status);
  bool MayTrustCopies(PgId pg) const;
  void TrustCopies(PgId pg, Instant now);
  void NoteHighestVdl(const std::string& node, const protocol::NodeStatus& answer);
  MembersAhead FindMembersAhead() const;
  std::string DescribeObjections() const;

  // Where the segments keep another region's log.
  bool HasClaim() const { return options_.adoption && options_.adoption->claim; }
  void GoOnAtClaim();
  void CopyTo(Lsn vdl, std::vector<Lsn> tails);
  bool IsFenceOutdated() const;
  bool IsCopyHalfBegun() const;
  bool IsAhead(const protocol::SegmentStatus& status) const;
  bool HasMemberAhead(PgId pg) const;
  bool GoesOnCopying(const std::vector<PgTail>& tails);
  void Doubt();
  absl::Status ChooseTerm();
  void HearOfTerms(const protocol::NodeStatus& node);
  bool ConfirmsTerm(MemberAddress member, const protocol::SegmentStatus& status, Instant now);
  void AdvanceTakeOver();
  std::vector<volume::CopyGoal> GoalsToKeep() const;

  // Where members are lost.
  bool IsRepair() const { return !options_.lost.empty() || IsLastResort(); }
  bool IsLastResort() const { return options_.accepts_loss_after.has_value(); }
  bool IsFencedOrLost(MemberAddress member) const;
  absl::Status CheckLastResort() const;
  // The members whose last `failures` requests did not all fail.
  quorum::SlotSet NotFailing(PgId pg, int failures) const;
  void MemberFailed(MemberAddress member, Instant now);
  bool MayHaveMoved(PgId pg) const;
  void NoteNode(const std::string& node, const absl::StatusOr<protocol::NodeStatus>& reply);
  NodeNames AwaitedNodes() const;
  bool IsLeftWithSurvivors(PgId pg) const;
  void AdvanceRepair(Instant now);
  void SwapMembers();
  quorum::SlotSet NewcomersOf(PgId pg) const;
  bool AreNewcomersCreated() const;
  volume::Membership Provisional(PgId pg) const;
  // Creates a newcomer's segment. True: the member's node must not get a claim yet.
  bool PursueNewcomer(MemberAddress member, Instant now);
  void ForgetRepair();
  std::string DescribePhase() const;
  std::string DescribeLosses() const;
  std::string DescribeDoubts(PgId pg) const;

  // Issues what the phase wants and is not under way.
  void Pursue(Instant now);
  void PursueNodes(Instant now);
  void PursueFence(const RecoveryQuorum& done, Instant now);
  void PursueTruncation(Instant now);
  // With what was found, or with what the volume is opened with.
  enum class Claim { kFound, kFinal };
  void IssueRaise(MemberAddress member, Claim claim, bool has_answered, Instant now);
  RecoveryQuorum WithoutLeftToPeers(const RecoveryQuorum& fenced) const;
  void PursueReads(Instant now);
  void PursueWriteBack(Instant now);
  void TellLeftToPeers(PgId pg, Instant now);
  void IssueRead(MemberAddress member, Lsn after, Lsn through, Instant now);

  VolumeId volume_;
  WriterId writer_;
  WriterId claimant_;  // its own id, also where `writer_` is that of all mirrors
  MirrorTerms terms_;
  std::vector<std::string> nodes_;
  Options options_;
  Phase phase_ = Phase::kDiscover;
  int attempts_ = 1;
  bool is_ticking_ = false;
  Instant quiet_until_;  // no asking before
  DutyBook book_;
  std::vector<Duty> duties_;

  std::optional<volume::ToldDescriptor> known_;  // the last that overruled a discovery
  Discovery discovery_;
  Discovery::Found found_;
  VolumeEpoch epoch_;
  uint64_t round_ = 0;                       // counts the fences and truncations that were begun
  std::vector<quorum::SlotSet> unanswered_;  // by PG: claims of this round that are in flight
  RecoveryQuorum fenced_;
  std::map<MemberAddress, protocol::SegmentStatus> fenced_statuses_;
  CopiedMembers copied_;                                         // of this fence
  std::map<MemberAddress, std::string> refusals_;                // likewise; no retry ends them
  std::map<std::string, protocol::SegmentStatus> highest_told_;  // by node
  std::map<MemberAddress, int> lacks_;  // how often, in this fence, it had no segment
  // As members know them, of groups where found_ has other members under the same epoch.
  std::map<PgId, volume::Membership> before_undoing_;
  std::map<MemberAddress, int> failures_;  // requests in a row that failed
  // Of a repair.
  NodeAnswers node_answers_;
  NodeNames silent_nodes_;
  std::map<PgId, Swap> swaps_;
  std::set<MemberAddress> creating_;  // a CreateSegment is unanswered
  bool is_swapped_ = false;           // found_ has the members of swaps_
  Lsn known_vdl_;
  Lsn known_before_fence_;
  std::vector<volume::CopyGoal> goals_;  // by PG; empty: no pages are copied
  bool is_doubtful_ = false;
  std::vector<TailReader> tails_;  // by PG
  // Members were asked anew before a loss of what is to be written back is reported.
  bool is_tail_loss_doubted_ = false;
  TailAnalysis analysis_;
  std::vector<WriteBack> write_backs_;  // by PG
  volume::Descriptor final_descriptor_;
  std::vector<volume::Truncation> final_truncations_;
  std::vector<volume::Membership> final_memberships_;  // by PG
  RecoveryQuorum truncated_;
  Instant leases_end_;  // before it this writer answers nobody
  std::optional<RecoveredVolume> result_;
  absl::Status error_;
};

}  // namespace sextant::compute
