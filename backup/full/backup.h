// Backups of volumes in a folder: taking, proving, listing and reading them.
//
// Each has a folder of its own in there, named by the time when it began: pieces, then the
// manifest, then the proof. One without a manifest was cut off, or is being made.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/full/manifest.h"

namespace sextant::backup {

// What came of restoring a backup to see whether it can be.
struct Proof {
  absl::Time at;
  std::string fault;    // of the backup; empty: there is none
  std::string warning;  // what SQLite finds wrong with the database, which the volume had too
};

struct Backup {
  std::string name;
  std::string path;
  absl::StatusOr<Manifest> manifest;  // NOT_FOUND: there is none
  std::optional<Proof> proof;

  bool is_whole() const { return manifest.ok(); }
  bool is_proved() const { return is_whole() && proof.has_value() && proof->fault.empty(); }
};

// The newest last. NOT_FOUND: there is no such folder.
absl::StatusOr<std::vector<Backup>> ListBackups(const std::string& folder);

// The one of that name; without a name the newest that is proved. NOT_FOUND: there is none.
absl::StatusOr<Backup> FindBackup(const std::string& folder, const std::string& name);

// The database of the volume behind `address`, as of one moment; not proved yet. `volume`: what the
// manifest calls it. `folder` is made, but not what it is in. After an error nothing is left of it.
absl::StatusOr<Backup> TakeBackup(const std::string& address, const std::string& volume,
                                  const std::string& folder, const Progress& progress);

// All pages, each piece verified before any of it is taken. DATA_LOSS names the damaged file.
absl::Status ReadBackup(const Backup& backup, const Progress& progress, const TakePages& take);

// Restores it into a file beside its pieces, has SQLite check that, and notes what came of it. An
// error: it could not be tried, or noted.
absl::Status ProveBackup(Backup* backup, const Progress& progress);

}  // namespace sextant::backup
