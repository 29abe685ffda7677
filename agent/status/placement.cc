// See placement.h.
#include "agent/status/placement.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

using v1::PlacementReport;
using ReportedNode = PlacementReport::Node;
using ReportedMove = PlacementReport::Move;

// Some storage nodes together.
struct NodeTotals {
  std::map<ReportedNode::State, uint32_t> states;
  uint64_t nodes = 0, segments = 0;
  uint64_t capacity = 0, stored = 0;  // of those whose use is known, and that are not drained

  void Add(const ReportedNode& node) {
    ++states[node.state()];
    ++nodes;
    segments += node.segments();
    if (!IsUseKnown(node) || node.state() == ReportedNode::DRAINED) return;
    capacity += node.capacity_bytes();
    stored += node.stored_bytes();
  }
};

std::map<std::string, NodeTotals> TotalsByZone(const PlacementReport& report) {
  std::map<std::string, NodeTotals> zones;
  for (const ReportedNode& node : report.nodes()) zones[node.zone()].Add(node);
  return zones;
}

// Rounded down, so that 100 means all.
uint64_t PercentOf(uint64_t part, uint64_t whole) { return whole == 0 ? 0 : 100 * part / whole; }

// Sizes are estimates, so a move may copy more.
uint64_t CopiedPercent(const ReportedMove& move) {
  return PercentOf(std::min(move.copied_bytes(), move.bytes()), move.bytes());
}

std::string UseText(uint64_t stored, uint64_t capacity) {
  if (capacity == 0) return "unknown";
  return Text(PercentOf(stored, capacity), " % (", SizeText(stored), " of ", SizeText(capacity),
              ")");
}

std::string UseText(const ReportedNode& node) {
  return IsUseKnown(node) ? UseText(node.stored_bytes(), node.capacity_bytes()) : "unknown";
}

// "up", "silent", "lost", "draining" or "drained".
std::string PlacementStateName(ReportedNode::State state) {
  const std::string& name = ReportedNode::State_Name(state);
  return name.empty() ? "unknown" : absl::AsciiStrToLower(name);
}

// "11 up, 1 silent".
std::string StatesText(const NodeTotals& totals) {
  std::vector<std::string> parts;
  for (const auto& [state, count] : totals.states) {
    parts.push_back(Text(count, " ", PlacementStateName(state)));
  }
  return absl::StrJoin(parts, ", ");
}

std::string LabelledLine(const char* label, const std::string& text) {
  return absl::StrFormat("%-8s %s\n", label, Printable(text));
}

std::string FleetLines(const PlacementReport& report) {
  if (report.nodes().empty()) return LabelledLine("fleet", "no storage nodes");
  NodeTotals totals;
  std::vector<uint64_t> uses;
  for (const ReportedNode& node : report.nodes()) {
    totals.Add(node);
    if (node.state() != ReportedNode::UP || node.capacity_bytes() == 0) continue;
    uses.push_back(PercentOf(node.stored_bytes(), node.capacity_bytes()));
  }
  std::string use = UseText(totals.stored, totals.capacity);
  if (!uses.empty()) {
    use += Text(", by node ", std::ranges::min(uses), " to ", std::ranges::max(uses), " %");
  }
  const std::string nodes = Counted(totals.nodes, "storage node", "storage nodes");
  return LabelledLine("fleet", Text(nodes, ": ", StatesText(totals))) + LabelledLine("use", use);
}

// Names at most `most_databases` of those that are not observed.
std::string GroupLines(const PlacementReport& report, int most_databases) {
  std::vector<std::string> parts;
  for (int copies = report.groups_by_copies_size() - 1; copies >= 0; --copies) {
    if (report.groups_by_copies(copies) == 0) continue;
    parts.push_back(
        Text(report.groups_by_copies(copies), " with ", Counted(copies, "copy", "copies")));
  }
  std::string text =
      LabelledLine("groups", parts.empty() ? "none observed" : absl::StrJoin(parts, ", "));
  const auto& databases = report.unobserved();
  if (databases.empty()) return text;
  const int named = std::min(databases.size(), most_databases);
  std::string names = absl::StrJoin(databases.begin(), databases.begin() + named, ", ");
  if (named < databases.size()) names += Text(" and ", databases.size() - named, " more");
  return text + LabelledLine("unknown", Text("the groups of ", names, ": no writer answers"));
}

// Says how many of `total` a table lacks.
std::string RestLine(uint64_t total, uint64_t listed) {
  return total > listed ? Text("and ", total - listed, " more\n") : "";
}

std::string ZoneUseTable(const PlacementReport& report) {
  std::vector<TextRow> rows = {{"zone", "nodes", "use", "segments"}};
  for (const auto& [zone, totals] : TotalsByZone(report)) {
    rows.push_back(
        {zone, StatesText(totals), UseText(totals.stored, totals.capacity), Text(totals.segments)});
  }
  return AlignedRows(rows);
}

std::string NodeUseTable(const PlacementReport& report) {
  std::vector<TextRow> rows = {
      {"node", "machine", "zone", "state", "use", "segments", "leaving", "arriving"}};
  for (const ReportedNode& node : report.nodes()) {
    rows.push_back({node.name(), node.machine(), node.zone(), PlacementStateName(node.state()),
                    UseText(node), Text(node.segments()), Text(node.leaving()),
                    Text(node.arriving())});
  }
  std::ranges::stable_sort(rows.begin() + 1, rows.end(), {},
                           [](const TextRow& row) { return row[2]; });
  return AlignedRows(rows);
}

std::string RiskTable(const PlacementReport& report) {
  if (report.at_risk().empty()) return "";
  std::vector<TextRow> rows = {{"at risk", "pg", "copies"}};
  for (const PlacementReport::Group& group : report.at_risk()) {
    rows.push_back({group.database(), Text(group.pg()), Text(group.copies())});
  }
  uint64_t total = 0;
  for (int copies = 0; copies < std::min(quorum::kMembers, report.groups_by_copies_size());
       ++copies) {
    total += report.groups_by_copies(copies);
  }
  return Text("\n", AlignedRows(rows), RestLine(total, report.at_risk_size()));
}

std::string MoveTable(const std::vector<ReportedMove>& moves) {
  if (moves.empty()) return "";
  std::vector<TextRow> rows = {{"moving", "pg", "from", "to", "cause", "copied"}};
  for (const ReportedMove& move : moves) {
    rows.push_back({move.database(), Text(move.pg()), move.from(), move.to(), move.cause(),
                    Text(CopiedPercent(move), " % of ", SizeText(move.bytes()))});
  }
  return "\n" + AlignedRows(rows);
}

nlohmann::ordered_json ZoneUseJson(const std::string& zone, const NodeTotals& totals) {
  nlohmann::ordered_json states = nlohmann::ordered_json::object();
  for (const auto& [state, count] : totals.states) states[PlacementStateName(state)] = count;
  return {{"name", zone},
          {"nodes", std::move(states)},
          {"capacity_bytes", totals.capacity},
          {"stored_bytes", totals.stored},
          {"segments", totals.segments}};
}

nlohmann::ordered_json MoveJson(const ReportedMove& move) {
  return {{"database", move.database()},
          {"pg", move.pg()},
          {"from", move.from()},
          {"to", move.to()},
          {"cause", move.cause()},
          {"bytes", move.bytes()},
          {"copied_bytes", move.copied_bytes()},
          {"copied_percent", CopiedPercent(move)}};
}

}  // namespace

bool IsUseKnown(const ReportedNode& node) {
  return node.state() != ReportedNode::SILENT && node.state() != ReportedNode::LOST;
}

std::string MovesLeftText(const PlacementReport& report) {
  if (report.moves_left() == 0) {
    return report.unobserved().empty() ? "no moves left" : "no moves known";
  }
  const std::string time =
      report.has_seconds_left()
          ? "about " +
                absl::FormatDuration(absl::Seconds(std::max<uint64_t>(report.seconds_left(), 1)))
          : "time unknown";
  return Text(Counted(report.moves_left(), "move", "moves"), " left (",
              SizeText(report.bytes_left()), "), ", report.moves_under_way(), " under way, ", time);
}

std::string DrawPlacement(const PlacementReport& report) {
  std::string text = Text(
      FleetLines(report), GroupLines(report, report.unobserved_size()),
      LabelledLine("moves", MovesLeftText(report)),
      LabelledLine("copysets", Text(report.copysets(), " (limit ", report.max_copysets(), ")")));
  for (const std::string& trouble : report.troubles()) text += LabelledLine("warning", trouble);
  text += Text("\n", ZoneUseTable(report), "\n", NodeUseTable(report), RiskTable(report));
  if (report.moves().empty()) return text;
  return Text(text, MoveTable({report.moves().begin(), report.moves().end()}),
              RestLine(report.moves_under_way(), report.moves_size()));
}

std::string DrawPlacementSummary(const PlacementReport& report) {
  constexpr int kMostNamed = 3;
  std::string text = FleetLines(report) + GroupLines(report, kMostNamed);
  if (report.moves_left() > 0) text += LabelledLine("moves", MovesLeftText(report));
  for (int i = 0; i < std::min(report.troubles_size(), kMostNamed); ++i) {
    text += LabelledLine("warning", report.troubles(i));
  }
  if (report.troubles_size() <= kMostNamed) return text;
  return text + LabelledLine("warning", Text(report.troubles_size() - kMostNamed,
                                             " more: see `sextant fleet status`"));
}

std::string DrawPlacementNode(const PlacementReport& report, const ReportedNode& node) {
  const std::string machine =
      node.machine().empty() ? "of a removed machine" : "on " + node.machine();
  std::string use = UseText(node);
  if (IsUseKnown(node) && node.leaving() + node.arriving() > 0) {
    use += Text(", ", SizeText(node.planned_bytes()), " after the moves");
  }
  std::string text =
      Text(LabelledLine("node", Text(node.name(), " ", machine, " in zone ", node.zone(), ": ",
                                     PlacementStateName(node.state()))),
           LabelledLine("use", use),
           LabelledLine("segments", Text(node.segments(), ", ", node.leaving(), " leaving, ",
                                         node.arriving(), " arriving")),
           LabelledLine("copysets", Text(node.copysets())));
  for (const std::string& reason : node.reasons()) text += LabelledLine("reason", reason);
  std::vector<ReportedMove> moves;
  for (const ReportedMove& move : report.moves()) {
    if (move.from() == node.name() || move.to() == node.name()) moves.push_back(move);
  }
  return text + MoveTable(moves);
}

nlohmann::ordered_json PlacementNodeJson(const ReportedNode& node) {
  using Json = nlohmann::ordered_json;
  return {{"name", node.name()},
          {"machine", node.machine()},
          {"zone", node.zone()},
          {"state", PlacementStateName(node.state())},
          {"capacity_bytes", node.capacity_bytes()},
          {"stored_bytes", IsUseKnown(node) ? Json(node.stored_bytes()) : Json()},
          {"planned_bytes", node.planned_bytes()},
          {"segments", node.segments()},
          {"leaving", node.leaving()},
          {"arriving", node.arriving()},
          {"copysets", node.copysets()},
          {"reasons", node.reasons()}};
}

nlohmann::ordered_json PlacementJson(const PlacementReport& report) {
  using Json = nlohmann::ordered_json;
  Json zones = Json::array(), nodes = Json::array(), at_risk = Json::array(), moves = Json::array();
  for (const auto& [zone, totals] : TotalsByZone(report))
    zones.push_back(ZoneUseJson(zone, totals));
  for (const ReportedNode& node : report.nodes()) nodes.push_back(PlacementNodeJson(node));
  for (const PlacementReport::Group& group : report.at_risk()) {
    at_risk.push_back(
        {{"database", group.database()}, {"pg", group.pg()}, {"copies", group.copies()}});
  }
  for (const ReportedMove& move : report.moves()) moves.push_back(MoveJson(move));
  return {{"zones", std::move(zones)},
          {"nodes", std::move(nodes)},
          {"groups_by_copies", report.groups_by_copies()},
          {"at_risk", std::move(at_risk)},
          {"unobserved", report.unobserved()},
          {"moves", std::move(moves)},
          {"moves_under_way", report.moves_under_way()},
          {"moves_left", report.moves_left()},
          {"bytes_left", report.bytes_left()},
          {"seconds_left", report.has_seconds_left() ? Json(report.seconds_left()) : Json()},
          {"copysets", report.copysets()},
          {"max_copysets", report.max_copysets()},
          {"troubles", report.troubles()}};
}

}  // namespace sextant::cli
