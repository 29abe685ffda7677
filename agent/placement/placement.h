// Placement is a state machine: it decides which copyset each protection group is to lie on. Core.
//
// A controller reads a Fleet from the catalog and from what writers and storage nodes report, calls
// Plan, commits the targets and the nodes' `is_leaving`, and only then asks for NextMoves
// (moves.h). The machine itself keeps only since when nodes are silent and how much space the disks
// have had lately, so any controller can continue another one's work. docs/design/placement.md has
// the rules.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/placement/fleet.h"
#include "agent/placement/space_watch.h"
#include "common/base/instant.h"

namespace sextant::placement {

class Placement {
 public:
  // Changes the targets of groups, and those fields of nodes that placement keeps.
  void Plan(const Policy& policy, Instant now, Fleet* fleet);

 private:
  void NoteSilences(Instant now, Fleet* fleet);

  std::map<std::string, Instant> silent_since_;  // by node
  SpaceWatch spaces_;
};

// Returns the bytes that no other node would have space for if `nodes` were drained too. Every
// group counts with at least 1 MiB.
int64_t BytesWithoutSpace(Fleet fleet, const Policy& policy, const std::vector<NodeId>& nodes);

}  // namespace sextant::placement
