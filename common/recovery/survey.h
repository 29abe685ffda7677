// Survey: which copies of each protection group exist, from the storage nodes' statuses. Core.
//
// A survey claims no epoch, so it may be outdated at once. It serves the export from storage and
// the planning of a repair; recovery verifies under its fence whatever it relies on.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/quorum/quorum.h"
#include "common/recovery/founding.h"
#include "common/recovery/witnesses.h"

namespace sextant::compute {

using NodeNames = std::set<std::string>;
std::string JoinNames(const NodeNames& names, const std::string& separator = ", ");

// The node's segment with this id; null if it has none.
const protocol::SegmentStatus* FindSegment(const protocol::NodeStatus& node, SegmentId segment);

// `lsn`, or less if the segment missed a truncation that may have annulled it.
Lsn ValidThrough(Lsn lsn, const protocol::SegmentStatus& segment,
                 const std::vector<volume::Truncation>& truncations);

struct GroupCopies {
  SegmentId id;
  volume::Membership membership;  // the newest; without members if no segment has answered
  // Of the members that answered, each in its own slot.
  std::map<quorum::Slot, protocol::SegmentStatus> segments;
  quorum::SlotSet present;  // the keys of `segments`
  quorum::SlotSet whole;    // present, undamaged and not provisional
  Testimonies testimonies;  // of those that are not provisional, without what was annulled

  int CountWhole() const { return membership.Sets().CountInShortestSet(whole); }
  // The witnesses for the copy that reaches furthest.
  quorum::SlotSet Witnesses() const;
  bool HasReadQuorum() const { return membership.Sets().IsReadQuorum(Witnesses()); }
  bool HasWriteQuorum() const { return membership.Sets().IsWriteQuorum(present); }
  // The nodes of the members that are not present.
  NodeNames AbsentNodes() const;
};

struct Survey {
  volume::Descriptor descriptor;
  std::vector<volume::Truncation> truncations;  // the newest list
  bool is_mirror = false;                       // the segments keep another region's log
  std::vector<GroupCopies> groups;              // by PG

  // UNAVAILABLE, naming the first group that has no read quorum of witnesses.
  absl::Status CheckReadQuorum() const;
  // UNAVAILABLE, naming the first group that has no copy at all.
  absl::Status CheckEveryGroup() const;
  bool HasWriteQuorum() const;
};

// UNAVAILABLE: no answer shows a member of group 0. FAILED_PRECONDITION: the answers show several
// volumes.
absl::StatusOr<Survey> SurveyVolume(const NodeAnswers& answers);

}  // namespace sextant::compute
