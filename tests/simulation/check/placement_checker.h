// PlacementChecker: G1 (no group counts on a drained node), G2 (a request for another membership
// changes nothing), G3 (no automatic replacement in a zone that is out) and G4 (the throttle).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "agent/placement/fleet.h"
#include "agent/placement/moves.h"
#include "tests/simulation/check/facts.h"

namespace sextant::simulation {

class PlacementChecker final : public Checker {
 public:
  using Checker::Checker;

  // What was true when a writer answered a controller.
  struct Truth {
    Instant at;
    bool is_of_newest_writer = false;
    std::set<NodeNo> members;  // of any group, by the disks
  };
  Truth TruthFor(VolumeEpoch writer) const;

  // --- controllers. `seen`: the fleet before Placement::Plan.
  void Planned(const placement::Fleet& seen, const placement::Fleet& planned,
               const placement::Moves& moves);
  void FoundDrained(NodeNo node, const Truth& truth);
  // A writer has accepted the request. `met`: the group's membership when the request arrived.
  void RequestAccepted(const placement::Move& move, MembershipEpoch met);
  // `writer` has begun `move`, one of `round`.
  void MoveBegan(const placement::Move& move, const placement::Moves& round,
                 const compute::Writer& writer, uint32_t copies_per_node);

  // --- the operator
  // Whether a late request, or a newer writer than the one observed, may have given the node a
  // segment that the observation could not show.
  bool MayHaveJoined(NodeNo node, const Truth& truth) const;
  // Its disk is about to be destroyed. Returns whether a group counts on it.
  bool Removed(NodeNo node, const Truth& truth);

  // --- Observer
  void Durable(NodeNo node, const storage::StoreWrite& write) override;
  void ReplacementRequested(PgId pg, const std::string& from, const std::string& to,
                            std::optional<MembershipEpoch> expected) override;
  void WriterStepped(ComputeNo compute, const compute::Writer& writer) override;

 private:
  void CheckRequested(PgId pg, const volume::Membership& before, const volume::Membership& next);
  void CheckRemovedAreNoMembers(PgId pg);

  std::set<std::tuple<PgId, std::string, std::string, std::optional<MembershipEpoch>>> requests_;
  std::map<std::pair<PgId, MembershipEpoch>, volume::Membership> stored_;
  std::set<std::pair<PgId, MembershipEpoch>> proposed_;
  std::map<NodeNo, Instant> candidate_at_;  // when it was last proposed as one
  std::map<NodeNo, Truth> removed_;
  PgId groups_;  // of the volume, that were checked against `removed_`
};

}  // namespace sextant::simulation
