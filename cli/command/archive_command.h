// The continuous archive in `sextant backup`: begun and ended, and found for a restore.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/setting.h"
#include "backup/shards/archived_shards.h"
#include "backup/store/archive.h"
#include "cli/command/context.h"

namespace sextant::cli {

struct ArchiveFlags {
  std::string target;
  std::string key_file;
  std::string keep = "7d";
  std::string volume;    // 16 hex digits; empty: the only one there
  std::string timeline;  // 16 hex digits; empty: the current one
  bool take_over = false;
};

absl::Status StartArchive(const GlobalOptions& options, const ArchiveFlags& flags);
absl::Status StopArchive(const GlobalOptions& options);

// Until the present state of all these shards can be restored, or a writer says why it cannot.
// False: the target works, and a snapshot is still being taken.
absl::StatusOr<bool> AwaitRestorable(const std::vector<GlobalOptions>& shards,
                                     const backup::ArchiveSetting& setting);

// Those in the target, or the one of flags.volume followed by those of its further shards. Empty:
// there is none. INVALID_ARGUMENT: it is no target, or the key file is none.
absl::StatusOr<std::vector<std::unique_ptr<backup::Archive>>> OpenArchives(
    const ArchiveFlags& flags);
// The same for the only database among them. Without any archive, `first` is null.
absl::StatusOr<backup::ArchivedShards> OpenDatabaseArchive(const ArchiveFlags& flags);

}  // namespace sextant::cli
