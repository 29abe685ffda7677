// Model: modelled storage nodes and writers under the real placement, for `sextant fleet simulate`
// and for tests. Core.
//
// A node copies at a fixed rate, which its repairs share, or else its other moves. A node that
// returns is complete at once, and the controller sees everything without delay. After a move, both
// nodes need temporary space for compactions, and the old segment stays for as long.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "agent/placement/moves.h"
#include "agent/placement/placement.h"
#include "common/base/instant.h"

namespace sextant::placement {

// Bytes, by Cause.
using MovedBytes = std::array<uint64_t, static_cast<size_t>(Cause::kOperator) + 1>;

class Model {
 public:
  Model(Policy policy, uint64_t repair_rate) : policy_(policy), repair_rate_(repair_rate) {}

  // The caller changes `is_up` and `is_draining` of nodes, and the bytes of groups.
  Fleet& fleet() { return fleet_; }
  const Fleet& fleet() const { return fleet_; }
  Instant now() const { return now_; }

  // The machine is a host of its own.
  NodeId AddNode(int zone, const std::string& machine, uint64_t capacity);
  // Adds a volume with one empty group. Returns false if a zone lacks two nodes.
  bool AddVolume();
  // Adds an empty group on the members of the last one, as a writer does.
  void AddGroup(size_t volume);

  // The controller decides, and its requests take effect.
  const Moves& Decide();
  // Advances to the next time at which the controller could decide otherwise, but not beyond
  // `limit`. Returns false if there is no such time.
  bool Advance(Instant limit);
  // Decides and advances until nothing moves and no node waits to be replaced. Nothing is written
  // meanwhile, so it is a broken invariant if the moves do not end.
  void Settle();

  const MovedBytes& moved() const { return moved_; }
  // Returns the fewest copies that any group has, as of the last decision.
  int fewest_copies() const { return fewest_copies_; }

 private:
  struct Compaction {
    Instant end;
    uint64_t dropped = 0;  // the bytes of the segments that it removes
  };

  void Observe();
  void FinishMove(const Move& move);
  Members& MembersOf(SegmentId segment);
  // Counts, for each node, the copies that can make progress.
  std::map<NodeId, int> CountCopies();
  bool CanCopy(const Move& move);

  const Policy policy_;
  const uint64_t repair_rate_;  // bytes a second
  Fleet fleet_;
  Placement placement_;
  Moves moves_;
  std::vector<Move> copying_;
  std::map<NodeId, Compaction> compactions_;  // under way
  Instant now_;
  MovedBytes moved_{};
  int fewest_copies_ = quorum::kMembers;
};

}  // namespace sextant::placement
