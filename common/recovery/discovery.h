// Discovery: what a volume is, learnt from the storage nodes that hold its segments. Core.
//
// First step of recovery (recovery.h). There is no metadata server: a read quorum of every
// protection group says what the geometry, the memberships, the highest epoch and the truncations
// are. The highest epoch wins in each. The geometry is what segments of protection group 0 say,
// nobody else, and of those the latest writer's (docs/design/membership.md, "Growth"). Segments of
// groups beyond it are leftovers of a growth that was not finished: all they tell is which epochs
// were claimed. Those of a group within it may be leftovers too, as long as none has a membership
// of the writer that confirmed the geometry, or of a later one. A truncation list is taken whole,
// from whoever's last truncation is of the highest epoch: lists are never merged, because a
// truncation that its recovery did not finish may be missing from the later list for good
// (docs/design/protocol.md, "Recovery"). Of the members those count that the newest membership
// heard of names. A copy that a repair is still filling is ignored (provisional.h).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/protocol/storage_messages.h"
#include "common/quorum/quorum.h"
#include "common/volume/descriptor.h"

namespace sextant::compute {

// Epoch of the list's last truncation; 0 for none. Of two lists the one with the higher wins whole.
VolumeEpoch LastTruncationEpoch(const std::vector<volume::Truncation>& truncations);

class Discovery {
 public:
  struct Found {
    volume::Descriptor descriptor;
    std::vector<volume::Membership> memberships;  // by PG
    VolumeEpoch highest_epoch;
    WriterId writer;  // who claimed it; of rivals any, but none that keeps another region's log
    std::vector<volume::Truncation> truncations;
    Lsn known_vdl;            // the highest that a member was told
    VolumeEpoch guard_epoch;  // The highest of group 0, which is the one that readers watch.
  };

  // `known`: what a member of group 0 was seen to have; nothing that it overrules is found.
  Discovery(VolumeId volume, std::vector<std::string> nodes,
            std::optional<volume::ToldDescriptor> known = std::nullopt);

  void Answered(const std::string& node, const protocol::NodeStatus& status);

  // A read quorum of every protection group has answered.
  bool IsComplete() const;
  // At least one member of every protection group has.
  bool HasEveryGroup() const;
  // Best knowledge so far; memberships are those of the answers when IsComplete.
  Found Result() const;
  // Whether this, of a member of group 0, would have made the result's descriptor another. Needs
  // IsComplete.
  bool IsOverruledBy(const volume::ToldDescriptor& told) const;
  // The newest membership heard of; null if no answer that is believed shows the group.
  const volume::Membership* MembershipOf(PgId pg) const;
  std::vector<std::string> SilentNodes() const;
  // "pg 0: 2 of 3 members; silent: az3-a, az3-b".
  std::string Describe() const;

 private:
  struct Group {
    volume::Membership membership;
    std::map<std::string, protocol::SegmentStatus> answers;  // by node
    quorum::SlotSet Members() const;  // answers that come from members, each in its place
  };

  // Null: none has answered, or what they hold may be a leftover. Needs `told_`.
  const Group* Believed(PgId pg) const;
  // The first group without a read quorum. Needs `told_`.
  std::optional<PgId> ShortGroup() const;

  VolumeId volume_;
  std::vector<std::string> nodes_;
  std::optional<volume::ToldDescriptor> told_;  // nullopt: no segment of group 0 has answered
  std::map<std::string, bool> has_answered_;
  std::map<PgId, Group> groups_;
};

}  // namespace sextant::compute
