// Drawing: lines of text with a colour each, framed per zone, zones joined side by side.
#include "cli/status/draw.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdlib>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "cli/status/local_nodes.h"
#include "cli/status/table.h"
#include "common/base/byte_size.h"
#include "common/base/ids.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

enum class Tone { kPlain, kGood, kWarning, kBad, kFaint, kBold };

struct Span {
  std::string text;
  Tone tone = Tone::kPlain;
};

// The output so far. All text passes through here and is escaped, whoever wrote it.
class Canvas {
 public:
  explicit Canvas(bool color) : color_(color) {}

  Canvas& Add(const std::string& text, Tone tone = Tone::kPlain) {
    const char* code = tone == Tone::kGood      ? "32"
                       : tone == Tone::kWarning ? "33"
                       : tone == Tone::kBad     ? "31"
                       : tone == Tone::kFaint   ? "2"
                                                : "1";
    const bool is_plain = !color_ || tone == Tone::kPlain;
    text_ += is_plain ? Printable(text) : Text("\x1b[", code, "m", Printable(text), "\x1b[0m");
    return *this;
  }
  void EndLine() { text_ += "\n"; }
  // A line that continues the one above it; nothing if `text` is empty.
  void AddNote(const std::string& text) {
    if (!text.empty()) Add("         " + text).EndLine();
  }
  const std::string& text() const { return text_; }

 private:
  const bool color_;
  std::string text_;
};

Tone ToneOfSegment(const std::string& name) {
  const std::optional<MemberState> state = ParseMemberState(name);
  if (state == MemberState::kStreaming) return Tone::kGood;
  const bool is_passing =
      !state || state == MemberState::kBehind || state == MemberState::kRaisingEpoch;
  return is_passing ? Tone::kWarning : Tone::kBad;
}

Tone ToneOfPhase(std::optional<NodePhase> phase) {
  if (phase == NodePhase::kOpen || phase == NodePhase::kFollowing) return Tone::kGood;
  return phase == NodePhase::kFailed || phase == NodePhase::kFenced ? Tone::kBad : Tone::kWarning;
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
  const std::vector<Span> segments =
      node.segments.empty()
          ? std::vector<Span>{{node.answers ? "  no segment" : "  segments unknown", Tone::kFaint}}
      : node.segments.size() == 1 ? SegmentLines(node.segments[0])
                                  : SummaryLines(node.segments);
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

std::vector<Zone> Zones(const admin::ClusterStatus& cluster) {
  std::vector<Zone> zones;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    if (zones.empty() || zones.back().name != node.zone) zones.push_back({node.zone});
    zones.back().is_down &= IsDown(node);
    const std::vector<Span> lines = NodeLines(node);
    zones.back().lines.insert(zones.back().lines.end(), lines.begin(), lines.end());
  }
  return zones;
}

std::vector<std::string> NodesWithFullDisks(const admin::ClusterStatus& cluster) {
  const auto is_full = [](const admin::SegmentView& segment) {
    return ParseMemberState(segment.state) == MemberState::kNoSpace;
  };
  std::vector<std::string> names;
  for (const admin::StorageNodeView& node : cluster.nodes) {
    if (!IsDown(node) && std::ranges::any_of(node.segments, is_full)) names.push_back(node.name);
  }
  return names;
}

// Whether a write quorum would be missing even if no disk were full.
bool LacksCopies(const admin::ClusterStatus& cluster) {
  const auto full = static_cast<int>(NodesWithFullDisks(cluster).size());
  return cluster.streaming_members && *cluster.streaming_members + full < quorum::kWriteQuorum;
}

// Only if a zone is down, or the write quorum has no member to spare.
void DrawHeadline(const admin::ClusterStatus& cluster, const std::vector<Zone>& zones,
                  Canvas* out) {
  std::vector<std::string> alerts;
  for (const Zone& zone : zones) {
    if (zone.is_down) alerts.push_back(Text("zone ", zone.name, " is down"));
  }
  const std::optional<int> members = cluster.streaming_members;
  const std::string work = rpc::RoleOf(cluster.writer.status) == RoleKind::kMirror
                               ? "replication to this region"
                               : "commits";
  if (members == quorum::kWriteQuorum) {
    alerts.push_back(Text("one more loss stops ", work));
  } else if (LacksCopies(cluster)) {
    alerts.push_back(Text("too few copies for ", work));
  } else if (members && *members < quorum::kWriteQuorum) {
    alerts.push_back("disks are full, so the database cannot grow");
  }
  if (!alerts.empty()) out->Add("alert    " + absl::StrJoin(alerts, "; "), Tone::kBad).EndLine();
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

void DrawZones(const std::vector<Zone>& zones, const DrawStyle& style, Canvas* out) {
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

void DrawVolume(const admin::ClusterStatus& cluster, Canvas* out) {
  const v1::ComputeStatus& writer = cluster.writer.status;
  if (cluster.has_binlog_source()) {
    out->Add(Text("binlog   tenure ", writer.epoch(), "  transactions ", writer.head(), "  synced ",
                  writer.vcl(), "  answered ", writer.vdl()));
    return out->EndLine();
  }
  if (cluster.is_binlog) return out->Add("binlog   no source answers").EndLine();
  if (!cluster.volume) return out->Add("volume   not known to any node that answers").EndLine();
  const admin::VolumeView& volume = *cluster.volume;
  out->Add(Text("volume   ", FormatVolumeId(VolumeId(volume.id))), Tone::kBold);
  out->Add(Text("  epoch ", volume.epoch, "  VDL ", volume.vdl));
  out->Add(volume.is_from_writer ? Text("  VCL ", writer.vcl(), "  head ", writer.head())
                                 : " or above (no writer answers)");
  out->EndLine();
  out->AddNote(Text(Counted(volume.protection_groups, "protection group", "protection groups"),
                    " of ", FormatByteSize(volume.segment_bytes), ", pages of ",
                    FormatByteSize(volume.page_bytes)));
}

// The start of a compute node's line.
void DrawComputeNode(const admin::ComputeNodeView& node, const std::string& name, Canvas* out) {
  out->Add(absl::StrFormat("%-8s ", name));
  if (node.answers) {
    out->Add(node.status.phase(), ToneOfPhase(rpc::PhaseOf(node.status)));
  } else if (node.process.empty()) {
    out->Add(node.error, Tone::kWarning);
  } else if (IsProcessIn(node, ProcessState::kRunning)) {
    out->Add("running, " + node.error, Tone::kWarning);
  } else {
    out->Add(node.process, IsProcessIn(node, ProcessState::kStopped) ? Tone::kBad : Tone::kWarning);
  }
  out->Add("  " + node.address);
  if (node.pid != 0) out->Add(Text("  pid ", node.pid));
}

void DrawWriter(const admin::ClusterStatus& cluster, Canvas* out) {
  const admin::ComputeNodeView& writer = cluster.writer;
  if (writer.address.empty()) {
    out->Add(cluster.is_binlog ? "source   " : "writer   ").Add("none", Tone::kBad);
    out->Add(cluster.is_binlog ? ": `sextant promote` makes the most up-to-date replica the source"
                               : ": `sextant promote NODE` makes one of these the writer");
    return out->EndLine();
  }
  const std::string name = !writer.name.empty() ? writer.name
                           : cluster.is_binlog  ? "source"
                                                : "writer";
  DrawComputeNode(writer, name, out);
  const v1::ComputeStatus& status = writer.status;
  if (!status.role().empty() && status.role() != name) out->Add("  " + status.role());
  if (writer.answers) out->Add(Text("  commits ", status.commits(), "  waiting ", status.waits()));
  out->EndLine();
  if (status.detail() != status.phase()) out->AddNote(status.detail());
  const std::string& trouble = status.mirror().trouble();
  if (trouble.empty() || trouble == status.detail()) return;
  out->Add("region   ").Add("does not follow", Tone::kBad).Add(": " + trouble).EndLine();
}

void DrawQuorum(const admin::ClusterStatus& cluster, Canvas* out) {
  if (!cluster.streaming_members) return;
  const int members = *cluster.streaming_members;
  const Tone tone = members > quorum::kWriteQuorum    ? Tone::kGood
                    : members == quorum::kWriteQuorum ? Tone::kWarning
                                                      : Tone::kBad;
  out->Add("quorum   ").Add(Text(members, " of ", quorum::kMembers, " segments streaming"), tone);
  out->Add(Text(" (a commit needs ", quorum::kWriteQuorum, ")")).EndLine();
  if (const std::vector<std::string> full = NodesWithFullDisks(cluster); !full.empty()) {
    out->AddNote(Text("the disks of ", std::string(absl::StrJoin(full, ", ")),
                      " are full: enlarge them, free space there, or delete rows"));
  }
  if (LacksCopies(cluster) && rpc::RoleOf(cluster.writer.status) == RoleKind::kWriter) {
    out->AddNote("if storage nodes are lost for good, run `sextant volume repair`");
  }
  for (const admin::ChangeView& change : cluster.changes) {
    out->Add(Text("change   pg ", change.pg, "  ", admin::DescribeChange(change))).EndLine();
  }
}

void DrawReader(const admin::ComputeNodeView& node, bool is_binlog, Canvas* out) {
  const v1::ComputeStatus& status = node.status;
  const v1::ReaderProgress& reader = status.reader();
  DrawComputeNode(node, !node.name.empty() ? node.name : is_binlog ? "replica" : "reader", out);
  if (reader.published() != 0)
    out->Add(Text(is_binlog ? "  applied " : "  VDL ", reader.published()));
  if (rpc::RoleOf(status) == RoleKind::kWriter) {
    out->Add(Text("  writer of epoch ", status.epoch()));  // and does not know yet that it is over
  } else if (rpc::RoleOf(status) == RoleKind::kBinlogSource) {
    out->Add(Text("  source of tenure ", status.epoch()));  // likewise
  } else if (reader.has_lag_p50_ms() && reader.has_lag_p99_ms()) {
    out->Add(
        absl::StrFormat("  lag %.1f ms, p99 %.1f ms", reader.lag_p50_ms(), reader.lag_p99_ms()));
  } else if (reader.has_lag_ms()) {
    out->Add(absl::StrFormat("  lag %.1f ms", reader.lag_ms()));
  } else if (node.answers) {
    out->Add(reader.is_connected() ? "  no commits lately" : "  lag unknown");
  }
  out->EndLine();
  if (status.detail() != status.phase()) out->AddNote(status.detail());
}

// Who would take the writer's place, or why nobody would. Nothing where no reader says.
void DrawNextWriter(const admin::ClusterStatus& cluster, Canvas* out) {
  // No node of a replaced region may lead.
  if (rpc::PhaseOf(cluster.writer.status) == NodePhase::kReplaced) return;
  if (const admin::ComputeNodeView* const next = admin::NextWriter(cluster)) {
    return out->Add(Text("next     ", next->name, " takes over when the writer is gone")).EndLine();
  }
  std::string reason;
  for (const admin::ComputeNodeView& node : cluster.readers) {
    if (!node.status.reader().has_failover()) continue;
    const v1::FailoverProgress& failover = node.status.reader().failover();
    reason = failover.may_lead() ? failover.obstacle() : "no reader is allowed to";
    if (failover.may_lead()) break;
  }
  if (reason.empty()) return;
  out->Add("next     ").Add("nobody", Tone::kWarning);
  out->Add(" takes over when the writer is gone: " + reason).EndLine();
}

std::string StateOfArchive(const v1::ArchiveProgress& archive) {
  if (archive.is_refused()) return "not archived";
  if (archive.lsn() == 0) return archive.trouble().empty() ? "nothing to restore yet" : "failing";
  if (archive.behind_seconds() == 0) return "up to date";
  return absl::StrFormat("%.0f s behind", archive.behind_seconds());
}

void DrawArchive(const v1::ArchiveProgress& archive, Canvas* out) {
  constexpr double kFar = 30;  // seconds
  if (archive.to().empty() && archive.trouble().empty()) return;
  const bool is_well = archive.trouble().empty() && archive.lsn() > 0;
  const bool is_doubtful = archive.behind_seconds() > kFar || !archive.loss().empty() ||
                           !archive.snapshot_trouble().empty();
  const Tone tone = !is_well ? Tone::kBad : is_doubtful ? Tone::kWarning : Tone::kGood;
  out->Add("archive  ").Add(StateOfArchive(archive), tone).Add("  " + archive.to());
  if (archive.lsn() > 0) out->Add(Text("  LSN ", archive.lsn()));
  if (!archive.doing().empty()) out->Add("  " + archive.doing());
  out->EndLine();
  out->AddNote(archive.trouble());
  out->AddNote(archive.snapshot_trouble());
  out->AddNote(archive.loss());
}

// On one line, without what does not fit.
std::string Shortened(std::string statement) {
  constexpr size_t kShown = 60;
  std::ranges::replace_if(
      statement, [](unsigned char c) { return std::isspace(c) != 0; }, ' ');
  if (statement.size() <= kShown) return statement;
  statement.resize(kShown);
  return statement.substr(0, CompleteUtf8Length(statement)) + "...";
}

void DrawHold(const admin::HoldView& view, Canvas* out) {
  const v1::ReadHold& hold = view.hold;
  constexpr double kLong = 5;  // seconds; everything that reads holds something for a moment
  if (hold.seconds() < kLong) return;
  const std::string age = absl::FormatDuration(absl::Seconds(std::floor(hold.seconds())));
  out->Add("log held ")
      .Add(Text("for ", age, ", ", hold.held_bytes() >> 20, " MiB"), Tone::kWarning);
  out->Add("  by " + view.node);
  if (!hold.client().empty()) {
    out->Add(Text(", client ", hold.client(), hold.is_running() ? ", runs " : ", idle after ",
                  Shortened(hold.statement())));
  }
  out->EndLine();
}

void DrawConsumers(const admin::ComputeNodeView& node, Canvas* out) {
  for (const v1::ChangeConsumer& consumer : node.status.consumers()) {
    out->Add(Text("consumer ", consumer.name(), "  ", consumer.address(), "  ", consumer.protocol(),
                  " from ", node.name, "  LSN ", consumer.lsn(),
                  absl::StrFormat("  lag %.1f ms", consumer.lag_ms())));
    if (consumer.misfits() > 0)
      out->Add(Text("  ", consumer.misfits(), " misfits"), Tone::kWarning);
    out->EndLine();
  }
}

void DrawWarnings(const admin::ClusterStatus& cluster, Canvas* out) {
  if (!cluster.exposure.empty()) out->Add("warning  " + cluster.exposure, Tone::kBad).EndLine();
  if (cluster.time_zones.empty()) return;
  out->Add(Text("warning  time zones differ (", cluster.time_zones,
                "): what SQL calls localtime changes with the node. Start all compute nodes "
                "with the same TZ"),
           Tone::kWarning);
  out->EndLine();
}

bool IsSet(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0';
}

bool IsUtf8Locale() {
  for (const char* name : {"LC_ALL", "LC_CTYPE", "LANG"}) {
    if (!IsSet(name)) continue;
    std::string value = std::getenv(name);
    for (char& c : value) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return value.find("utf-8") != std::string::npos || value.find("utf8") != std::string::npos;
  }
  return false;
}

}  // namespace

DrawStyle StyleOfStdout() {
  DrawStyle style;
  style.utf8 = IsUtf8Locale();
  winsize size{};
  const bool is_terminal = isatty(STDOUT_FILENO) == 1;
  if (is_terminal && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) {
    style.width = size.ws_col;
  } else {
    style.width = 160;  // a file or a pipe has no edge
  }
  style.color = is_terminal && !IsSet("NO_COLOR");
  return style;
}

std::string DrawCluster(const admin::ClusterStatus& cluster, const DrawStyle& style) {
  Canvas out(style.color);
  const std::vector<Zone> zones = Zones(cluster);
  DrawHeadline(cluster, zones, &out);
  DrawVolume(cluster, &out);
  DrawZones(zones, style, &out);
  DrawWriter(cluster, &out);
  DrawQuorum(cluster, &out);
  for (const admin::ComputeNodeView& reader : cluster.readers)
    DrawReader(reader, cluster.is_binlog, &out);
  DrawNextWriter(cluster, &out);
  DrawArchive(cluster.writer.status.archive(), &out);
  DrawConsumers(cluster.writer, &out);
  for (const admin::ComputeNodeView& reader : cluster.readers) DrawConsumers(reader, &out);
  for (const admin::HoldView& hold : cluster.holds) DrawHold(hold, &out);
  DrawWarnings(cluster, &out);
  return out.text();
}

std::string DrawEdge(const EdgeView& edge, const DrawStyle& style) {
  Canvas out(style.color);
  out.Add("edge     ");
  if (edge.process != ProcessState::kRunning) {
    out.Add(std::string(ToString(edge.process)),
            edge.process == ProcessState::kStopped ? Tone::kBad : Tone::kWarning);
  } else if (edge.writes) {
    out.Add("serves", Tone::kGood);
  } else {
    out.Add(edge.reads ? "serves only reads" : "does not serve",
            edge.reads ? Tone::kWarning : Tone::kBad);
  }
  out.Add(Text("  MySQL ", edge.mysql, "  HTTP ", edge.http));
  if (edge.pid != 0) out.Add(Text("  pid ", edge.pid));
  out.EndLine();
  out.AddNote(edge.trouble);
  return out.text();
}

}  // namespace sextant::cli
