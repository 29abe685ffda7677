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
//     copies of a record that must be written back were found; INTERNAL: see result_check.h.
//
// Too few members or witnesses is no failure: recovery waits, and repeats unanswered duties when
// Tick says so. A refusal, or a truncation list newer than the one known, sends it back a phase or
// to the beginning under a higher epoch, a bounded number of times. Answers may come late, twice or
// out of phase.
//
// ordinary_recovery.h has the steps. The options may choose a variant that replaces some of them: a
// repair or the last resort (repair.h), a mirror's start (mirror_start.h) or a region's promotion
// (region_promotion.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/batch.h"
#include "common/protocol/directory_copies.h"
#include "common/protocol/storage_messages.h"
#include "common/recovery/adoption.h"
#include "common/recovery/member_address.h"
#include "common/recovery/members_ahead.h"
#include "common/recovery/survey.h"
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
  std::vector<PgId> undone = {};  // groups whose change was undone, for want of its new segment
};

// Whether a recovery has failed because another compute node claimed the volume too.
bool LostToRival(const absl::Status& error);
absl::Status RivalError(const std::string& message);

// The terms of a node that opens the volume on its own initiative, and can be a reader instead. It
// gives up if it finds an epoch above any that it has seen or claimed.
struct Candidacy {
  VolumeEpoch seen;  // It is 0 at the start of a node, which has not watched the storage nodes.
  // After this time, another node may be the writer. The first claim then needs silent members.
  absl::Duration unopposed_for = absl::InfiniteDuration();
};

class OrdinaryRecovery;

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
    std::optional<Candidacy> candidacy = std::nullopt;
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
  Recovery(Recovery&&) noexcept;
  Recovery& operator=(Recovery&&) noexcept;
  ~Recovery();

  void Start(Instant now);
  void SetNodes(std::vector<std::string> nodes);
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

  Phase phase() const;
  VolumeEpoch epoch() const;  // that it claims; {0}: none yet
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
  std::unique_ptr<OrdinaryRecovery> steps_;
};

}  // namespace sextant::compute
