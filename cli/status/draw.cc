// Drawing: lines of text with a colour each, framed per zone, zones joined side by side.
#include "cli/status/draw.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdlib>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "common/base/byte_size.h"
#include "common/base/ids.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"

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

Tone ToneOfState(const std::string& state) {
  if (state == "streaming" || state == "running" || state == "open" || state == "following")
    return Tone::kGood;
  if (state == "down" || state == "damaged" || state == "stopped" || state == "failed" ||
      state == "fenced" || state == "no-space" || state == "lost") {
    return Tone::kBad;
  }
  return Tone::kWarning;
}

std::string Count(uint64_t n, const char* one, const char* many) {
  return Text(n, " ", n == 1 ? one : many);
}

// The one segment of a node.
std::vector<Span> SegmentLines(const SegmentPicture& segment) {
  std::string numbers = segment.scl ? Text("  SCL ", *segment.scl) : "  SCL ?";
  if (segment.lag) numbers += Text("  lag ", *segment.lag);
  return {{"  " + segment.state, ToneOfState(segment.state)}, {numbers}};
}

// Many segments of a node: how many in which state, the shortest and the one most behind.
std::vector<Span> SummaryLines(const std::vector<SegmentPicture>& segments) {
  std::map<std::string, int> by_state;
  const SegmentPicture* lowest = nullptr;
  const SegmentPicture* worst = nullptr;
  for (const SegmentPicture& segment : segments) {
    ++by_state[segment.state];
    if (segment.scl && (lowest == nullptr || *segment.scl < *lowest->scl)) lowest = &segment;
    if (segment.lag && (worst == nullptr || *segment.lag > *worst->lag)) worst = &segment;
  }
  std::vector<Span> lines;
  for (const auto& [state, count] : by_state) {
    lines.push_back({Text("  ", count, "/", segments.size(), " PGs ", state), ToneOfState(state)});
  }
  lines.push_back({lowest == nullptr ? "  SCL ?" : Text("  SCL min ", *lowest->scl)});
  if (worst != nullptr) {
    std::string lag = Text("  lag max ", *worst->lag);
    if (*worst->lag > 0) lag += Text(" (pg ", worst->pg, ")");
    lines.push_back({lag});
  }
  return lines;
}

std::vector<Span> NodeLines(const NodePicture& node) {
  std::vector<Span> lines;
  const std::string process = node.process.empty() ? "" : Text("  ", node.process);
  const Tone tone = node.process.empty() ? Tone::kBold : ToneOfState(node.process);
  lines.push_back({node.name + process, tone});
  if (!node.answers && node.process == "running")
    lines.push_back({"  " + node.error, Tone::kWarning});
  if (!node.answers && node.process == "paused")
    lines.push_back({"  does not answer", Tone::kWarning});
  const std::vector<Span> segments =
      node.segments.empty()
          ? std::vector<Span>{{node.answers ? "  no segment" : "  segments unknown", Tone::kFaint}}
      : node.segments.size() == 1 ? SegmentLines(node.segments[0])
                                  : SummaryLines(node.segments);
  lines.insert(lines.end(), segments.begin(), segments.end());
  return lines;
}

// A node that was not polled is judged by the writer's view of its segments.
bool IsDown(const NodePicture& node) {
  if (node.answers || !node.error.empty()) return !node.answers;
  return std::ranges::all_of(node.segments,
                             [](const SegmentPicture& segment) { return segment.state == "down"; });
}

struct Zone {
  std::string name;
  bool is_down = true;
  std::vector<Span> lines = {};

  Span Title() const {
    return {is_down ? name + " DOWN" : name, is_down ? Tone::kBad : Tone::kBold};
  }
};

std::vector<Zone> Zones(const ClusterPicture& picture) {
  std::vector<Zone> zones;
  for (const NodePicture& node : picture.nodes) {
    if (zones.empty() || zones.back().name != node.zone) zones.push_back({node.zone});
    zones.back().is_down &= IsDown(node);
    const std::vector<Span> lines = NodeLines(node);
    zones.back().lines.insert(zones.back().lines.end(), lines.begin(), lines.end());
  }
  return zones;
}

// Only if a zone is down, or the write quorum has no member to spare.
void DrawHeadline(const ClusterPicture& picture, const std::vector<Zone>& zones, Canvas* out) {
  std::vector<std::string> alerts;
  for (const Zone& zone : zones) {
    if (zone.is_down) alerts.push_back(Text("zone ", zone.name, " is down"));
  }
  const int members = picture.streaming_members;
  const std::string work =
      picture.writer.role == "mirror" ? "replication to this region" : "commits";
  if (members == quorum::kWriteQuorum) {
    alerts.push_back(Text("one more loss stops ", work));
  } else if (members >= 0 && members < quorum::kWriteQuorum) {
    alerts.push_back(Text("too few copies for ", work));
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

void DrawVolume(const ClusterPicture& picture, Canvas* out) {
  if (picture.binlog) {
    const BinlogPicture& binlog = *picture.binlog;
    return out
        ->Add(Text("binlog   tenure ", binlog.tenure, "  transactions ", binlog.head, "  synced ",
                   binlog.synced, "  answered ", binlog.answered))
        .EndLine();
  }
  if (picture.is_binlog) return out->Add("binlog   no source answers").EndLine();
  if (!picture.volume) return out->Add("volume   none that a node who answers knows of").EndLine();
  const VolumePicture& volume = *picture.volume;
  out->Add(Text("volume   ", FormatVolumeId(VolumeId(volume.id))), Tone::kBold);
  out->Add(Text("  epoch ", volume.epoch, "  VDL ", volume.vdl));
  out->Add(volume.is_from_writer ? Text("  VCL ", volume.vcl, "  head ", volume.head)
                                 : " or above (no writer answers)");
  out->EndLine();
  out->AddNote(Text(Count(volume.protection_groups, "protection group", "protection groups"),
                    " of ", FormatByteSize(volume.segment_bytes), ", pages of ",
                    FormatByteSize(volume.page_bytes)));
}

// The start of a compute node's line.
void DrawComputeNode(const ComputePicture& node, const std::string& name, Canvas* out) {
  const std::string state = !node.phase.empty()         ? node.phase
                            : node.process.empty()      ? node.error
                            : node.process == "running" ? Text("running, ", node.error)
                                                        : node.process;
  out->Add(absl::StrFormat("%-8s ", name)).Add(state, ToneOfState(state)).Add("  " + node.address);
  if (node.pid != 0) out->Add(Text("  pid ", node.pid));
}

void DrawWriter(const ClusterPicture& picture, Canvas* out) {
  const WriterPicture& writer = picture.writer;
  if (writer.address.empty()) {
    out->Add(picture.is_binlog ? "source   " : "writer   ").Add("none", Tone::kBad);
    out->Add(picture.is_binlog ? ": `sextant promote` makes the replica that holds most the source"
                               : ": `sextant promote NODE` makes one of these the writer");
    return out->EndLine();
  }
  const std::string name = !writer.name.empty() ? writer.name
                           : picture.is_binlog  ? "source"
                                                : "writer";
  DrawComputeNode(writer, name, out);
  if (!writer.role.empty() && writer.role != name) out->Add("  " + writer.role);
  if (writer.answers) out->Add(Text("  commits ", writer.commits, "  waiting ", writer.waits));
  out->EndLine();
  if (writer.detail != writer.phase) out->AddNote(writer.detail);
  if (!writer.mirror_trouble.empty() && writer.mirror_trouble != writer.detail) {
    out->Add("region   ")
        .Add("does not follow", Tone::kBad)
        .Add(": " + writer.mirror_trouble)
        .EndLine();
  }
}

void DrawQuorum(const ClusterPicture& picture, Canvas* out) {
  const int members = picture.streaming_members;
  if (members < 0) return;
  const Tone tone = members > quorum::kWriteQuorum    ? Tone::kGood
                    : members == quorum::kWriteQuorum ? Tone::kWarning
                                                      : Tone::kBad;
  out->Add("quorum   ").Add(Text(members, " of ", quorum::kMembers, " segments streaming"), tone);
  out->Add(Text(" (a commit needs ", quorum::kWriteQuorum, ")")).EndLine();
  if (members < quorum::kWriteQuorum && picture.writer.role == "writer") {
    out->AddNote("if storage nodes are lost for good, run `sextant volume repair`");
  }
  for (const ChangePicture& change : picture.changes) {
    out->Add(Text("change   pg ", change.pg, "  ", DescribeChange(change))).EndLine();
  }
}

void DrawReader(const ReaderPicture& reader, bool is_binlog, Canvas* out) {
  DrawComputeNode(reader,
                  !reader.name.empty() ? reader.name
                  : is_binlog          ? "replica"
                                       : "reader",
                  out);
  if (reader.published != 0) out->Add(Text(is_binlog ? "  applied " : "  VDL ", reader.published));
  if (reader.role == "writer") {
    out->Add(Text("  writer of epoch ", reader.epoch));  // and does not know yet that it is over
  } else if (reader.role == "binlog-source") {
    out->Add(Text("  source of tenure ", reader.epoch));  // likewise
  } else if (reader.lag_p50_ms && reader.lag_p99_ms) {
    out->Add(absl::StrFormat("  lag %.1f ms, p99 %.1f ms", *reader.lag_p50_ms, *reader.lag_p99_ms));
  } else if (reader.lag_ms) {
    out->Add(absl::StrFormat("  lag %.1f ms", *reader.lag_ms));
  } else if (reader.answers) {
    out->Add(reader.is_connected ? "  no commits lately" : "  lag unknown");
  }
  out->EndLine();
  if (reader.detail != reader.phase) out->AddNote(reader.detail);
}

// Who would take the writer's place, or why nobody would. Nothing where no reader says.
void DrawNextWriter(const ClusterPicture& picture, Canvas* out) {
  if (picture.writer.phase == "replaced") return;  // no node of the region may lead
  if (const ReaderPicture* const next = NextWriter(picture)) {
    return out->Add(Text("next     ", next->name, " takes over when the writer is gone")).EndLine();
  }
  std::string reason;
  for (const ReaderPicture& reader : picture.readers) {
    if (!reader.failover) continue;
    reason = reader.failover->may_lead ? reader.failover->obstacle : "no reader is allowed to";
    if (reader.failover->may_lead) break;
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

void DrawHold(const HoldPicture& hold, Canvas* out) {
  constexpr double kLong = 5;  // seconds; everything that reads holds something for a moment
  if (hold.seconds < kLong) return;
  const std::string age = absl::FormatDuration(absl::Seconds(std::floor(hold.seconds)));
  out->Add("log held ").Add(Text("for ", age, ", ", hold.bytes >> 20, " MiB"), Tone::kWarning);
  out->Add("  by " + hold.node);
  if (!hold.client.empty()) {
    out->Add(Text(", client ", hold.client, hold.is_running ? ", runs " : ", idle after ",
                  Shortened(hold.statement)));
  }
  out->EndLine();
}

void DrawWarnings(const ClusterPicture& picture, Canvas* out) {
  if (!picture.exposure.empty()) out->Add("warning  " + picture.exposure, Tone::kBad).EndLine();
  if (picture.time_zones.empty()) return;
  out->Add(Text("warning  time zones differ (", picture.time_zones,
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

std::string DrawCluster(const ClusterPicture& picture, const DrawStyle& style) {
  Canvas out(style.color);
  const std::vector<Zone> zones = Zones(picture);
  DrawHeadline(picture, zones, &out);
  DrawVolume(picture, &out);
  DrawZones(zones, style, &out);
  DrawWriter(picture, &out);
  DrawQuorum(picture, &out);
  for (const ReaderPicture& reader : picture.readers) DrawReader(reader, picture.is_binlog, &out);
  DrawNextWriter(picture, &out);
  DrawArchive(picture.writer.archive, &out);
  for (const HoldPicture& hold : picture.holds) DrawHold(hold, &out);
  DrawWarnings(picture, &out);
  return out.text();
}

}  // namespace sextant::cli
