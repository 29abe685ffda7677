// See placement_report.h.
#include "agent/core/placement_report.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "agent/placement/layout.h"
#include "common/base/message_parts.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

using placement::Obstacle;
using NodeReport = v1::PlacementReport::Node;

// Every exchange between agents carries the report.
constexpr int kMostListed = 32;

const char* ObstacleText(Obstacle obstacle) {
  switch (obstacle) {
    case Obstacle::kNoQuorum:
      return "fewer than four of the other copies are complete: start the silent nodes, or run "
             "`sextant volume repair`";
    case Obstacle::kDegraded:
      return "another copy is missing, and must return or be replaced first";
    case Obstacle::kZoneOut:
      return "most of the zone is silent";
    case Obstacle::kTargetSilent:
      return "the new node does not answer";
    case Obstacle::kNoSpace:
      return "the new node lacks the free space for now";
    case Obstacle::kChanging:
      return "another member of the group is being replaced";
    case Obstacle::kThrottle:
      return "the new node is copying as many segments as --copies-per-node allows";
    case Obstacle::kNone:
      break;
  }
  return "";
}

class PlacementReporter {
 public:
  PlacementReporter(FleetView* view, const placement::Policy& policy)
      : view_(*view), layout_(&view->fleet, policy) {}

  v1::PlacementReport Report(const placement::Moves& moves) && {
    for (placement::NodeId id; id.value() < view_.fleet.nodes.size(); id = id.Next()) AddNode(id);
    CountGroups();
    AddDatabases();
    AddMoves(moves);
    for (placement::NodeId id; id.value() < view_.fleet.nodes.size(); id = id.Next()) Explain(id);
    ExplainWaits(moves);
    report_.set_copysets(static_cast<uint32_t>(layout_.copysets().size()));
    report_.set_max_copysets(static_cast<uint32_t>(layout_.max_copysets()));
    return std::move(report_);
  }

 private:
  NodeReport& NodeAt(placement::NodeId id) { return report_.mutable_nodes()->begin()[id.value()]; }

  void AddNode(placement::NodeId id) {
    const placement::Node& node = view_.fleet.node(id);
    NodeReport& shown = *report_.add_nodes();
    shown.set_name(node.name);
    shown.set_machine(node.machine);
    shown.set_zone(view_.zones[node.zone]);
    shown.set_state(node.is_draining && view_.fleet.IsDrained(id) ? NodeReport::DRAINED
                    : !node.is_up      ? node.is_leaving ? NodeReport::LOST : NodeReport::SILENT
                    : node.is_draining ? NodeReport::DRAINING
                                       : NodeReport::UP);
    shown.set_capacity_bytes(node.capacity);
    shown.set_stored_bytes(node.stored);
    shown.set_planned_bytes(static_cast<uint64_t>(layout_.Planned(id)));
    shown.set_copysets(static_cast<uint32_t>(layout_.CopysetsOf(id).size()));
  }

  void CountGroups() {
    report_.mutable_groups_by_copies()->Resize(quorum::kMembers + 1, 0);
    std::vector<std::tuple<int, size_t, uint32_t>> at_risk;
    for (size_t i = 0; i < view_.databases.size(); ++i) {
      const placement::Volume& volume = view_.fleet.volumes[i];
      if (!volume.is_observed()) report_.add_unobserved(view_.databases[i]);
      for (uint32_t pg = 0; pg < volume.groups.size(); ++pg) {
        const std::optional<placement::Members>& members = volume.groups[pg].members;
        if (!members.has_value()) continue;
        const int copies = members->copies();
        report_.set_groups_by_copies(copies, report_.groups_by_copies(copies) + 1);
        if (copies < quorum::kMembers) at_risk.emplace_back(copies, i, pg);
        for (const placement::NodeId id : members->nodes.nodes()) {
          NodeAt(id).set_segments(NodeAt(id).segments() + 1);
        }
      }
    }
    std::ranges::sort(at_risk);
    at_risk.resize(std::min<size_t>(at_risk.size(), kMostListed));
    for (const auto& [copies, database, pg] : at_risk) {
      v1::PlacementReport::Group& group = *report_.add_at_risk();
      group.set_database(view_.databases[database]);
      group.set_pg(pg);
      group.set_copies(static_cast<uint32_t>(copies));
    }
  }

  void AddDatabases() {
    for (size_t i = 0; i < view_.databases.size(); ++i) {
      const placement::Volume& volume = view_.fleet.volumes[i];
      if (!volume.is_observed()) continue;
      v1::PlacementReport::Database& database = *report_.add_databases();
      database.set_name(view_.databases[i]);
      for (const placement::Group& group : volume.groups) {
        database.set_bytes(database.bytes() + group.bytes);
      }
    }
  }

  void AddMoves(const placement::Moves& moves) {
    for (const auto* list : {&moves.under_way, &moves.begin, &moves.waiting}) {
      for (const placement::Move& move : *list) {
        report_.set_moves_left(report_.moves_left() + 1);
        report_.set_bytes_left(report_.bytes_left() + move.bytes - move.copied);
        NodeAt(move.from).set_leaving(NodeAt(move.from).leaving() + 1);
        NodeAt(move.to).set_arriving(NodeAt(move.to).arriving() + 1);
        if (list == &moves.under_way) ListMove(move);
      }
    }
  }

  void ListMove(const placement::Move& move) {
    report_.set_moves_under_way(report_.moves_under_way() + 1);
    if (report_.moves_size() == kMostListed) return;
    v1::PlacementReport::Move& shown = *report_.add_moves();
    shown.set_database(view_.NameOf(move.segment.volume));
    shown.set_pg(move.segment.pg.value());
    shown.set_from(view_.NameOf(move.from));
    shown.set_to(view_.NameOf(move.to));
    shown.set_cause(NameOf(move.cause));
    shown.set_bytes(move.bytes);
    shown.set_copied_bytes(move.copied);
  }

  std::string WhySilentNodeStays(const placement::Node& node) const {
    const absl::Duration after = layout_.policy().replace_after;
    const auto others = std::ranges::count_if(view_.fleet.nodes, [&node](const auto& other) {
      return other.zone == node.zone && other.takes_segments();
    });
    const std::string remedy =
        others >= 2 ? Text(" `sextant node drain ", node.name, "` replaces it at once")
                    : " To replace it, the zone needs another machine";
    if (view_.fleet.IsZoneOut(node.zone)) {
      return Text("most of zone ", view_.zones[node.zone],
                  " is silent, so none of its nodes is replaced.", remedy);
    }
    if (after == absl::ZeroDuration()) return Text("automatic replacement is off.", remedy);
    return Text("it has been silent for ", WholeSeconds(node.silence), ", and is replaced after ",
                WholeSeconds(after), ".", remedy);
  }

  std::string WhyNothingMoves(placement::NodeId id) const {
    if (!layout_.policy().balances) return "balancing is off: see `sextant fleet set`";
    const int zone = view_.fleet.node(id).zone;
    const double excess = layout_.Load(id) - layout_.MeanLoad(zone);
    if (std::abs(excess) <= layout_.Tolerance(zone)) return "it has about its share of its zone";
    return Text("it has ", excess > 0 ? "more" : "less",
                " than its share of its zone, but no move would help. A group may be too large, "
                "lack a copy, or come to have two copies on one host");
  }

  void Explain(placement::NodeId id) {
    const placement::Node& node = view_.fleet.node(id);
    NodeReport& shown = NodeAt(id);
    if (node.is_leaving) {
      size_t staying = 0;
      for (const placement::Copyset& each : layout_.CopysetsOf(id)) {
        staying += layout_.copysets().at(each).items.size();
      }
      if (shown.segments() == 0) shown.add_reasons("no group that is observed has it as a member");
      if (staying == 0) return;
      shown.add_reasons(Text("no other node of zone ", view_.zones[node.zone], " can take ",
                             Counted(staying, "segment", "segments"),
                             ": start another machine there"));
    } else if (!node.is_up) {
      shown.add_reasons(WhySilentNodeStays(node));
    } else if (layout_.Headroom(id) < 0) {
      shown.add_reasons(Text("its disk is nearly full, and no other node of zone ",
                             view_.zones[node.zone],
                             " has free space: start another machine there"));
    } else if (shown.leaving() + shown.arriving() == 0) {
      shown.add_reasons(WhyNothingMoves(id));
    }
  }

  // One line for each node and obstacle, with the most urgent move as its example.
  void ExplainWaits(const placement::Moves& moves) {
    std::map<std::pair<placement::NodeId, Obstacle>, std::pair<const placement::Move*, size_t>>
        waits;
    for (const placement::Move& move : moves.waiting) {
      for (const placement::NodeId node : {move.from, move.to}) {
        ++waits.try_emplace({node, move.obstacle}, &move, 0).first->second.second;
      }
    }
    for (const auto& [place, wait] : waits) {
      const placement::Move& move = *wait.first;
      NodeAt(place.first)
          .add_reasons(Text(Counted(wait.second, "segment", "segments"),
                            wait.second == 1 ? " waits" : " wait", ", such as group ",
                            move.segment.pg, " of ", view_.NameOf(move.segment.volume), " from ",
                            view_.NameOf(move.from), " to ", view_.NameOf(move.to), ", because ",
                            ObstacleText(place.second)));
    }
    std::set<placement::NodeId> refused;
    for (const placement::Move& move : moves.begin) refused.insert({move.from, move.to});
    for (const placement::NodeId node : refused) {
      NodeAt(node).add_reasons(
          "a writer has not begun a move: `sextant fleet status` shows its error");
    }
    for (const placement::Move& move : moves.under_way) {
      if (move.cause != placement::Cause::kOperator) continue;
      NodeAt(move.from).add_reasons(Text("an operator holds the move of group ", move.segment.pg,
                                         " of ", view_.NameOf(move.segment.volume),
                                         ": see `sextant segment status`"));
    }
  }

  const FleetView& view_;
  const placement::Layout layout_;
  v1::PlacementReport report_;
};

}  // namespace

v1::PlacementReport ReportOnPlacement(FleetView view, const placement::Policy& policy,
                                      const placement::Moves& moves) {
  return PlacementReporter(&view, policy).Report(moves);
}

}  // namespace sextant::fleet
