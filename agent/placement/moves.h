// The changes of members that bring groups to their targets, and why the others wait. Core.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/placement/fleet.h"
#include "common/base/ids.h"

namespace sextant::placement {

// Causes are in the order of urgency. kOperator is a change that an operator holds, or that
// placement has not requested.
enum class Cause { kRepair, kDrain, kHost, kBalance, kOperator };
const char* NameOf(Cause cause);

enum class Obstacle {
  kNone,
  kNoQuorum,      // fewer than four of the other members are complete
  kDegraded,      // another member is missing, and the move is no repair
  kZoneOut,       // most of the zone is silent
  kTargetSilent,  // the new node does not answer
  kNoSpace,       // the new node lacks the free space at this moment
  kChanging,      // the group has another change under way
  kThrottle,      // the new node is copying enough other segments
};

// Why the controller undoes a move.
enum class Failure {
  kNone,
  kTargetSilent,    // the new node does not answer, or its copy makes no progress
  kNoSpace,         // the new node lacks the free space for the rest
  kHoldsUpCommits,  // only the old members have a write quorum
  kUnwanted,        // the group is no longer to lie on the new node
};

// One segment of a group goes to another node of its zone, or is rebuilt on the node that lost it.
struct Move {
  SegmentId segment;
  MembershipEpoch epoch;  // the request is meant only for this membership
  NodeId from, to;
  Cause cause = Cause::kBalance;
  uint64_t bytes = 0, copied = 0;
  Obstacle obstacle = Obstacle::kNone;
  Failure failure = Failure::kNone;
};

struct Moves {
  std::vector<Move> begin;      // to request, the most urgent first
  std::vector<Move> undo;       // to request
  std::vector<Move> under_way;  // without those to undo
  std::vector<Move> waiting;

  bool empty() const {
    return begin.empty() && undo.empty() && under_way.empty() && waiting.empty();
  }
};

// `fleet` must be as Placement::Plan has left it.
Moves NextMoves(const Fleet& fleet, const Policy& policy);

}  // namespace sextant::placement
