// `sextant volume show|tail`: the volume's descriptor and watermarks, and its redo.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "client/volume.h"
#include "common/base/byte_size.h"
#include "common/base/ids.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

struct TailFlags {
  uint64_t after = 0;
  uint64_t count = UINT64_MAX;
  bool no_follow = false;
};

Json ShowJson(const v1::ComputeStatus& status) {
  Json pgs = Json::array();
  for (const v1::PgProgress& pg : status.pgs()) {
    pgs.push_back({{"pg", pg.pg()}, {"last_lsn", pg.last_lsn()}, {"pgcl", pg.pgcl()}});
  }
  return {{"volume", FormatVolumeId(VolumeId(status.volume()))},
          {"page_bytes", status.page_bytes()},
          {"segment_bytes", status.segment_bytes()},
          {"protection_groups", pgs},
          {"epoch", status.epoch()},
          {"head", status.head()},
          {"vcl", status.vcl()},
          {"vdl", status.vdl()},
          {"pgmrpl", status.pgmrpl()}};
}

absl::Status Show(const GlobalOptions& options) {
  const auto answer = AskWriterOfVolume(options);
  if (!answer.ok()) return WithHint(answer.status(), kSeeClusterStatus);
  const v1::ComputeStatus& status = answer->status;
  if (!rpc::IsOpen(status)) {
    return absl::UnavailableError(
        Text("the volume is not open: ", status.phase(), " ", status.detail()));
  }
  std::string text =
      Text("volume      ", FormatVolumeId(VolumeId(status.volume())), "\npages       ",
           FormatByteSize(status.page_bytes()), " each\nsegments    ", status.pgs_size(),
           " protection group(s) of ", FormatByteSize(status.segment_bytes()), "\nepoch       ",
           status.epoch(), "\nhead        ", status.head(), "\nVCL         ", status.vcl(),
           "\nVDL         ", status.vdl(), "\nPGMRPL      ", status.pgmrpl(), "\n");
  for (const v1::PgProgress& pg : status.pgs()) {
    text += absl::StrFormat("pg %-8d last LSN %d, PGCL %d\n", pg.pg(), pg.last_lsn(), pg.pgcl());
  }
  return PrintResult(options, ShowJson(status), text);
}

void PrintRecord(const GlobalOptions& options, const client::LogRecord& record, bool is_cpl) {
  if (options.json()) {
    std::cout << JsonText(Json({{"lsn", record.lsn},
                                {"page", record.page},
                                {"prev_page_lsn", record.prev_page_lsn},
                                {"epoch", record.epoch},
                                {"cpl", is_cpl},
                                {"full_image", record.is_image},
                                {"payload_bytes", record.payload.size()}}))
              << "\n";
    return;
  }
  std::cout << absl::StrFormat("lsn %-10d page %-8d after %-10d epoch %d  %5d B %s%s\n", record.lsn,
                               record.page, record.prev_page_lsn, record.epoch,
                               record.payload.size(), record.is_image ? "image" : "delta",
                               is_cpl ? "  CPL" : "");
}

absl::Status Tail(const GlobalOptions& options, const TailFlags& flags) {
  const auto answer = AskWriterOfVolume(options);
  if (!answer.ok()) return WithHint(answer.status(), kSeeClusterStatus);
  const v1::ComputeStatus& status = answer->status;
  if (!status.region().empty() && !rpc::IsOpen(status)) {
    return absl::UnavailableError(Text("region ", status.region(), " has no open writer or ",
                                       "mirror: ", status.phase(), " ", status.detail()));
  }
  if (flags.no_follow && status.epoch() == 0) {
    return absl::UnavailableError(
        Text("the volume is not open: ", status.phase(), " ", status.detail()));
  }
  const uint64_t end = status.vdl();
  if (flags.no_follow && flags.after >= end) return absl::OkStatus();
  // The library follows the log at the writer, which for a mirror is in another region.
  const bool is_mirror = rpc::RoleOf(status) == RoleKind::kMirror;
  client::Volume volume({answer->address}, {.preference = is_mirror ? client::Preference::kOnly
                                                                    : client::Preference::kWriter,
                                            .is_physical = true});
  const std::unique_ptr<client::LogTail> tail = volume.Tail(flags.after);
  uint64_t printed = 0;
  for (uint64_t seen = flags.after; !flags.no_follow || seen < end;) {
    ASSIGN_OR_RETURN(const client::MiniTransaction next, tail->Next());
    for (const client::LogRecord& record : next.records) {
      if (printed == flags.count) return absl::OkStatus();
      PrintRecord(options, record, /*is_cpl=*/record.lsn == next.lsn);
      ++printed;
    }
    seen = next.lsn;
    if (!flags.no_follow) std::cout.flush();
    if (printed >= flags.count || !std::cout.good()) break;
  }
  return absl::OkStatus();
}

}  // namespace

void AddVolumeCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "volume", "Shows, exports, imports and repairs the volume.");
  AddVerb(noun, cli, "show", "Shows geometry, epoch and watermarks.", Target::kDatabase, Show);

  auto flags = std::make_shared<TailFlags>();
  args::Command* const tail =
      AddVerb(noun, cli, "tail", "Prints durable redo records, then new ones as they come.",
              Target::kDatabase, Tail, flags);
  tail->add_option("--after", flags->after, "LSN to begin after.")->capture_default_str();
  tail->add_option("--count", flags->count, "Number of records to print.")->type_name("N");
  tail->add_flag("--no-follow", flags->no_follow, "Ends with the last record that is durable now.");

  AddVolumeFileVerbs(noun, cli);
  AddVolumeRepairVerb(noun, cli);
}

}  // namespace sextant::cli
