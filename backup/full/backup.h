// Full backups of volumes, in a folder or a bucket: taking, proving, listing and reading them.
//
// Each has a folder of its own in there, named by the time when it began: chunks, then the
// manifest, then the proof. One without a manifest was cut off, or is being made.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/full/manifest.h"
#include "backup/store/target.h"

namespace sextant::backup {

struct Backup {
  std::shared_ptr<ObjectStore> store;
  std::string name;
  std::string path;                   // for people
  absl::StatusOr<Manifest> manifest;  // NOT_FOUND: there is none
  std::optional<Proof> proof;

  bool is_whole() const { return manifest.ok(); }
  bool is_verified() const { return is_whole() && proof.has_value() && proof->fault.empty(); }
};

// The newest last. NOT_FOUND: there is no such folder.
absl::StatusOr<std::vector<Backup>> ListBackups(const std::shared_ptr<ObjectStore>& store);

// The one of that name; without a name the newest that is verified. NOT_FOUND: there is none.
absl::StatusOr<Backup> FindBackup(const std::shared_ptr<ObjectStore>& store,
                                  const std::string& name);

// The database of the volume behind `address`, as of one moment; not verified yet. `volume`: what
// the manifest calls it. After an error nothing is left of it, unless the store cannot be reached.
absl::StatusOr<Backup> TakeBackup(const std::string& address, const std::string& volume,
                                  const std::shared_ptr<ObjectStore>& store,
                                  const Progress& progress);

// The same from any source of pages.
absl::StatusOr<Backup> TakeBackupOf(const PageSource& source, const std::string& volume,
                                    const std::shared_ptr<ObjectStore>& store,
                                    const Progress& progress);

// All pages, each chunk verified before any of it is taken. DATA_LOSS names the damaged file.
absl::Status ReadBackup(const Backup& backup, const Progress& progress, const TakePages& take);

// Restores it into a scratch file, has SQLite or its checksum check that, and notes what came of
// it. An error: it could not be tried, or noted.
absl::Status VerifyBackup(Backup* backup, const Progress& progress);

}  // namespace sextant::backup
