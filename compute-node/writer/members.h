// Members owns all that a writer knows of the members of its protection groups. Core.
//
// A member's connection is in one of five states:
//
//   down ---> claiming <---> streaming <---> full        any ---> down, unusable
//
// It streams only after it has answered for this writer's epoch with the whole truncation list.
// Otherwise it could acknowledge beside records that recovery annulled. One whose durable state is
// another than before (incarnation) is unusable, because what it acknowledged is gone.
//
// Each event updates all parts that it concerns: what the member is sent (Shipper), what it holds
// (AckTracker), what it owes (StallWatch), and whether it is a copy (Admissions) or ahead.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/protocol/node_state.h"
#include "common/protocol/reported_room.h"
#include "common/recovery/recovery.h"
#include "compute-node/writer/ack_tracker.h"
#include "compute-node/writer/admissions.h"
#include "compute-node/writer/held_by_all.h"
#include "compute-node/writer/shipper.h"
#include "compute-node/writer/stall_watch.h"
#include "compute-node/writer/writer_options.h"

namespace sextant::compute {

using sextant::MemberState;

// A picture for status, metrics and segment choice.
struct MemberProgress {
  MemberState state = MemberState::kDown;
  Lsn scl;
  absl::Duration unanswered = {};  // StallWatch::Age
  absl::Duration lag = {};         // The age of the oldest durable batch that it has yet to store.
  absl::Duration catch_up = {};  // It needs so long for those at its rate. Zero: that is not known.
  uint64_t repair_steps = 0;     // Those of its node, while the member is behind.
  uint64_t resent_bytes = 0;     // Shipper::resent_bytes
};

class Members {
 public:
  enum class Action {
    kNothing,
    kStream,      // answered for the claim: send from its SCL
    kRaiseEpoch,  // must be told of the claim first
    kUnusable,    // not the segment it should be
    kFenced,      // it has answered for a newer epoch: this writer is over
  };
  Members(const RecoveredVolume& volume, const WriterOptions& options);

  // --- What a member is good for.
  // It is connected and owes no answer for too long.
  bool Answers(MemberAddress m) const { return !IsDown(m) && !stalls_.IsSilent(m); }
  // It has answered the claim, so its acknowledgements mean something.
  bool IsUp(MemberAddress m) const { return Is(m, Link::kStreaming) || Is(m, Link::kFull); }
  // It also holds all that it has acknowledged. What forgets its log may forget a promise.
  bool IsTrusted(MemberAddress m) const { return IsUp(m) && acks(m.pg).IsCounted(m.slot); }
  // A recovery could count on it.
  bool IsReachable(MemberAddress m) const { return IsTrusted(m) && Answers(m); }
  // Pages take another connection than redo, so a silent member may still serve them.
  bool MayServePages(MemberAddress m) const { return IsTrusted(m) || stalls_.IsSilent(m); }
  // It makes no progress, for whatever reason. Its hold on the log runs out.
  bool IsAway(MemberAddress m) const { return !Is(m, Link::kStreaming) || IsStalled(m); }
  // It is away although its node is there, and a new segment on that node would not help.
  bool NeedsOtherNode(MemberAddress m) const { return Is(m, Link::kFull) || IsStalled(m); }
  // It would acknowledge the next commit.
  bool TakesCommits(MemberAddress m) const { return IsTrusted(m) && !IsAway(m) && !IsBehind(m); }
  // It would also let the database grow.
  bool IsGood(MemberAddress m) const { return TakesCommits(m) && HasRoomToGrow(m); }
  using Question = bool (Members::*)(MemberAddress) const;
  quorum::SlotSet Those(PgId pg, Question question) const;
  MemberProgress Progress(MemberAddress m) const;

  // --- Single facts.
  // Empty: nobody counts there.
  const std::string& NodeAt(MemberAddress m) const;
  bool HasNode(const std::string& node) const { return nodes_.contains(node); }
  bool IsDown(MemberAddress m) const { return Is(m, Link::kDown); }
  bool IsBehind(MemberAddress m) const { return shipper_.IsBehind(m); }
  bool IsCopy(MemberAddress m) const { return admissions_.Awaits(m); }
  bool IsLost(MemberAddress m) const { return At(m).is_lost; }
  bool IsDoubted(MemberAddress m) const { return At(m).is_doubted; }
  // Whether the segment that this writer counts on has said it, and no earlier one in its place.
  bool IsWordOf(MemberAddress m, IncarnationId id) const { return At(m).incarnation == id; }
  bool WasSeen(MemberAddress m) const { return At(m).incarnation.has_value(); }
  // Counts the segments that have answered for the first time.
  uint64_t sightings() const { return sightings_; }
  bool WasFirstSeenAfter(MemberAddress m, uint64_t count) const { return At(m).sighting > count; }
  uint64_t room(MemberAddress m) const { return At(m).room.value_or(UINT64_MAX); }
  bool IsRoomShort(MemberAddress m) const { return room(m) < protocol::kPlentyOfRoom; }
  bool IsRoomShort() const { return short_of_room_ > 0; }  // somewhere
  // The log that one copy of the volume held when this writer first saw it.
  uint64_t inherited_log_bytes() const { return inherited_log_bytes_; }
  const AckTracker& acks(PgId pg) const { return groups_[pg.value()].acks; }
  Lsn held_by_all(PgId pg) const { return groups_[pg.value()].held.lsn(); }
  const MembersAhead& ahead() const { return ahead_; }
  const StallWatch& stalls() const { return stalls_; }
  uint64_t retained_bytes() const { return shipper_.retained_bytes(); }

  // --- Memberships.
  void AddGroup(const volume::Membership& membership, Lsn tail);
  // Another node has come to this slot, or none if `node` is empty.
  void Assign(MemberAddress m, const std::string& node);
  // Members must have answered for `epoch` or a later one from now on. True: PGCL rose.
  bool CountBy(PgId pg, const quorum::QuorumSets& sets, MembershipEpoch epoch);

  // --- Events.
  // Of a segment that is no member.
  void Learn(const protocol::SegmentStatus& status) { admissions_.Learn(status); }
  // It comes before anything else is done with a status. True: a copy that is up was admitted.
  bool Examine(MemberAddress m, const protocol::SegmentStatus& status, bool is_connected,
               Lsn last_sent, Lsn head);
  Action Up(MemberAddress m, const protocol::SegmentStatus& status);
  void ClaimSent(MemberAddress m);
  Action ClaimAnswered(MemberAddress m, const absl::StatusOr<protocol::SegmentStatus>& reply,
                       Instant now);
  void NeedsClaimLater(MemberAddress m, Instant now);
  void Stream(MemberAddress m, Lsn scl);
  void Accepted(MemberAddress m, Lsn scl);
  // True: PGCL rose.
  bool Count(MemberAddress m, Lsn scl) { return groups_[m.pg.value()].acks.Acked(m.slot, scl); }
  // `lacks_claim`: it is known not to have this writer's epoch or membership.
  Action Refused(MemberAddress m, const absl::Status& why, bool lacks_claim, Instant now);
  // `room` is nullopt where there is plenty.
  void HasRoom(MemberAddress m, std::optional<uint64_t> room);
  void ProbeSent(MemberAddress m) { Asked(m, StallWatch::kProbes); }
  void ProbeAnswered(MemberAddress m) { stalls_.Answered(m, StallWatch::kProbes); }
  // A silent member stays silent without a stream, until its node is found absent.
  void Down(MemberAddress m);
  void Absent(MemberAddress m) { stalls_.Forget(m); }
  void Unusable(MemberAddress m);
  // Its node did not list the segment, perhaps before that was made. The answer to a claim decides.
  void Doubt(MemberAddress m) { At(m).is_doubted = true; }
  // Its node does not have the segment, so nothing is left to save there.
  void Missing(MemberAddress m) { ahead_.Forget(m); }
  // The missing segment may have promised something. This holds until Down, or until it answers.
  void Lost(MemberAddress m) { At(m).is_lost = true; }

  // --- Sending; see Shipper and Admissions.
  void Push(PgId pg, log::EncodedBatch batch) { shipper_.Push(pg, std::move(batch)); }
  void PgclRose(PgId pg) { shipper_.PgclRose(pg, acks(pg).pgcl(), stalls_.running_time()); }
  bool Heartbeat(PgId pg, const log::EncodedBatch& beat) { return shipper_.Heartbeat(pg, beat); }
  void HeartbeatTo(MemberAddress m, const log::EncodedBatch& beat) {
    shipper_.HeartbeatTo(m, beat);
  }
  std::vector<BatchSend> TakeSends();
  const Admissions& admissions() const { return admissions_; }
  quorum::SlotSet PursueAdmissions(PgId pg, const quorum::QuorumSets& sets, Instant now);

  // --- Time.
  void Tick(Instant now);
  // Sends refused batches again, and returns the members that are to get the claim again.
  std::vector<MemberAddress> Retry(const std::vector<PgId>& groups, Instant now);
  // Each of these returns true once when the action is due.
  bool TakeHeartbeat(MemberAddress m, Instant now);
  bool TakeRepairCheck(MemberAddress m);
  bool TakeReconnection(MemberAddress m);
  void MeasureRate(MemberAddress m);
  void UpdateHold(PgId pg, const volume::Membership& membership, Instant now);
  // No log below `floor` is held for members from the next update on. Returns the nodes whose holds
  // have ended since the last call.
  std::set<std::string> LimitHolds(Lsn floor);

 private:
  enum class Link { kDown, kClaiming, kStreaming, kFull, kUnusable };
  struct Member {
    std::string node;
    Link link = Link::kDown;
    std::optional<IncarnationId> incarnation = {};  // first seen
    Instant retry_at = Instant::Max();
    std::optional<uint64_t> room = {};
    uint64_t sighting = 0;                               // its number; 0: it was not seen
    Instant progressed_at = {}, repair_checked_at = {};  // in running time
    // When it last kept up, in running time, and how many bytes it had then.
    Instant kept_up_at = {};
    uint64_t kept_up_offset = 0;
    bool is_lost = false;
    bool is_doubted = false;
  };
  struct Group {
    MembershipEpoch membership;
    AckTracker acks;
    HeldByAll held;
    bool is_log_measured = false;
    std::array<Member, quorum::kMaxSlots> members = {};
  };
  struct Node {
    size_t slots = 0;
    Instant checked_at;
    Instant repaired_at;        // in running time: one of its copies, of any volume, has advanced
    uint64_t repair_steps = 0;  // as it last reported them
  };

  Member& At(MemberAddress m) { return groups_[m.pg.value()].members[m.slot]; }
  const Member& At(MemberAddress m) const { return groups_[m.pg.value()].members[m.slot]; }
  bool Is(MemberAddress m, Link link) const { return At(m).link == link; }
  void Enter(MemberAddress m, Link link, Instant retry_at = Instant::Max());
  bool IsAnswerToClaim(const protocol::SegmentStatus& status) const;
  void Asked(MemberAddress m, StallWatch::Path path) {
    stalls_.Asked(m, path, shipper_.NextPosition(m));
  }
  void Progressed(MemberAddress m);
  absl::Duration TimeWithoutRepair(MemberAddress m) const;
  bool IsStalled(MemberAddress m) const;
  bool HasRoomToGrow(MemberAddress m) const;
  absl::Duration LagOf(MemberAddress m) const;
  MemberState StateOf(MemberAddress m) const;
  Lsn SclOf(MemberAddress m) const;

  const WriterOptions options_;
  const protocol::RaiseEpochRequest claim_;  // what every member must have answered for
  std::vector<Group> groups_;
  std::map<std::string, Node> nodes_;
  Shipper shipper_;
  StallWatch stalls_;
  Admissions admissions_;
  MembersAhead ahead_;
  uint64_t sightings_ = 0;
  size_t short_of_room_ = 0;  // members whose room is known
  uint64_t inherited_log_bytes_ = 0;
  Lsn hold_floor_;
  std::set<std::string> ended_holds_;
};

}  // namespace sextant::compute
