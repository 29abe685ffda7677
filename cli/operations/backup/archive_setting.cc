// See archive_setting.h.
#include "cli/operations/backup/archive_setting.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iostream>
#include <optional>
#include <random>
#include <utility>

#include "absl/time/clock.h"
#include "backup/files/foreign_pages.h"
#include "backup/files/write_setting.h"
#include "backup/store/name_mark.h"
#include "backup/store/s3_target.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/time_options.h"
#include "cli/operations/backup/shard_archive.h"
#include "cli/operations/databases/branches.h"
#include "client/admin/status_client.h"
#include "client/volume.h"
#include "common/base/database.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

using backup::Archive;
using backup::ArchiveSetting;

constexpr absl::Duration kFirstArchivePeriod = absl::Hours(7 * 24);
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
      "the writer has not opened the volume: check `sextant cluster status`");
}

// Whether the status is about the setting, and not about the one before it.
bool IsAbout(const v1::ArchiveProgress& archive, const ArchiveSetting& setting) {
  return archive.request() == std::max<uint64_t>(setting.request, 1);
}

// Until the commits through `vdl` can be restored, or the writer says why they cannot. False: the
// target works, and the snapshot is still being taken.
absl::StatusOr<bool> AwaitStart(const GlobalOptions& options, const ArchiveSetting& setting,
                                uint64_t vdl, run::Deadline deadline) {
  v1::ArchiveProgress archive;
  std::string trouble;
  absl::Time troubled_since = absl::InfiniteFuture();
  for (run::Poll poll(deadline, kPollInterval); poll.Next();) {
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

void WarnOfIncompleteArchive(const std::string& name, const v1::ArchiveProgress& archive,
                             uint64_t vdl) {
  std::cerr << "warning: " << name << " may not reach the last commit, LSN " << vdl << ": "
            << (archive.lsn() == 0 ? "the writer could not confirm any restorable state"
                                   : Text("it ends at LSN ", archive.lsn()))
            << (archive.trouble().empty() ? "" : " (" + archive.trouble() + ")") << "\n";
}

v1::ArchiveProgress AwaitLastCommit(const GlobalOptions& options, const v1::ComputeStatus& writer,
                                    const ArchiveSetting& setting) {
  return AwaitArchive(options, writer.archive(), [&](const auto& archive) {
    return IsAbout(archive, setting) &&
           (archive.lsn() >= writer.vdl() || !archive.trouble().empty());
  });
}

absl::Status TryToFinishArchive(const GlobalOptions& options, const std::string& name) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
  const v1::ComputeStatus& status = writer.status;
  if (!rpc::HasOpenVolume(status)) return absl::UnavailableError("it has no writer");
  // A branch can have an archive only after its copy.
  const v1::BranchProgress::State copy = status.branch().state();
  if (copy == v1::BranchProgress::COPYING || copy == v1::BranchProgress::LOST) return {};
  const VolumeId volume(status.volume());
  ASSIGN_OR_RETURN(const std::optional<ArchiveSetting> setting,
                   backup::ReadSetting(writer.address, volume, status.page_bytes()));
  if (!setting || setting->is_suspended) return absl::OkStatus();
  const v1::ArchiveProgress last = AwaitLastCommit(options, status, *setting);
  // Clients may have committed during the wait.
  const uint64_t vdl = std::max(status.vdl(), AskWriter(options).value_or(writer).status.vdl());
  if (last.lsn() < vdl) WarnOfIncompleteArchive("the archive of " + name, last, vdl);
  std::cerr << "the archive of " << name << " stays in " << setting->to << ", in the folder "
            << FormatVolumeId(volume) << "\n";
  return absl::OkStatus();
}

absl::Status AboutShard(size_t number, size_t shards, const absl::Status& status) {
  return shards == 1 ? status : ErrorAbout(Text("shard ", number), status);
}

absl::Status StartOnFirstShard(const GlobalOptions& options, ArchiveSetting setting,
                               bool takes_over) {
  RETURN_IF_ERROR(AwaitOwnPages(options, "the archive"));
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskArchivingWriter(options));
  if (writer.status.database() == kCatalogDatabase && setting.key_file.empty()) {
    return absl::InvalidArgumentError(
        "the catalog's volume may hold the authority's key, so its archive needs --key-file. "
        "`sextant backup start` without --database archives the catalog without that key");
  }
  client::Volume volume({writer.address},
                        {.preference = client::Preference::kOnly, .is_physical = true});
  // The writer checks this too, but only after the setting is stored.
  if (const auto now = volume.Hold(); now.ok()) {
    RETURN_IF_ERROR(backup::CheckOnlyDatabase(&volume, **now));
  }
  if (takes_over) setting.take_over_in = VolumeEpoch(writer.status.epoch());
  return backup::WriteSetting(writer.address, VolumeId(writer.status.volume()),
                              writer.status.page_bytes(), setting);
}

absl::StatusOr<StoppedArchive> StopOnVolume(const GlobalOptions& options, const std::string& name,
                                            const std::string& only_to) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskArchivingWriter(options));
  const VolumeId volume(writer.status.volume());
  const uint32_t page_bytes = writer.status.page_bytes();
  // The volume says whether it is archived. A writer that has just opened it may not know yet.
  ASSIGN_OR_RETURN(const std::optional<ArchiveSetting> setting,
                   backup::ReadSetting(writer.address, volume, page_bytes));
  if (!only_to.empty() && (!setting || setting->to != only_to)) return StoppedArchive();
  const uint64_t vdl = writer.status.vdl();
  v1::ArchiveProgress last;
  if (setting && !setting->is_suspended) {
    last = AwaitLastCommit(options, writer.status, *setting);
  }
  RETURN_IF_ERROR(backup::WriteSetting(writer.address, volume, page_bytes, std::nullopt));
  AwaitArchive(options, setting ? writer.status.archive() : v1::ArchiveProgress(),
               [](const auto& archive) { return archive.to().empty(); });
  const bool is_complete = last.lsn() >= vdl;
  if (setting && !setting->is_suspended && !is_complete) WarnOfIncompleteArchive(name, last, vdl);
  return StoppedArchive{setting ? setting->to : "", last.lsn(), setting && is_complete};
}

absl::StatusOr<std::string> ChooseArchiveKey(const ArchiveFlags& flags,
                                             const std::vector<ArchiveSetting>& stored) {
  if (!flags.key_file.empty()) return WholePath(flags.key_file);
  std::string key_file;
  for (const ArchiveSetting& terms : stored) {
    if (flags.has_no_key || terms.key_file.empty()) continue;
    if (!key_file.empty() && key_file != terms.key_file) {
      return absl::InvalidArgumentError(Text("the databases are archived with different keys, ",
                                             key_file, " and ", terms.key_file,
                                             ": choose one with --key-file, or name a database"));
    }
    key_file = terms.key_file;
  }
  return key_file;
}

absl::StatusOr<absl::Duration> ChooseArchivePeriod(const ArchiveFlags& flags,
                                                   const std::vector<ArchiveSetting>& stored) {
  absl::Duration longest;
  for (const ArchiveSetting& terms : stored) longest = std::max(longest, terms.keep);
  if (flags.keep.empty()) return stored.empty() ? kFirstArchivePeriod : longest;
  ASSIGN_OR_RETURN(const absl::Duration keep, ParsePeriod("--keep", flags.keep));
  if (keep >= longest || flags.may_shorten) return keep;
  return absl::InvalidArgumentError(
      Text("the archive keeps ", absl::FormatDuration(longest), ", so --keep ", flags.keep,
           " deletes the older restore points: confirm with --yes, or omit --keep"));
}

}  // namespace

// The shards' first snapshots are of different moments, so a cut needs the log up to a later one.
absl::StatusOr<bool> AwaitRestorable(const std::vector<GlobalOptions>& shards,
                                     const ArchiveSetting& setting) {
  for (int round = 0; round < (shards.size() == 1 ? 1 : 2); ++round) {
    std::vector<uint64_t> vdls;
    for (const GlobalOptions& shard : shards) {
      ASSIGN_OR_RETURN(const WriterAnswer writer, AwaitOpenWriter(shard));
      vdls.push_back(writer.status.vdl());
    }
    const run::Deadline deadline = absl::Now() + kWriterTimeout;
    bool is_restorable = true;
    for (size_t i = 0; i < shards.size(); ++i) {
      const absl::StatusOr<bool> reached = AwaitStart(shards[i], setting, vdls[i], deadline);
      RETURN_IF_ERROR(AboutShard(i, shards.size(), reached.status()));
      is_restorable &= *reached;
    }
    if (!is_restorable) return false;
  }
  return true;
}

absl::StatusOr<std::optional<ArchiveSetting>> StoredArchiveTerms(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<GlobalOptions> shards, OptionsOfShards(options));
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskArchivingWriter(shards[0]));
  // A branch can have an archive only after its copy.
  if (writer.status.has_branch() && writer.status.branch().state() != v1::BranchProgress::COPIED) {
    return std::optional<ArchiveSetting>();
  }
  return backup::ReadTerms(writer.address, VolumeId(writer.status.volume()),
                           writer.status.page_bytes());
}

absl::StatusOr<ArchiveSetting> NewArchiveSetting(const ArchiveFlags& flags,
                                                 const std::vector<ArchiveSetting>& stored) {
  RETURN_IF_ERROR(backup::CheckTarget(flags.target));
  ArchiveSetting setting;
  setting.to = backup::IsS3(flags.target) ? flags.target : WholePath(flags.target);
  ASSIGN_OR_RETURN(setting.key_file, ChooseArchiveKey(flags, stored));
  ASSIGN_OR_RETURN(setting.keep, ChooseArchivePeriod(flags, stored));
  std::random_device entropy;
  setting.request = std::uniform_int_distribution<uint64_t>(2)(entropy);
  return setting;
}

absl::StatusOr<std::vector<GlobalOptions>> SetArchive(const GlobalOptions& options,
                                                      const ArchiveSetting& setting,
                                                      bool takes_over) {
  RETURN_IF_ERROR(PrepareShardsForArchive(options));
  ASSIGN_OR_RETURN(std::vector<GlobalOptions> shards, OptionsOfShards(options));
  RETURN_IF_ERROR(StartOnFirstShard(shards[0], setting, takes_over));
  // A split that commits from now on passes the setting on. One that came before is in the map.
  ASSIGN_OR_RETURN(shards, OptionsOfShards(options));
  RETURN_IF_ERROR(ExtendArchive(shards, takes_over));
  return shards;
}

absl::StatusOr<StoppedArchive> UnsetArchive(const GlobalOptions& options, const std::string& name,
                                            const std::string& only_to) {
  ASSIGN_OR_RETURN(std::vector<GlobalOptions> shards, OptionsOfShards(options));
  ASSIGN_OR_RETURN(StoppedArchive stopped, StopOnVolume(shards[0], name, only_to));
  ASSIGN_OR_RETURN(shards, OptionsOfShards(options));  // as in SetArchive
  for (size_t i = 1; i < shards.size(); ++i) {
    const auto also = StopOnVolume(shards[i], Text("the archive of shard ", i), only_to);
    RETURN_IF_ERROR(AboutShard(i, shards.size(), also.status()));
    if (stopped.to.empty()) stopped.to = also->to;
    stopped.is_complete &= also->is_complete;
  }
  stopped.shards = shards.size();
  return stopped;
}

void FinishArchive(const absl::StatusOr<GlobalOptions>& options, const std::string& name) {
  const absl::Status known = options.ok() ? TryToFinishArchive(*options, name) : options.status();
  if (known.ok()) return;
  std::cerr << "warning: if " << name << " has an archive, that may lack the last commits ("
            << View(known.message()) << ")\n";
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
    absl::StatusOr<std::unique_ptr<Archive>> archive =
        Archive::Open(target, sealer, volume, timeline);
    if (!flags.volume.empty() && flags.volume != FormatVolumeId(volume)) {
      const auto mark = archive.ok() ? backup::ShardMarkOf(**archive) : std::nullopt;
      if (!mark || flags.volume != FormatVolumeId(mark->first)) continue;
    }
    if (archive.ok()) {
      archives.push_back(*std::move(archive));
    } else if (timeline && absl::IsNotFound(archive.status())) {
      not_found = archive.status();
    } else {
      return archive.status();
    }
  }
  if (archives.empty()) RETURN_IF_ERROR(not_found);
  std::ranges::stable_sort(archives, {}, [](const std::unique_ptr<Archive>& archive) {
    return backup::ShardMarkOf(*archive).value_or(backup::ShardMark()).number;
  });
  return archives;
}

absl::StatusOr<std::map<VolumeId, backup::ArchivedShards>> OpenDatabaseArchives(
    const ArchiveFlags& flags) {
  ASSIGN_OR_RETURN(std::vector<std::unique_ptr<Archive>> archives, OpenArchives(flags));
  std::map<VolumeId, backup::ArchivedShards> databases;
  for (std::unique_ptr<Archive>& archive : archives) {
    const VolumeId volume = archive->volume();
    const std::optional<backup::ShardMark> mark = backup::ShardMarkOf(*archive);
    (mark ? databases[mark->first].others[volume] : databases[volume].first) = std::move(archive);
  }
  return databases;
}

absl::StatusOr<backup::ArchivedShards> OpenDatabaseArchive(const ArchiveFlags& flags) {
  ASSIGN_OR_RETURN(auto databases, OpenDatabaseArchives(flags));
  if (databases.empty()) return backup::ArchivedShards();
  const auto is_named = [](const auto& each) { return IsNamedVolume(each.first); };
  if (!std::ranges::all_of(databases, is_named)) std::erase_if(databases, is_named);
  if (databases.size() > 1) {
    std::string choices;
    for (const auto& [volume, database] : databases) {
      const std::string name = database.first ? backup::DatabaseNameOf(*database.first) : "";
      choices += Text(" ", FormatVolumeId(volume), name.empty() ? "" : " (" + name + ")");
    }
    return absl::InvalidArgumentError(Text(
        flags.target, " holds archives of several volumes: choose one with --volume:", choices));
  }
  const auto& [volume, database] = *databases.begin();
  if (database.first != nullptr) return database;
  return absl::FailedPreconditionError(
      Text("that is only the archive of a shard: a restore begins with the archive of volume ",
           FormatVolumeId(volume), ", which is shard 0"));
}

}  // namespace sextant::cli
