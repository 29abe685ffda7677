// MembersAhead: the members that prove that the volume has lost commits or has two histories. Core.
//
// No correct run has one. It takes directories that went back in time unnoticed, or more faults
// than the quorums survive (docs/design/damage.md, "Members that are ahead").
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/protocol/storage_messages.h"
#include "common/recovery/member_address.h"

namespace sextant::compute {

class MembersAhead {
 public:
  // The volume as its writer has it.
  struct History {
    WriterId writer;
    const std::vector<volume::Truncation>& truncations;  // the writer's own is the last
    Lsn head;
  };

  void Check(MemberAddress member, const std::string& node, const protocol::SegmentStatus& status,
             const History& history);
  // The member's segment is gone, so nothing is left to save.
  void Forget(MemberAddress member) { members_.erase(member); }

  bool empty() const { return members_.empty(); }
  bool Contains(MemberAddress member) const { return members_.contains(member); }
  // What has happened and what to do; empty if no member is ahead.
  std::string Describe() const;

 private:
  struct Proof {
    std::string node;
    Lsn durable;
  };

  std::map<MemberAddress, Proof> members_;
};

}  // namespace sextant::compute
