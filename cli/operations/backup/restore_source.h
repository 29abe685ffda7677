// `sextant backup restore`: chooses between the archives and the full backups of a target, and
// restores that source.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/archive/restore_point.h"
#include "cli/operations/backup/archive_setting.h"
#include "cli/operations/backup/full_backups.h"
#include "cli/operations/backup/restore.h"

namespace sextant::cli {

struct RestoreFlags {
  ArchiveFlags archive;  // its target holds the full backups, too
  std::string name;      // of a full backup
  std::optional<backup::RestorePoint> as_of;
  std::string file;
  std::string new_cluster;  // or with `into`, the folder of a running one
  std::string into;
  std::optional<bool> is_secure;  // of the new cluster; unset: as the original
  bool overwrite = false;
  int timeout_ms = 60'000;
};

struct RestoredSource {
  std::string name;
  std::string database;  // A full backup does not record it.
  int64_t time_us = 0;   // as TimeReached
  WrittenDatabase written;
};

absl::StatusOr<RestoredSource> RestoreFromTarget(const GlobalOptions& options,
                                                 const RestoreFlags& flags);

// The newest state that the archive of a database has.
struct ArchivedState {
  VolumeId volume = {};
  std::optional<Lsn> lsn = {};  // nullopt: the database has shards, each with LSNs of its own
  int64_t time_us = 0;
};
// The verified backup that a restore takes, of `volume` if that is given, and otherwise of main or
// of the target's only database. Null: it takes the archive, or there is nothing to take.
// INVALID_ARGUMENT: the archive and a newer backup may be of different databases.
absl::StatusOr<const PlacedBackup*> ChooseBackup(const std::vector<PlacedBackup>& backups,
                                                 const std::optional<ArchivedState>& archive,
                                                 const std::string& volume);

}  // namespace sextant::cli
