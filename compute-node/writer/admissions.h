// Admissions: how members in copied data directories come to count. Core.
//
// Such a member gets batches and counts for nothing. It is admitted once it has everything that its
// original may have acknowledged, and a write quorum of the others has stored its generation, so
// that no later writer counts the original (docs/design/damage.md, "Copied directories").
#pragma once

#include <map>
#include <utility>

#include "common/base/instant.h"
#include "common/recovery/copied_members.h"

namespace sextant::compute {

class Admissions {
 public:
  Admissions(protocol::KnownCopies known, absl::Duration retry_interval)
      : known_(std::move(known)), retry_interval_(retry_interval) {}

  // A segment of a group that is only being added.
  void Learn(const protocol::SegmentStatus& status) { known_.Learn(status); }
  // `is_connected`: the status is known to come from the process at the end of the member's stream.
  // `last_sent`: the last LSN that the group was sent.
  void Heard(MemberAddress member, const protocol::SegmentStatus& status, bool is_connected,
             Lsn last_sent);
  // After Heard, if the status is an answer to this writer's claim.
  void Confirmed(MemberAddress member, const protocol::SegmentStatus& status);
  // Another member has come to this slot, or none.
  void Reset(MemberAddress member);

  // Returns the members that are to get a claim now. `up` and `down`: by their streams.
  quorum::SlotSet Pursue(PgId pg, const quorum::QuorumSets& sets, quorum::SlotSet up,
                         quorum::SlotSet down, Instant now);
  void AddTo(MemberAddress member, protocol::RaiseEpochRequest* claim) const;

  // Whether the member must not be counted.
  bool Awaits(MemberAddress member) const;
  bool Awaits(PgId pg) const { return groups_.contains(pg); }

 private:
  struct Pending {
    protocol::DirectoryCopy copy;
    Lsn target;               // that its SCL must reach
    quorum::SlotSet holders;  // have stored its generation
    bool has_caught_up = false;
    bool is_of_whole = false;  // the group was copied as a whole, so copies count as holders
    bool is_due = false;       // the next claim admits it
    Instant ask_at;
  };
  using Group = std::map<quorum::Slot, Pending>;

  const Pending* Find(MemberAddress member) const;
  void Erase(MemberAddress member);

  protocol::KnownCopies known_;
  absl::Duration retry_interval_;
  std::map<PgId, Group> groups_;  // none is empty
};

}  // namespace sextant::compute
