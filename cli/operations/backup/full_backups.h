// The full backups of a target: main's lie in it, and those of each other database in a subfolder.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/full/backup.h"
#include "cli/command/context.h"

namespace sextant::cli {

struct PlacedBackup {
  std::string subfolder;  // empty: it lies in the target itself
  backup::Backup backup;

  // As `backup list` shows it, and as --backup takes it.
  std::string name() const {
    return subfolder.empty() ? backup.name : subfolder + "/" + backup.name;
  }
};

// A database that fails does not keep the others from being done.
struct VerifiedBackups {
  std::vector<PlacedBackup> backups = {};
  absl::Status failure = {};  // DATA_LOSS: one of them cannot be restored
};

// `backup run`. A database that the options name is backed up to the target itself.
absl::StatusOr<VerifiedBackups> BackUpDatabases(const GlobalOptions& options,
                                                const std::string& target);
// `backup verify`. Without a name, it takes the newest of the target and of each subfolder.
absl::StatusOr<VerifiedBackups> VerifyBackups(const std::string& target, const std::string& name);

// By subfolder, and the newest of each last. NOT_FOUND: there is no such folder.
absl::StatusOr<std::vector<PlacedBackup>> ListPlacedBackups(const std::string& target);
absl::StatusOr<PlacedBackup> FindPlacedBackup(const std::string& target, const std::string& name);
// Whether `backups[i]` is the newest of its folder.
bool IsNewestOfFolder(const std::vector<PlacedBackup>& backups, size_t i);

// None: the backup is not whole.
VolumeId VolumeOfBackup(const backup::Backup& backup);
std::string SubfolderOf(const std::string& target, const std::string& name);

}  // namespace sextant::cli
