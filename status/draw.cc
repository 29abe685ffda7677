// Drawing: the volume, the compute nodes and the edge. draw_storage.cc has the storage nodes.
#include "status/draw.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdlib>
#include <optional>

#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "client/admin/branches.h"
#include "client/admin/named_consumers.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/ids.h"
#include "common/base/message_parts.h"
#include "common/base/printable.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "status/canvas.h"
#include "status/draw_logs.h"
#include "status/draw_storage.h"
#include "status/local_nodes.h"

namespace sextant::cli {
namespace {

Tone ToneOfPhase(std::optional<NodePhase> phase) {
  if (phase == NodePhase::kOpen || phase == NodePhase::kFollowing) return Tone::kGood;
  if (phase == NodePhase::kBlocked) return Tone::kBad;
  return phase == NodePhase::kFailed || phase == NodePhase::kFenced ? Tone::kBad : Tone::kWarning;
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
  const bool copies = status.mirror().has_progress_seconds() && !status.mirror().stands_still();
  out->Add("region   ")
      .Add(copies ? "does not follow yet" : "does not follow", copies ? Tone::kWarning : Tone::kBad)
      .Add(": " + trouble)
      .EndLine();
}

void DrawReader(const admin::ComputeNodeView& node, bool is_binlog, Canvas* out) {
  const v1::ComputeStatus& status = node.status;
  const v1::ReaderProgress& reader = status.reader();
  DrawComputeNode(node, !node.name.empty() ? node.name : is_binlog ? "replica" : "reader", out);
  if (status.is_read_only()) out->Add("  read-only");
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
  if (reader.has_warm_share())
    out->Add(absl::StrFormat("  %.0f %% warm", 100 * reader.warm_share()));
  out->EndLine();
  if (status.detail() != status.phase()) out->AddNote(status.detail());
  if (!reader.has_pages()) return;
  const v1::ReaderProgress::Pages& pages = reader.pages();
  out->AddNote(Text("changes pushed by the writer: ", pages.pushed_changes(),
                    "; cached pages: ", pages.updated(), " updated, ", pages.invalidated(),
                    " invalidated, ", pages.fetched(), " fetched from storage"));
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
  out->Add("log held ").Add(Text("for ", age, ", ", SizeText(hold.held_bytes())), Tone::kWarning);
  out->Add("  by " + view.node);
  if (!hold.client().empty()) {
    out->Add(Text(", client ", hold.client(), hold.is_running() ? ", runs " : ", idle after ",
                  Shortened(hold.statement())));
  }
  if (!hold.work().empty()) {
    const absl::Duration pause = absl::Seconds(std::floor(hold.progress_seconds()));
    out->Add(Text(", ", hold.work(), " made progress ", absl::FormatDuration(pause), " ago"));
  }
  out->EndLine();
}

void DrawEndedHold(const v1::EndedHold& hold, Canvas* out) {
  const std::string age = absl::FormatDuration(absl::Seconds(std::ceil(hold.seconds())));
  out->Add(Text("hold ended ", age, " ago"), Tone::kWarning);
  out->Add(": the disks had no room to keep the log for " + Printable(hold.holder())).EndLine();
}

void DrawBranch(const v1::BranchProgress& branch, Canvas* out) {
  out->Add(Text("branch   of ", branch.parent(), " at LSN ", branch.lsn(), "  "));
  out->Add(admin::BranchProgressText(branch), branch.state() == v1::BranchProgress::LOST
                                                  ? Tone::kBad
                                              : branch.trouble().empty() ? Tone::kPlain
                                                                         : Tone::kWarning);
  out->EndLine();
}

void DrawConsumers(const admin::ComputeNodeView& node, Canvas* out) {
  for (const v1::NamedConsumers::Consumer& named : node.status.named_consumers().consumers()) {
    out->Add("log kept for " + admin::NamedConsumerText(named),
             named.is_lost() ? Tone::kBad : Tone::kPlain);
    out->EndLine();
  }
  for (const v1::ChangeConsumer& consumer : node.status.consumers()) {
    out->Add(Text("consumer ", consumer.name(), "  ", consumer.address(), "  ", consumer.protocol(),
                  " from ", node.name, "  LSN ", consumer.lsn(),
                  absl::StrFormat("  lag %.1f ms", consumer.lag_ms())));
    if (consumer.misfits() > 0)
      out->Add(Text("  ", consumer.misfits(), " misfits"), Tone::kWarning);
    out->EndLine();
  }
}

void DrawClocks(const admin::ClockSkew& clocks, Canvas* out) {
  out->Add(absl::StrFormat("clocks   skew %.1f ms, measured to %.1f ms",
                           absl::ToDoubleMilliseconds(clocks.skew),
                           absl::ToDoubleMilliseconds(clocks.precision)));
  out->EndLine();
  if (!clocks.warning.empty()) out->Add("warning  " + clocks.warning, Tone::kWarning).EndLine();
}

void DrawWarnings(const admin::ClusterStatus& cluster, Canvas* out) {
  if (const std::string& halt = cluster.writer.status.halt(); !halt.empty()) {
    out->Add("alert    " + halt, Tone::kBad).EndLine();
  }
  if (!cluster.exposure.empty()) out->Add("warning  " + cluster.exposure, Tone::kBad).EndLine();
  DrawCollectionBacklog(cluster, out);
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
  DrawHeadline(cluster, &out);
  DrawVolume(cluster, &out);
  DrawZones(cluster, style, &out);
  DrawWriter(cluster, &out);
  DrawQuorum(cluster, &out);
  for (const admin::ComputeNodeView& reader : cluster.readers)
    DrawReader(reader, cluster.is_binlog, &out);
  DrawNextWriter(cluster, &out);
  DrawArchive(cluster.writer.status.archive(), &out);
  if (cluster.writer.status.has_branch()) DrawBranch(cluster.writer.status.branch(), &out);
  DrawRecordLogs(cluster, &out);
  DrawConsumers(cluster.writer, &out);
  for (const admin::ComputeNodeView& reader : cluster.readers) DrawConsumers(reader, &out);
  for (const admin::HoldView& hold : cluster.holds) DrawHold(hold, &out);
  for (const v1::EndedHold& hold : cluster.writer.status.ended_holds()) DrawEndedHold(hold, &out);
  if (cluster.clocks) DrawClocks(*cluster.clocks, &out);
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
    out.Add(edge.reads ? "serves only reads of copies" : "does not serve",
            edge.reads ? Tone::kWarning : Tone::kBad);
  }
  out.Add(Text("  MySQL ", edge.mysql, "  HTTP ", edge.http));
  if (edge.pid != 0) out.Add(Text("  pid ", edge.pid));
  out.EndLine();
  out.AddNote(edge.trouble);
  return out.text();
}

}  // namespace sextant::cli
