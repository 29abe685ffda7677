// MemberSessions: whether a member may be sent to, from what its segment says of itself. Core.
//
// A member streams only after it has answered for this writer's epoch with the whole truncation
// list: otherwise it could acknowledge beside records that recovery annulled. One whose durable
// state is another than before (incarnation) is never counted again: what it acknowledged is gone.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/instant.h"
#include "common/protocol/node_state.h"
#include "common/protocol/storage_messages.h"
#include "common/recovery/member_address.h"

namespace sextant::compute {

using sextant::MemberState;

// Whether it has its segment and answers, whatever it lacks.
constexpr bool IsReachable(MemberState state) {
  return state == MemberState::kStreaming || state == MemberState::kBehind ||
         state == MemberState::kNoSpace;
}

class MemberSessions {
 public:
  struct Claim {  // what a member must have answered for
    VolumeId volume;
    VolumeEpoch epoch;
    WriterId writer;
    std::vector<volume::Truncation> truncations;
  };
  enum class Verdict {
    kIgnore,      // out of phase
    kStream,      // answered for the claim: send from its SCL
    kRaiseEpoch,  // must be told of the claim first
    kRetryLater,  // could not be told; TakeDue will name it
    kUnusable,    // not the segment it should be
    kFenced,      // it has answered for a newer epoch: this writer is over
  };
  MemberSessions(Claim claim, absl::Duration retry_interval);

  // A member must have answered for this membership of its group, or a later one, from now on.
  void SetMembership(PgId pg, MembershipEpoch epoch);
  // Another member has come to this slot, or none.
  void Reset(MemberAddress member);

  // The next protection group; `epoch`: of its membership in effect.
  void AddGroup(MembershipEpoch epoch) {
    groups_.emplace_back(quorum::kMaxSlots);
    memberships_.push_back(epoch);
  }

  Verdict Up(MemberAddress member, const protocol::SegmentStatus& status);
  Verdict EpochRaised(MemberAddress member, const absl::StatusOr<protocol::SegmentStatus>& reply,
                      Instant now);
  void Down(MemberAddress member);

  // The member refused a batch: for want of the claim (tell it now, or later), of disk space,
  // because the batch arrived damaged, or because its segment is gone.
  void NeedsClaim(MemberAddress member);
  void NeedsClaimLater(MemberAddress member, Instant now);
  void NoSpace(MemberAddress member, Instant now);
  void Damaged(MemberAddress member, Instant now);
  void Gone(MemberAddress member);
  // Its node answers and does not have the segment. This holds until Down, or until it answers.
  void Lost(MemberAddress member) { At(member).is_lost = true; }
  bool IsLost(MemberAddress member) const { return At(member).is_lost; }
  // Its node did not list the segment, perhaps before that was made. The answer to a claim decides.
  void Doubt(MemberAddress member);
  bool IsDoubted(MemberAddress member) const { return At(member).is_doubted; }
  // An OK acknowledgement.
  void Accepted(MemberAddress member);

  // What the member said of the room on its disk; nullopt: plenty.
  void HasRoom(MemberAddress member, std::optional<uint64_t> room);
  uint64_t room(MemberAddress member) const { return At(member).room.value_or(UINT64_MAX); }
  bool IsRoomShort(MemberAddress member) const { return At(member).room.has_value(); }
  bool IsRoomShort() const { return short_of_room_ > 0; }  // somewhere

  // Members to try again, each once: raise the epoch of those that are kRaisingEpoch, send the
  // others again.
  std::vector<MemberAddress> TakeDue(const std::vector<PgId>& groups, Instant now);

  // Never kBehind, which the Shipper knows.
  MemberState state(MemberAddress member) const { return At(member).state; }
  // Whether something was said by the segment that this writer counts on in that place, and not by
  // one that had it before, or was there before it was dropped and made anew.
  bool IsWordOf(MemberAddress member, IncarnationId incarnation) const {
    return At(member).incarnation == incarnation;
  }
  bool IsAnswerToClaim(const protocol::SegmentStatus& status) const {
    return status.epoch == claim_.epoch && status.writer == claim_.writer &&
           status.truncations == claim_.truncations;
  }
  // Its segment has answered at least once.
  bool WasSeen(MemberAddress member) const { return At(member).incarnation.has_value(); }
  // Counts the segments that have answered for the first time.
  uint64_t sightings() const { return sightings_; }
  bool WasFirstSeenAfter(MemberAddress member, uint64_t sightings) const {
    return At(member).sighting > sightings;
  }
  // Acknowledgements of the member mean something.
  bool IsUp(MemberAddress member) const;

 private:
  struct Session {
    MemberState state = MemberState::kDown;
    std::optional<IncarnationId> incarnation;  // first seen
    Instant retry_at = Instant::Max();
    std::optional<uint64_t> room;
    uint64_t sighting = 0;  // its number; 0: it was not seen
    bool is_lost = false;
    bool is_doubted = false;
  };
  Session& At(MemberAddress member) { return groups_[member.pg.value()][member.slot]; }
  const Session& At(MemberAddress member) const { return groups_[member.pg.value()][member.slot]; }
  Verdict Judge(MemberAddress member, const protocol::SegmentStatus& status);

  Claim claim_;
  absl::Duration retry_interval_;
  uint64_t sightings_ = 0;
  size_t short_of_room_ = 0;                  // sessions whose room is known
  std::vector<MembershipEpoch> memberships_;  // by PG: what a member must have answered for too
  std::vector<std::vector<Session>> groups_;  // by PG, by slot
};

}  // namespace sextant::compute
