// See moves.h.
#include "agent/placement/moves.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

int CountOthers(const std::vector<NodeId>& nodes, NodeId node) {
  return static_cast<int>(std::ssize(nodes) - std::ranges::count(nodes, node));
}

// A candidate acknowledges nothing until it has copied the segment. Of the other five members, only
// this many may therefore be unable to write during a move.
constexpr int kSpareMembers = quorum::kMembers - 1 - quorum::kWriteQuorum;

// Mover collects the moves that each group needs, and then lets the most urgent ones begin.
class Mover {
 public:
  Mover(const Fleet& fleet, const Policy& policy)
      : fleet_(fleet), policy_(policy), incoming_(fleet.nodes.size()) {
    for (int zone = 0; zone < quorum::kZones; ++zone) is_out_[zone] = fleet.IsZoneOut(zone);
  }

  void AddGroup(SegmentId segment, uint64_t bytes, const Members& members, const Copyset& target) {
    for (const Change& change : members.changes) {
      Move move = MoveOf(segment, bytes, members, change.from, change.to);
      move.copied = std::min(change.copied, bytes);
      const bool is_unplanned = move.cause != Cause::kRepair && !target.Contains(move.to);
      if (is_unplanned || change.is_held) move.cause = Cause::kOperator;
      NoteIncoming(move);
      if (move.cause == Cause::kRepair) settled_.insert(segment);
      if (!change.is_held) move.failure = FailureOf(move, members, target);
      if (move.failure != Failure::kNone) settled_.insert(segment);
      (move.failure == Failure::kNone ? moves_.under_way : moves_.undo).push_back(move);
    }
    const Copyset after = members.Afterwards();
    for (const NodeId node : members.lost) {
      const bool is_rebuilt_in_place = policy_.replace_after > absl::ZeroDuration() &&
                                       target.Contains(node) && after.Contains(node) &&
                                       !members.IsCandidate(node);
      if (is_rebuilt_in_place)
        wanted_.push_back({MoveOf(segment, bytes, members, node, node), &members});
    }
    for (int zone = 0; zone < quorum::kZones; ++zone) {
      for (const auto& [from, to] : Exchanges(after, target, zone, members)) {
        wanted_.push_back({MoveOf(segment, bytes, members, from, to), &members});
      }
    }
  }

  // Small groups go first among equals: the last group of a volume is filling meanwhile.
  Moves Finish() && {
    std::ranges::stable_sort(wanted_, {}, [](const Wanted& each) {
      return std::tuple(each.members->copies(), each.move.cause, each.move.bytes);
    });
    for (auto& [move, members] : wanted_) {
      move.obstacle = ObstacleTo(move, *members);
      (move.obstacle == Obstacle::kNone ? moves_.begin : moves_.waiting).push_back(move);
      if (move.obstacle != Obstacle::kNone) continue;
      const bool is_only_change = settled_.insert(move.segment).second;
      SEXTANT_CHECK(is_only_change) << "a second change of group " << move.segment.pg;
      NoteIncoming(move);
    }
    return std::move(moves_);
  }

 private:
  struct Wanted {
    Move move;
    const Members* members;
  };
  struct Incoming {
    uint32_t copies = 0, repairs = 0;  // The copies include the repairs.
    int64_t bytes = 0;                 // that the copies have yet to write
  };

  // Pairs the nodes that leave the zone's part of a group with those that join it. A missing member
  // is paired first, and with a node that answers, so that its repair does not wait.
  std::vector<std::pair<NodeId, NodeId>> Exchanges(const Copyset& present, const Copyset& target,
                                                   int zone, const Members& members) const {
    std::vector<NodeId> from, to;
    for (const NodeId node : present.InZone(zone)) {
      if (!target.Contains(node)) from.push_back(node);
    }
    for (const NodeId node : target.InZone(zone)) {
      if (!present.Contains(node)) to.push_back(node);
    }
    if (from.size() == 2 && members.IsMissing(from[1])) std::swap(from[0], from[1]);
    if (to.size() == 2 && !fleet_.node(to[0]).is_up) std::swap(to[0], to[1]);
    std::vector<std::pair<NodeId, NodeId>> pairs;
    for (size_t i = 0; i < from.size(); ++i) pairs.emplace_back(from[i], to.at(i));
    return pairs;
  }

  Move MoveOf(SegmentId segment, uint64_t bytes, const Members& members, NodeId from,
              NodeId to) const {
    const Node& node = fleet_.node(from);
    const bool is_close =
        members.nodes.Contains(from) &&
        Closeness(node, fleet_.node(members.nodes.PartnerOf(from))) >
            Closeness(fleet_.node(to), fleet_.node(members.nodes.PartnerOf(from)));
    const Cause cause = members.IsMissing(from) || from == to ? Cause::kRepair
                        : node.is_leaving                     ? Cause::kDrain
                        : is_close                            ? Cause::kHost
                                                              : Cause::kBalance;
    return {segment, members.epoch, from, to, cause, bytes};
  }

  void NoteIncoming(const Move& move) {
    SEXTANT_CHECK(move.copied <= move.bytes);
    Incoming& incoming = incoming_[move.to.value()];
    ++incoming.copies;
    incoming.repairs += move.cause == Cause::kRepair ? 1 : 0;
    incoming.bytes += static_cast<int64_t>(move.bytes - move.copied);
  }

  // A repair that placement has not planned continues if it can finish.
  Failure FailureOf(const Move& move, const Members& members, const Copyset& target) const {
    const Node& candidate = fleet_.node(move.to);
    if (!members.is_in_effect) return Failure::kNone;
    if (candidate.silence >= kCandidateTimeout || (candidate.is_leaving && !candidate.is_up)) {
      return Failure::kTargetSilent;
    }
    const bool is_wanted = target.Contains(move.to);
    if (move.cause == Cause::kRepair) {
      const bool is_full = candidate.free < move.bytes - move.copied + candidate.margin();
      return is_full && move.from != move.to && !is_wanted ? Failure::kNoSpace : Failure::kNone;
    }
    // Without a write quorum of the old members, an undo would not take effect.
    if (members.copies() < quorum::kWriteQuorum) return Failure::kNone;
    if (CountOthers(members.missing, move.from) > kSpareMembers) return Failure::kHoldsUpCommits;
    return is_wanted ? Failure::kNone : Failure::kUnwanted;
  }

  // A repair may be the second change beside a move, if the other four members are complete. Those
  // then make each commit, as they would with the move alone.
  bool IsChanging(const Move& move, const Members& members) const {
    if (!members.is_in_effect || settled_.contains(move.segment)) return true;
    if (members.changes.empty()) return false;
    const Change& running = members.changes.front();
    const auto is_replaced = [&](NodeId node) { return node == move.from || node == running.from; };
    return move.cause != Cause::kRepair || members.changes.size() > 1 ||
           running.from == move.from || running.from == move.to ||
           !std::ranges::all_of(members.missing, is_replaced) ||
           !std::ranges::all_of(members.lagging, is_replaced);
  }

  Obstacle ObstacleTo(const Move& move, const Members& members) const {
    const Node& to = fleet_.node(move.to);
    const Incoming& incoming = incoming_[move.to.value()];
    const int missing = CountOthers(members.missing, move.from);
    if (is_out_[to.zone] && !fleet_.node(move.from).is_draining) return Obstacle::kZoneOut;
    if (missing + CountOthers(members.lagging, move.from) > kSpareMembers)
      return Obstacle::kNoQuorum;
    if (missing > 0 && move.cause != Cause::kRepair) return Obstacle::kDegraded;
    if (!to.is_up) return Obstacle::kTargetSilent;
    if (IsChanging(move, members)) return Obstacle::kChanging;
    // The node lets its moves wait for a repair, so they do not count against one.
    const uint32_t copies = move.cause == Cause::kRepair ? incoming.repairs : incoming.copies;
    if (copies >= policy_.copies_per_node) return Obstacle::kThrottle;
    if (to.spare() - incoming.bytes < static_cast<int64_t>(move.bytes)) return Obstacle::kNoSpace;
    return Obstacle::kNone;
  }

  const Fleet& fleet_;
  const Policy& policy_;
  std::array<bool, quorum::kZones> is_out_{};
  std::vector<Incoming> incoming_;  // by node
  std::set<SegmentId> settled_;     // groups in which no further change begins in this step
  std::vector<Wanted> wanted_;
  Moves moves_;
};

}  // namespace

const char* NameOf(Cause cause) {
  static constexpr const char* kNames[] = {"repair", "drain", "host", "balance", "operator"};
  return kNames[static_cast<int>(cause)];
}

Moves NextMoves(const Fleet& fleet, const Policy& policy) {
  Mover mover(fleet, policy);
  for (const Volume& volume : fleet.volumes) {
    for (uint32_t pg = 0; pg < volume.groups.size(); ++pg) {
      const Group& group = volume.groups[pg];
      if (!group.members.has_value() || !group.target.has_value()) continue;
      const Members& members = *group.members;
      if (members.changes.empty() && members.lost.empty() && members.nodes == *group.target)
        continue;
      mover.AddGroup({volume.id, PgId(pg)}, group.bytes, members, *group.target);
    }
  }
  return std::move(mover).Finish();
}

}  // namespace sextant::placement
