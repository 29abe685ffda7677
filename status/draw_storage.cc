// See draw_storage.h.
#include "status/draw_storage.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/protocol/lag_limit.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"
#include "status/local_nodes.h"

namespace sextant::cli {
namespace {

// Of a volume that is spread over many nodes: the nodes of a zone, the copysets and the changes
// that are listed.
constexpr size_t kMostListed = 5;

struct Span {
  std::string text;
  Tone tone = Tone::kPlain;
};

bool IsSpread(const admin::ClusterStatus& cluster) {
  return cluster.has_agents || cluster.copysets.size() > 1;
}

// The alert SextantCommitsWait has the same limit.
constexpr double kLongWaitSeconds = 5;

Tone ToneOfQuorum(int members) {
  return members > quorum::kWriteQuorum    ? Tone::kGood
         : members == quorum::kWriteQuorum ? Tone::kWarning
                                           : Tone::kBad;
}

Tone ToneOfSegment(const std::string& name) {
  if (name == admin::kArrivingState) return Tone::kPlain;
  const std::optional<MemberState> state = ParseMemberState(name);
  if (state == MemberState::kStreaming) return Tone::kGood;
  const bool is_passing =
      !state || state == MemberState::kBehind || state == MemberState::kRaisingEpoch;
  return is_passing ? Tone::kWarning : Tone::kBad;
}

// The one segment of a node.
std::vector<Span> SegmentLines(const admin::SegmentView& segment) {
  std::string numbers = segment.scl ? Text("  SCL ", *segment.scl) : "  SCL ?";
  if (segment.lag) numbers += Text("  lag ", *segment.lag);
  return {{"  " + segment.state, ToneOfSegment(segment.state)}, {numbers}};
}

// Many segments of a node: how many in which state, the shortest and the one most behind.
std::vector<Span> SummaryLines(const std::vector<admin::SegmentView>& segments) {
  std::map<std::string, int> by_state;
  const admin::SegmentView* lowest = nullptr;
  const admin::SegmentView* worst = nullptr;
  for (const admin::SegmentView& segment : segments) {
    ++by_state[segment.state];
    if (segment.scl && (lowest == nullptr || *segment.scl < *lowest->scl)) lowest = &segment;
    if (segment.lag && (worst == nullptr || *segment.lag > *worst->lag)) worst = &segment;
  }
  std::vector<Span> lines;
  for (const auto& [state, count] : by_state) {
    lines.push_back(
        {Text("  ", count, "/", segments.size(), " PGs ", state), ToneOfSegment(state)});
  }
  lines.push_back({lowest == nullptr ? "  SCL ?" : Text("  SCL min ", *lowest->scl)});
  if (worst != nullptr) {
    std::string lag = Text("  lag max ", *worst->lag);
    if (*worst->lag > 0) lag += Text(" (pg ", worst->pg, ")");
    lines.push_back({lag});
  }
  return lines;
}

std::vector<Span> NodeLines(const admin::StorageNodeView& node) {
  std::vector<Span> lines;
  const bool runs = IsProcessIn(node, ProcessState::kRunning);
  const bool is_paused = IsProcessIn(node, ProcessState::kPaused);
  if (node.process.empty()) {
    lines.push_back({node.name, Tone::kBold});
  } else {
    lines.push_back({Text(node.name, "  ", node.process), runs        ? Tone::kGood
                                                          : is_paused ? Tone::kWarning
                                                                      : Tone::kBad});
  }
  if (!node.answers && (runs || is_paused)) {
    lines.push_back({runs ? "  " + node.error : "  does not answer", Tone::kWarning});
  }
  if (node.segments.empty()) {
    lines.push_back({node.answers ? "  no segment" : "  segments unknown", Tone::kFaint});
    return lines;
  }
  const std::vector<Span> segments =
      node.segments.size() == 1 ? SegmentLines(node.segments[0]) : SummaryLines(node.segments);
  lines.insert(lines.end(), segments.begin(), segments.end());
  return lines;
}

// A node that was not polled is judged by the writer's view of its segments.
bool IsDown(const admin::StorageNodeView& node) {
  if (node.answers || !node.error.empty()) return !node.answers;
  return std::ranges::all_of(node.segments, [](const admin::SegmentView& segment) {
    return ParseMemberState(segment.state) == MemberState::kDown;
  });
}

struct Zone {
  std::string name;
  bool is_down = true;
  std::vector<Span> lines = {};

  Span Title() const {
    return {is_down ? name + " DOWN" : name, is_down ? Tone::kBad : Tone::kBold};
  }
};

bool HasFault(const admin::StorageNodeView& node) {
  return !node.error.empty() ||
         std::ranges::any_of(node.segments, [](const admin::SegmentView& segment) {
           return ParseMemberState(segment.state) != MemberState::kStreaming &&
                  segment.state != admin::kArrivingState && segment.state != "idle";
         });
}

// A zone with many nodes lists some of those with a fault, and counts the rest.
Zone ZoneOf(const std::string& name, const admin::ClusterStatus& cluster) {
  std::vector<const admin::StorageNodeView*> nodes;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    if (node.zone == name) nodes.push_back(&node);
  }
  const bool lists_all = !IsSpread(cluster) || nodes.size() <= kMostListed;
  Zone zone{name};
  size_t faulty = 0, well = 0;
  for (const admin::StorageNodeView* node : nodes) {
    zone.is_down &= IsDown(*node);
    if (!lists_all && !HasFault(*node)) {
      ++well;
    } else if (lists_all || ++faulty <= kMostListed) {
      const std::vector<Span> lines = NodeLines(*node);
      zone.lines.insert(zone.lines.end(), lines.begin(), lines.end());
    }
  }
  if (faulty > kMostListed) {
    zone.lines.push_back({Text(faulty - kMostListed, " more with a fault"), Tone::kBad});
  }
  if (well > 0) zone.lines.push_back({Counted(well, "node", "nodes") + " without a fault"});
  if (const auto others = cluster.other_nodes.find(name); others != cluster.other_nodes.end()) {
    zone.lines.push_back({Counted(others->second, "other node", "other nodes"), Tone::kFaint});
  }
  return zone;
}

std::vector<Zone> Zones(const admin::ClusterStatus& cluster) {
  std::vector<Zone> zones;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    if (zones.empty() || zones.back().name != node.zone)
      zones.push_back(ZoneOf(node.zone, cluster));
  }
  return zones;
}

// The names of the nodes that answer and have a segment in this state; empty if there are none.
std::string NodesIn(MemberState state, const admin::ClusterStatus& cluster) {
  const auto is_in_state = [state](const admin::SegmentView& segment) {
    return ParseMemberState(segment.state) == state;
  };
  std::vector<std::string> names;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    if (!IsDown(node) && std::ranges::any_of(node.segments, is_in_state))
      names.push_back(node.name);
  }
  return absl::StrJoin(names, ", ");
}

// Whether a write quorum would be missing even if no disk were full.
bool LacksCopies(const admin::ClusterStatus& cluster) {
  return cluster.reachable_members.value_or(quorum::kMembers) < quorum::kWriteQuorum;
}

std::string Repeat(const std::string& piece, size_t count) {
  std::string text;
  for (size_t i = 0; i < count; ++i) text += piece;
  return text;
}

size_t WidthOf(const Span& span) { return Printable(span.text).size(); }

// One row of a zone's box, which has `inner` by `height` characters inside its frame.
void DrawBoxRow(const Zone& zone, size_t row, size_t inner, size_t height, bool utf8, Canvas* out) {
  const std::string bar = utf8 ? "─" : "-", side = utf8 ? "│" : "|";
  if (row == 0) {
    const Span title = zone.Title();
    out->Add(utf8 ? "┌ " : "+ ").Add(title.text, title.tone);
    out->Add(" " + Repeat(bar, inner - WidthOf(title)) + (utf8 ? "┐" : "+"));
  } else if (row <= height) {
    const Span line = row <= zone.lines.size() ? zone.lines[row - 1] : Span{};
    out->Add(side + " ").Add(line.text, line.tone);
    out->Add(std::string(inner - WidthOf(line) + 1, ' ') + side);
  } else {
    out->Add((utf8 ? "└" : "+") + Repeat(bar, inner + 2) + (utf8 ? "┘" : "+"));
  }
}

void DrawCopysets(const std::vector<admin::CopysetView>& copysets, Canvas* out) {
  if (copysets.size() < 2) return;
  const size_t listed = std::min(copysets.size(), kMostListed);
  for (const admin::CopysetView& copyset : std::span(copysets).first(listed)) {
    out->Add("copyset  ");
    out->Add(Text(copyset.streaming_members, " of ", quorum::kMembers),
             ToneOfQuorum(copyset.streaming_members));
    out->Add(Text("  ", absl::StrJoin(copyset.nodes, " "), "  ",
                  Counted(copyset.pgs.size(), "group", "groups")));
    out->EndLine();
  }
  if (listed == copysets.size()) return;
  out->AddNote(Text("and ", copysets.size() - listed, " more with at least ",
                    copysets[listed].streaming_members, " of ", quorum::kMembers));
}

void DrawChanges(const admin::ClusterStatus& cluster, Canvas* out) {
  const size_t all = cluster.changes.size();
  const size_t listed = IsSpread(cluster) ? std::min(all, kMostListed) : all;
  for (const admin::ChangeView& change : std::span(cluster.changes).first(listed)) {
    out->Add(Text("change   pg ", change.pg, "  ", admin::DescribeChange(change))).EndLine();
  }
  if (listed < all) out->AddNote(Text("and ", all - listed, " more: see `sextant segment status`"));
}

// A member that returns copies without a change.
void DrawCopies(const admin::ClusterStatus& cluster, Canvas* out) {
  size_t count = 0;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    for (const admin::SegmentView& segment : node.segments) {
      const auto is_its_change = [&](const admin::ChangeView& change) {
        return change.pg == segment.pg && change.progress.to() == node.name;
      };
      if (!segment.rebuilt_percent || std::ranges::any_of(cluster.changes, is_its_change)) continue;
      if (++count > kMostListed) continue;
      out->Add(Text("copy     pg ", segment.pg, "  ", node.name, ": ",
                    admin::DescribeCopy(*segment.rebuilt_percent,
                                        segment.status.rebuild().bytes_copied(),
                                        segment.seconds_left)))
          .EndLine();
    }
  }
  if (count > kMostListed) out->AddNote(Text("and ", count - kMostListed, " more"));
}

std::string SourcesText(const admin::RepairView& repair) {
  std::vector<std::string> parts;
  const auto add = [&parts](uint64_t bytes, const std::string& source) {
    if (bytes > 0) parts.push_back(Text(SizeText(bytes), " ", source));
  };
  add(repair.from_writer, "from the writer");
  for (const auto& [peer, bytes] : repair.from_peer_logs) {
    add(bytes, Text("by gossip from the log of ", peer));
  }
  add(repair.from_pages, "of pages copied from peers");
  return absl::StrJoin(parts, ", ");
}

void DrawRepairs(const admin::ClusterStatus& cluster, Canvas* out) {
  size_t count = 0;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    const std::optional<admin::RepairView> repair = admin::RepairOf(node);
    if (!repair || ++count > kMostListed) continue;
    out->Add(Text("repair   ", node.name, " got ", SourcesText(*repair))).EndLine();
  }
  if (count > kMostListed) out->AddNote(Text("and ", count - kMostListed, " more"));
}

void DrawLateScrub(const admin::ClusterStatus& cluster, Canvas* out) {
  const auto latest =
      std::ranges::max_element(cluster.nodes, {}, &admin::StorageNodeView::late_scrub_seconds);
  if (latest == cluster.nodes.end() || latest->late_scrub_seconds == 0) return;
  out->Add(Text("scrub    ", latest->name, " verifies its data only every ",
                WholeSeconds(absl::Seconds(latest->late_scrub_seconds)),
                ": raise --scrub-rate, or --scrub-interval-s"))
      .EndLine();
}

std::string AlertOnLag(const v1::ComputeStatus& writer) {
  std::set<std::string> nodes;
  double lag = 0, catch_up = 0;
  for (const v1::PgProgress& pg : writer.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      if (absl::Seconds(member.lag_seconds()) <= protocol::kMaxLag) continue;
      nodes.insert(member.node());
      lag = std::max(lag, member.lag_seconds());
      catch_up = std::max(catch_up, member.catch_up_seconds());
    }
  }
  if (nodes.empty()) return "";
  return Text(absl::StrJoin(nodes, ", "), nodes.size() == 1 ? " lags" : " lag", " by ",
              std::lround(lag), " s, so the loss of another zone can stop commits",
              catch_up >= 1 ? Text(" for about ", std::lround(catch_up), " s") : "");
}

// Only the writer knows whether it can commit. The number of copies gives the margin.
std::string AlertOnCommits(const admin::ClusterStatus& cluster) {
  const v1::ComputeStatus& writer = cluster.writer.status;
  const char* const work =
      rpc::RoleOf(writer) == RoleKind::kMirror ? "replication to this region" : "commits";
  const absl::Status verdict = rpc::CanCommit(writer);
  if (absl::IsDataLoss(verdict)) return Text("copies are ahead of the volume, which stops ", work);
  if (writer.has_blocked_pg()) return Text("too few copies for ", work);
  if (!verdict.ok()) return Text(cluster.writer.name, " cannot commit: ", View(verdict.message()));
  const int members = cluster.streaming_members.value_or(quorum::kMembers);
  if (members > quorum::kWriteQuorum) return "";
  if (members == quorum::kWriteQuorum) return Text("one more loss stops ", work);
  return LacksCopies(cluster) ? "too few copies are known to be up to date"
                              : "disks are full, so the database cannot grow";
}

}  // namespace

void DrawHeadline(const admin::ClusterStatus& cluster, Canvas* out) {
  std::vector<std::string> alerts = admin::StuckNodes(cluster);
  // A node that rejects the login may well be the writer.
  if (!rpc::IsOpen(cluster.writer.status) && !admin::IsLoginRejected(cluster.refusal)) {
    alerts.emplace_back("no node that answers accepts commits");
  }
  for (const Zone& zone : Zones(cluster)) {
    if (!zone.is_down) continue;
    alerts.push_back(cluster.other_nodes.contains(zone.name)
                         ? Text("the database's nodes in zone ", zone.name, " are down")
                         : Text("zone ", zone.name, " is down"));
  }
  if (const std::string stalled = NodesIn(MemberState::kStalled, cluster); !stalled.empty()) {
    alerts.push_back("stalled: " + stalled);
  }
  if (std::string alert = AlertOnLag(cluster.writer.status); !alert.empty())
    alerts.push_back(alert);
  if (std::string alert = AlertOnCommits(cluster); !alert.empty()) alerts.push_back(alert);
  for (const admin::ComputeNodeView& node : cluster.readers) {
    if (node.status.reader().is_lagging())
      alerts.push_back(node.name + " lags, and shows old data");
    if (rpc::CanCommit(node.status).ok()) continue;
    alerts.push_back(Text(node.name, " cannot commit: it still leads epoch ", node.status.epoch()));
  }
  if (const double wait = cluster.writer.status.wait_seconds(); wait >= kLongWaitSeconds) {
    alerts.push_back(Text("no commit has become durable for ", static_cast<int>(wait), " s"));
  }
  if (!alerts.empty()) out->Add("alert    " + absl::StrJoin(alerts, "; "), Tone::kBad).EndLine();
}

void DrawZones(const admin::ClusterStatus& cluster, const DrawStyle& style, Canvas* out) {
  const std::vector<Zone> zones = Zones(cluster);
  size_t inner = 22, tallest = 0;
  for (const Zone& zone : zones) {
    tallest = std::max(tallest, zone.lines.size());
    inner = std::max(inner, WidthOf(zone.Title()));
    for (const Span& line : zone.lines) inner = std::max(inner, WidthOf(line));
  }
  const bool fits = (inner + 5) * zones.size() <= static_cast<size_t>(style.width) + 1;
  const size_t abreast = fits ? zones.size() : 1;
  for (size_t first = 0; first < zones.size(); first += abreast) {
    const size_t height = fits ? tallest : zones[first].lines.size();
    for (size_t row = 0; row < height + 2; ++row) {
      for (size_t i = first; i < first + abreast; ++i) {
        if (i > first) out->Add(" ");
        DrawBoxRow(zones[i], row, inner, height, style.utf8, out);
      }
      out->EndLine();
    }
  }
}

void DrawQuorum(const admin::ClusterStatus& cluster, Canvas* out) {
  if (!cluster.streaming_members) return;
  const int members = *cluster.streaming_members;
  const Tone tone = ToneOfQuorum(members);
  out->Add("quorum   ").Add(Text(members, " of ", quorum::kMembers, " segments streaming"), tone);
  out->Add(Text(" (a commit needs ", quorum::kWriteQuorum, ")")).EndLine();
  if (cluster.has_agents && members < quorum::kMembers) {
    out->AddNote(cluster.degraded_groups == 0
                     ? "no copy is missing: a segment that moves counts when both its nodes stream"
                     : Counted(cluster.degraded_groups, "group lacks", "groups lack") + " a copy");
  }
  if (const std::string stalled = NodesIn(MemberState::kStalled, cluster); !stalled.empty()) {
    out->AddNote(Text("check the disks of ", stalled, ", and the network from the writer to them"));
  }
  if (const std::string full = NodesIn(MemberState::kNoSpace, cluster); !full.empty()) {
    out->AddNote(
        Text("the disks of ", full, " are full: enlarge them, free space there, or delete rows"));
  }
  if (LacksCopies(cluster) && rpc::RoleOf(cluster.writer.status) == RoleKind::kWriter) {
    out->AddNote("if storage nodes are lost for good, run `sextant volume repair`");
  }
  DrawCopysets(cluster.copysets, out);
  DrawChanges(cluster, out);
  DrawCopies(cluster, out);
  DrawRepairs(cluster, out);
  DrawLateScrub(cluster, out);
}

// Segments report the size of their log and its LSNs, which gives an estimate with every release.
void DrawCollectionBacklog(const admin::ClusterStatus& cluster, Canvas* out) {
  // The defaults of storage nodes: a round waits for the first, and the second limits writers.
  constexpr double kRoundBytes = 64 << 20, kSlowingBytes = 512 << 20;
  std::map<uint32_t, uint64_t> held_by_all;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    for (const admin::SegmentView& segment : node.segments) {
      uint64_t& lowest = held_by_all.try_emplace(segment.pg, UINT64_MAX).first->second;
      lowest = std::min(lowest, segment.scl.value_or(0));
    }
  }
  std::string behind;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    double backlog = 0;
    for (const admin::SegmentView& segment : node.segments) {
      const v1::SegmentStatus& log = segment.status;
      const uint64_t limit = std::min({log.pgmrpl(), log.scl(), held_by_all[segment.pg]});
      if (limit <= log.log_start() || log.is_damaged()) continue;
      const double share = 1.0 * (limit - log.log_start()) / (log.scl() - log.log_start());
      backlog += std::max(share * log.log_bytes() - kRoundBytes, 0.0);
    }
    if (backlog < kSlowingBytes) continue;
    behind +=
        Text(behind.empty() ? "" : ", ", node.name, " ", SizeText(static_cast<uint64_t>(backlog)));
  }
  if (behind.empty()) return;
  out->Add(Text("warning  log collection is behind (", behind,
                "): commits slow down if that holds for three members of a group"),
           Tone::kWarning);
  out->EndLine();
}

}  // namespace sextant::cli
