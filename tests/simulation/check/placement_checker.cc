// See placement_checker.h.
#include "tests/simulation/check/placement_checker.h"

#include <algorithm>

namespace sextant::simulation {
namespace {

// Counted here, because Fleet::IsZoneOut is what is judged.
bool IsMostlySilent(const placement::Fleet& fleet, int zone) {
  int majority = 0;
  for (const placement::Node& node : fleet.nodes) {
    if (node.zone != zone) continue;
    const bool is_given_up = node.is_draining || node.is_leaving;
    majority += node.is_up ? -1 : is_given_up ? 0 : 1;
  }
  return majority > 0;
}

}  // namespace

// --- G1

PlacementChecker::Truth PlacementChecker::TruthFor(VolumeEpoch writer) const {
  const DurableIndex& index = facts_.index;
  const auto& openings = facts_.history.openings();
  Truth truth{.at = sim_.loop.now(),
              .is_of_newest_writer = openings.upper_bound(writer) == openings.end()};
  for (PgId pg(0); index.IsPartOfVolume(pg); pg = pg.Next()) {
    for (const volume::Membership* members : {&index.InEffect(pg), &index.Newest(pg, writer)}) {
      for (const quorum::Slot slot : members->ActiveSlots()) {
        truth.members.insert(index.nodes.at(members->members[slot].node));
      }
    }
  }
  return truth;
}

void PlacementChecker::FoundDrained(NodeNo node, const Truth& truth) {
  if (!truth.is_of_newest_writer || !truth.members.contains(node)) return;
  sim_.Violate("G1", "node ", node, " was found drained while a group counted on it");
}

bool PlacementChecker::MayHaveJoined(NodeNo node, const Truth& truth) const {
  const auto candidate = candidate_at_.find(node);
  return !truth.is_of_newest_writer ||
         (candidate != candidate_at_.end() && candidate->second >= truth.at);
}

bool PlacementChecker::Removed(NodeNo node, const Truth& truth) {
  removed_[node] = truth;
  for (PgId pg(0); pg < groups_; pg = pg.Next()) CheckRemovedAreNoMembers(pg);
  return TruthFor(VolumeEpoch(UINT32_MAX)).members.contains(node);
}

void PlacementChecker::CheckRemovedAreNoMembers(PgId pg) {
  const volume::Membership& members = facts_.index.InEffect(pg);
  for (const quorum::Slot slot : members.ActiveSlots()) {
    const auto removed = removed_.find(facts_.index.nodes.at(members.members[slot].node));
    if (removed == removed_.end() || MayHaveJoined(removed->first, removed->second)) continue;
    sim_.Violate("G1", "node ", removed->first, " was drained and removed, and is a member of pg ",
                 pg, " in ", volume::FormatMembershipEpoch(members.epoch));
  }
}

void PlacementChecker::WriterStepped(ComputeNo /*compute*/, const compute::Writer& writer) {
  if (!facts_.has_fleet) return;
  for (PgId pg(0); pg.value() < writer.memberships().size(); pg = pg.Next()) {
    const volume::Membership& members = writer.MembershipOf(pg);
    if (members.changes.empty() || !proposed_.emplace(pg, members.epoch).second) continue;
    for (const volume::MemberChange& change : members.changes) {
      candidate_at_[facts_.index.nodes.at(members.members[change.to].node)] = sim_.loop.now();
    }
  }
}

void PlacementChecker::Durable(NodeNo /*node*/, const storage::StoreWrite& write) {
  if (!facts_.has_fleet) return;
  while (facts_.index.IsPartOfVolume(groups_) && facts_.index.HasMembers(groups_)) {
    CheckRemovedAreNoMembers(std::exchange(groups_, groups_.Next()));
  }
  for (const storage::SegmentState& state : write.states) {
    const PgId pg = state.segment.pg;
    const volume::Membership& next = state.membership;
    if (!stored_.try_emplace({pg, next.epoch}, next).second) continue;
    const auto before = stored_.find({pg, MembershipEpoch(next.epoch.value() - 1)});
    if (before != stored_.end()) CheckRequested(pg, before->second, next);
  }
}

// --- G2

void PlacementChecker::ReplacementRequested(PgId pg, const std::string& from, const std::string& to,
                                            std::optional<MembershipEpoch> expected) {
  if (facts_.has_fleet) requests_.emplace(pg, from, to, expected);
}

// Only a node's replacement by itself needs no request.
void PlacementChecker::CheckRequested(PgId pg, const volume::Membership& before,
                                      const volume::Membership& next) {
  if (next.changes.size() <= before.changes.size()) return;
  const std::string& from = next.members[next.changes.back().from].node;
  const std::string& to = next.members[next.changes.back().to].node;
  if (from == to || requests_.contains({pg, from, to, before.epoch}) ||
      requests_.contains({pg, from, to, std::nullopt})) {
    return;
  }
  sim_.Violate("G2", "pg ", pg, ": ", from, " is being replaced by ", to,
               ", which nobody requested for membership ",
               volume::FormatMembershipEpoch(before.epoch));
}

void PlacementChecker::RequestAccepted(const placement::Move& move, MembershipEpoch met) {
  if (met <= move.epoch) return;
  sim_.Violate("G2", "pg ", move.segment.pg, ": a request for membership ",
               volume::FormatMembershipEpoch(move.epoch), " was accepted in ",
               volume::FormatMembershipEpoch(met));
}

// --- G3

void PlacementChecker::Planned(const placement::Fleet& seen, const placement::Fleet& planned,
                               const placement::Moves& moves) {
  const auto is_protected = [&seen](const placement::Node& node) {
    return !node.is_draining && IsMostlySilent(seen, node.zone);
  };
  for (size_t i = 0; i < seen.nodes.size(); ++i) {
    const placement::Node& node = seen.nodes[i];
    if (node.is_leaving || !planned.nodes[i].is_leaving || !is_protected(node)) continue;
    sim_.Violate("G3", node.name, " is given up while most of its zone is silent");
  }
  for (const placement::Move& move : moves.begin) {
    if (!is_protected(seen.node(move.from))) continue;
    sim_.Violate("G3", "pg ", move.segment.pg, " is to leave ", seen.node(move.from).name,
                 " while most of its zone is silent");
  }
}

// --- G4

// Changes that the round did not know of do not count: its view was not current about them.
void PlacementChecker::MoveBegan(const placement::Move& move, const placement::Moves& round,
                                 const compute::Writer& writer, uint32_t copies_per_node) {
  const bool is_repair = move.cause == placement::Cause::kRepair;
  if (!is_repair && writer.MembershipOf(move.segment.pg).changes.size() > 1) {
    sim_.Violate("G4", "pg ", move.segment.pg, ": a move that is no repair is a second change");
  }
  const auto node = static_cast<NodeNo>(move.to.value());
  std::set<PgId> copying;
  for (const auto* known : {&round.begin, &round.undo, &round.under_way}) {
    for (const placement::Move& other : *known) {
      const volume::Membership& members = writer.MembershipOf(other.segment.pg);
      const auto is_to_node = [&](const volume::MemberChange& change) {
        return facts_.index.nodes.at(members.members[change.to].node) == node;
      };
      const bool counts = !is_repair || other.cause == placement::Cause::kRepair;
      if (counts && other.to == move.to && std::ranges::any_of(members.changes, is_to_node)) {
        copying.insert(other.segment.pg);
      }
    }
  }
  if (copying.size() <= copies_per_node) return;
  sim_.Violate("G4", "node ", node, " copies ", copying.size(), " segments at once, the limit is ",
               copies_per_node);
}

}  // namespace sextant::simulation
