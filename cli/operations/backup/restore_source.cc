// See restore_source.h.
#include "cli/operations/backup/restore_source.h"

#include <cstdlib>
#include <utility>

#include "backup/store/name_mark.h"
#include "backup/store/secure_mark.h"
#include "cli/command/shell_word.h"
#include "cli/operations/backup/archive_list.h"
#include "cli/operations/backup/cluster_archive.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

// A database that is to be restored, and what it is called.
struct ChosenSource {
  std::string name;
  WriteDatabase write;
  std::optional<bool> was_secure;  // its cluster; unset: not recorded
  std::string database = {};       // A full backup does not record it.
  int64_t time_us = 0;             // as TimeReached
};

ChosenSource SourceOf(const PlacedBackup& placed) {
  const backup::Backup& backup = placed.backup;
  return {placed.name(),
          [backup](file::AtomicFile* file) -> absl::StatusOr<WrittenDatabase> {
            ProgressMeter meter(0);
            RETURN_IF_ERROR(
                backup::ReadBackup(backup, meter.ForBytes(),
                                   [file](std::string_view pages) { return file->Append(pages); }));
            if (backup.proof) WarnOfDatabase(backup.proof->warning);
            return WrittenDatabase{.first = backup.manifest->database,
                                   .original = VolumeOfBackup(backup)};
          },
          backup.manifest->is_secure};
}

ChosenSource SourceOf(const backup::ArchivedShards& archives, const backup::RestorePoint& moment) {
  const std::string volume = "volume " + FormatVolumeId(archives.first->volume());
  std::string database = backup::DatabaseNameOf(*archives.first);
  if (database.empty()) database = volume;
  const ArchiveEnd end = moment.is_now() ? EndOfArchive(archives) : ArchiveEnd();
  WarnOfEarlyEnd(database, end);
  return {"the archive of " + volume,
          [archives, moment](file::AtomicFile* file) {
            return WriteFromArchive(archives, moment, *file);
          },
          backup::WasSecure(*archives.first), database, TimeReached(end, moment)};
}

ArchivedState NewestStateOf(const backup::ArchivedShards& archives) {
  const VolumeId volume = archives.first->volume();
  if (!archives.others.empty()) return {volume, std::nullopt, EndOfArchive(archives).whole_us};
  const std::vector<backup::Window> windows = backup::Windows(archives.first->catalog());
  if (windows.empty()) return {volume, Lsn(), 0};
  return {volume, windows.back().last, windows.back().last_us};
}

absl::StatusOr<ChosenSource> NamedBackup(const RestoreFlags& flags) {
  ASSIGN_OR_RETURN(const PlacedBackup found, FindPlacedBackup(flags.archive.target, flags.name));
  ASSIGN_OR_RETURN(const backup::Manifest manifest, found.backup.manifest);
  if (flags.archive.volume.empty() || flags.archive.volume == manifest.volume)
    return SourceOf(found);
  return absl::NotFoundError(Text("the backup ", found.name(), " is of volume ", manifest.volume,
                                  ": correct --volume or --from"));
}

absl::StatusOr<ChosenSource> ChooseSource(const RestoreFlags& flags) {
  const ArchiveFlags& place = flags.archive;
  backup::ArchivedShards archives;
  if (flags.name.empty()) {
    ASSIGN_OR_RETURN(archives, OpenDatabaseArchive(place));
  }
  if (flags.as_of || !place.timeline.empty()) {
    if (archives.first) return SourceOf(archives, flags.as_of.value_or(backup::RestorePoint()));
    return absl::NotFoundError(Text("there is no archive in ", place.target,
                                    place.volume.empty() ? "" : " of that volume",
                                    ": run `sextant backup start` to create one"));
  }
  if (!flags.name.empty()) return NamedBackup(flags);
  ASSIGN_OR_RETURN(const std::vector<PlacedBackup> backups, ListPlacedBackups(place.target));
  std::optional<ArchivedState> archived;
  if (archives.first && !backups.empty()) archived = NewestStateOf(archives);
  ASSIGN_OR_RETURN(const PlacedBackup* const chosen, ChooseBackup(backups, archived, place.volume));
  if (chosen != nullptr) return SourceOf(*chosen);
  if (archives.first) return SourceOf(archives, backup::RestorePoint());
  if (backups.empty() && place.volume.empty()) {
    return absl::NotFoundError(Text("there is no verified backup in ", place.target));
  }
  return absl::NotFoundError(Text(
      "there is no archive and no verified backup ",
      place.volume.empty() ? "in " + place.target + " itself" : "of the volume " + place.volume,
      ": `sextant backup list --from ", ShellWord(place.target),
      "` shows the id of each database"));
}

absl::StatusOr<WrittenDatabase> RestoreFile(const ChosenSource& source, const RestoreFlags& flags) {
  ASSIGN_OR_RETURN(file::AtomicFile file,
                   file::AtomicFile::Create(flags.file, flags.overwrite ? file::Existing::kReplace
                                                                        : file::Existing::kKeep));
  ASSIGN_OR_RETURN(WrittenDatabase database, source.write(&file));
  RETURN_IF_ERROR(MergeWrittenShards(file, &database));
  RETURN_IF_ERROR(file.Commit());
  return database;
}

absl::StatusOr<WrittenDatabase> RestoreSource(const ChosenSource& source, GlobalOptions options,
                                              const RestoreFlags& flags) {
  if (!flags.file.empty()) return RestoreFile(source, flags);
  const absl::Duration timeout = absl::Milliseconds(flags.timeout_ms);
  if (flags.into.empty()) {
    const auto is_secure = flags.is_secure.has_value() ? flags.is_secure : source.was_secure;
    return RestoreCluster({flags.new_cluster, is_secure, timeout}, source.write);
  }
  // Without --into this flag names a new folder, so it has no variable.
  const char* const usual = std::getenv("SEXTANT_DIR");
  if (usual != nullptr && *usual != '\0') options.dir = usual;
  if (!flags.new_cluster.empty()) options.dir = flags.new_cluster;
  RETURN_IF_ERROR(FindRemoteCluster(&options));
  ASSIGN_OR_RETURN(WrittenDatabase written,
                   RestoreInto(options, flags.into, timeout, source.write));
  AwaitArchiveOfNew(options, flags.into);
  return written;
}

}  // namespace

absl::StatusOr<const PlacedBackup*> ChooseBackup(const std::vector<PlacedBackup>& backups,
                                                 const std::optional<ArchivedState>& archive,
                                                 const std::string& volume) {
  const PlacedBackup* newest = nullptr;
  for (const PlacedBackup& each : backups) {
    if (!each.backup.is_verified()) continue;
    const backup::Manifest& manifest = *each.backup.manifest;
    if (volume.empty() ? !each.subfolder.empty() : manifest.volume != volume) continue;
    if (newest == nullptr || manifest.begun >= newest->backup.manifest->begun) newest = &each;
  }
  if (newest == nullptr || !archive.has_value()) return newest;
  const VolumeId own = VolumeOfBackup(newest->backup);
  if (IsNamedVolume(own) != IsNamedVolume(archive->volume)) {
    return IsNamedVolume(own) ? nullptr : newest;
  }
  const backup::Manifest& manifest = *newest->backup.manifest;
  // The times come from two clocks, so they count only where the LSNs cannot be compared.
  const bool is_newer = own == archive->volume && archive->lsn.has_value()
                            ? manifest.database.lsn > *archive->lsn
                            : absl::ToUnixMicros(manifest.begun) > archive->time_us;
  if (!is_newer || own == archive->volume) return is_newer ? newest : nullptr;
  return absl::InvalidArgumentError(
      Text("the target has the archive of volume ", FormatVolumeId(archive->volume),
           " and a newer backup of volume ", manifest.volume, ": choose one with --volume"));
}

absl::StatusOr<RestoredSource> RestoreFromTarget(const GlobalOptions& options,
                                                 const RestoreFlags& flags) {
  ASSIGN_OR_RETURN(const ChosenSource source, ChooseSource(flags));
  ASSIGN_OR_RETURN(WrittenDatabase written, RestoreSource(source, options, flags));
  return RestoredSource{source.name, source.database, source.time_us, std::move(written)};
}

}  // namespace sextant::cli
