// CopiedMembers: the members that answer a recovery from copied data directories. Core.
//
// A copy may be stale, and its original may serve another writer, so it counts in no quorum. The
// exception is a group that was copied as a whole (docs/design/damage.md, "Copied directories").
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/protocol/directory_copies.h"
#include "common/quorum/quorum.h"
#include "common/recovery/member_address.h"

namespace sextant::compute {

// How the members of one group have answered. The sets are disjoint.
struct GroupAnswers {
  quorum::SlotSet originals, copies, failed;
};

// Whether the copies count, because the group has no write quorum without them, and nothing that
// answers or could answer suggests that the originals went on.
bool WasCopiedWhole(const quorum::QuorumSets& sets, const GroupAnswers& answers);

class CopiedMembers {
 public:
  // `known` outlives this object, because the generations stay true after a fence.
  explicit CopiedMembers(protocol::KnownCopies* known) : known_(known) {}

  // `known` must have learnt the status. Returns whether the member counts.
  bool Heard(MemberAddress member, const protocol::SegmentStatus& status);
  bool Counts(MemberAddress member, const protocol::SegmentStatus& status) const;
  // Lets the copies of the group count from now on. Returns those that did not count before.
  std::vector<std::pair<MemberAddress, protocol::SegmentStatus>> Trust(PgId pg);

  // With those that are trusted.
  quorum::SlotSet Of(PgId pg) const;
  // For RaiseEpochRequest::admits; 0: the member is not trusted.
  uint64_t TrustedGeneration(MemberAddress member) const;
  std::vector<MemberAddress> Untrusted() const;

 private:
  struct Copy {
    protocol::SegmentStatus status;
    bool is_trusted = false;
  };

  protocol::KnownCopies* known_;
  std::map<MemberAddress, Copy> members_;
};

}  // namespace sextant::compute
