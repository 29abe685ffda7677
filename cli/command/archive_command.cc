// See archive_command.h.
#include "cli/command/archive_command.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <random>
#include <utility>

#include "absl/time/clock.h"
#include "backup/files/foreign_pages.h"
#include "backup/files/write_setting.h"
#include "backup/store/s3_target.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/time_options.h"
#include "client/admin/status_client.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

using backup::Archive;
using backup::ArchiveSetting;
using Json = nlohmann::ordered_json;

// For the writer to notice the setting, and to reach the target.
constexpr absl::Duration kWriterTimeout = absl::Seconds(20);
// Trouble can pass, for example when deleting makes room.
constexpr absl::Duration kTroubleTimeout = absl::Seconds(3);
constexpr absl::Duration kPollInterval = absl::Milliseconds(100);

// The nodes run in other folders than this command.
std::string WholePath(const std::string& path) {
  return std::filesystem::absolute(path).lexically_normal().string();
}

absl::StatusOr<WriterAnswer> AskArchivingWriter(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(WriterAnswer writer, AskWriterOfVolume(options));
  if (writer.status.has_archive()) return writer;
  if (rpc::RoleOf(writer.status) == RoleKind::kMirror) {
    return absl::FailedPreconditionError(
        Text("region ", writer.status.region(),
             " is not the primary, and only the primary region writes the archive: run the command "
             "there (`sextant region list` names it)"));
  }
  return absl::FailedPreconditionError(
      "the writer runs a release without archiving, or has not opened the volume: check `sextant "
      "cluster status`, and run `sextant cluster upgrade` if the release is too old");
}

// Whether the status is about the setting, and not about the one before it.
bool IsAbout(const v1::ArchiveProgress& archive, const ArchiveSetting& setting) {
  if (archive.request() != 0) return archive.request() == std::max<uint64_t>(setting.request, 1);
  return archive.to() == setting.to;  // a writer of an older release
}

// Until the commits through `vdl` can be restored, or the writer says why they cannot. False: the
// target works, and the snapshot is still being taken.
absl::StatusOr<bool> AwaitStart(const GlobalOptions& options, const ArchiveSetting& setting,
                                uint64_t vdl) {
  v1::ArchiveProgress archive;
  std::string trouble;
  absl::Time troubled_since = absl::InfiniteFuture();
  for (run::Poll poll(kWriterTimeout, kPollInterval); poll.Next();) {
    const auto writer = AskWriterOfVolume(options);
    if (admin::IsLoginRejected(writer.status())) return writer.status();
    const bool has_begun = writer.ok() && IsAbout(writer->status.archive(), setting);
    archive = has_begun ? writer->status.archive() : v1::ArchiveProgress();
    trouble = archive.trouble();
    if (trouble.empty() && archive.lsn() >= std::max<uint64_t>(vdl, 1)) return true;
    if (archive.is_refused() && !trouble.empty()) return absl::FailedPreconditionError(trouble);
    if (trouble.empty()) trouble = archive.snapshot_trouble();
    const absl::Time now = absl::Now();
    troubled_since = trouble.empty() ? absl::InfiniteFuture() : std::min(troubled_since, now);
    if (now - troubled_since >= kTroubleTimeout) break;
  }
  if (!trouble.empty()) {
    return absl::UnavailableError(
        Text("the archive is set up, but the writer cannot write to it yet: ", trouble,
             ". The writer keeps retrying; run `sextant backup stop` to cancel"));
  }
  if (archive.has_checked_seconds()) return false;
  return absl::DeadlineExceededError(
      "the archive is set up, but nothing is archived yet: `sextant cluster status` shows its "
      "progress");
}

// Asks the writer until `is_done` or the timeout. Returns what it said last.
v1::ArchiveProgress AwaitArchive(const GlobalOptions& options, v1::ArchiveProgress archive,
                                 const std::function<bool(const v1::ArchiveProgress&)>& is_done) {
  for (run::Poll poll(kWriterTimeout, kPollInterval); !is_done(archive) && poll.Next();) {
    if (const auto writer = AskWriterOfVolume(options); writer.ok()) {
      archive = writer->status.archive();
    }
  }
  return archive;
}

void WarnOfIncompleteArchive(const v1::ArchiveProgress& archive, uint64_t vdl) {
  std::cerr << "warning: the archive may not reach the last commit, LSN " << vdl << ": "
            << (archive.lsn() == 0 ? "the writer could not confirm any restorable state"
                                   : Text("it ends at LSN ", archive.lsn()))
            << (archive.trouble().empty() ? "" : " (" + archive.trouble() + ")") << "\n";
}

}  // namespace

absl::Status StartArchive(const GlobalOptions& options, const ArchiveFlags& flags) {
  RETURN_IF_ERROR(backup::CheckTarget(flags.target));
  ArchiveSetting setting;
  setting.to = backup::IsS3(flags.target) ? flags.target : WholePath(flags.target);
  if (!flags.key_file.empty()) setting.key_file = WholePath(flags.key_file);
  ASSIGN_OR_RETURN(setting.keep, ParsePeriod("--keep", flags.keep));
  std::random_device entropy;
  setting.request = std::uniform_int_distribution<uint64_t>(2)(entropy);
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskArchivingWriter(options));
  // The writer refuses this page if its volume is a shard.
  client::Volume volume({writer.address},
                        {.preference = client::Preference::kOnly, .is_physical = true});
  RETURN_IF_ERROR(volume.ReadPage(0).status());
  // The writer checks this too, but only after the setting is stored.
  if (const auto now = volume.Hold(); now.ok()) {
    RETURN_IF_ERROR(backup::CheckOnlyDatabase(&volume, **now));
  }
  if (flags.take_over) setting.take_over_in = VolumeEpoch(writer.status.epoch());
  RETURN_IF_ERROR(backup::WriteSetting(writer.address, VolumeId(writer.status.volume()),
                                       writer.status.page_bytes(), setting));
  ASSIGN_OR_RETURN(const bool is_restorable, AwaitStart(options, setting, writer.status.vdl()));
  if (options.json()) {
    PrintJson(Json({{"archive", setting.to}, {"restorable", is_restorable}}));
    return absl::OkStatus();
  }
  std::cout << "the volume is archived to " << setting.to << "\n";
  if (!is_restorable) {
    std::cout
        << "the present state cannot be restored until its snapshot is complete: `sextant cluster "
           "status` shows its progress\n";
  }
  return absl::OkStatus();
}

absl::Status StopArchive(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskArchivingWriter(options));
  const VolumeId volume(writer.status.volume());
  const uint32_t page_bytes = writer.status.page_bytes();
  // The volume says whether it is archived. A writer that has just opened it may not know yet.
  ASSIGN_OR_RETURN(const std::optional<ArchiveSetting> setting,
                   backup::ReadSetting(writer.address, volume, page_bytes));
  const uint64_t vdl = writer.status.vdl();
  v1::ArchiveProgress last;
  if (setting && !setting->is_suspended) {
    last = AwaitArchive(options, writer.status.archive(), [&](const auto& archive) {
      return IsAbout(archive, *setting) && (archive.lsn() >= vdl || !archive.trouble().empty());
    });
  }
  RETURN_IF_ERROR(backup::WriteSetting(writer.address, volume, page_bytes, std::nullopt));
  AwaitArchive(options, setting ? writer.status.archive() : v1::ArchiveProgress(),
               [](const auto& archive) { return archive.to().empty(); });
  const bool is_complete = last.lsn() >= vdl;
  if (setting && !setting->is_suspended && !is_complete) WarnOfIncompleteArchive(last, vdl);
  const std::string to = setting ? setting->to : "";
  return PrintResult(
      options, {{"stopped", to}, {"lsn", last.lsn()}, {"complete", setting && is_complete}},
      to.empty() ? "the volume was not archived\n"
                 : Text("the volume is no longer archived; the data in ", to, " is kept\n"));
}

absl::StatusOr<std::vector<std::unique_ptr<Archive>>> OpenArchives(const ArchiveFlags& flags) {
  const std::optional<backup::TimelineId> timeline = backup::ParseTimeline(flags.timeline);
  if (!timeline && !flags.timeline.empty()) {
    return absl::InvalidArgumentError(Text(
        "--timeline ", flags.timeline, " is not 16 hex digits, as `sextant backup list` shows"));
  }
  ASSIGN_OR_RETURN(const auto target, backup::OpenTarget(flags.target));
  ASSIGN_OR_RETURN(const backup::Sealer sealer, backup::Sealer::Make(flags.key_file));
  ASSIGN_OR_RETURN(const std::vector<VolumeId> volumes, backup::ListVolumes(target.get()));
  std::vector<std::unique_ptr<Archive>> archives;
  absl::Status not_found;
  for (const VolumeId volume : volumes) {
    if (!flags.volume.empty() && flags.volume != FormatVolumeId(volume)) continue;
    absl::StatusOr<std::unique_ptr<Archive>> archive =
        Archive::Open(target, sealer, volume, timeline);
    if (archive.ok()) {
      archives.push_back(*std::move(archive));
    } else if (timeline && absl::IsNotFound(archive.status())) {
      not_found = archive.status();
    } else {
      return archive.status();
    }
  }
  if (archives.empty()) RETURN_IF_ERROR(not_found);
  return archives;
}

}  // namespace sextant::cli
