// The continuous archive in `sextant backup`: begun and ended, and found for a restore.
#pragma once

#include <map>
#include <memory>
#include <optional>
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
  std::string keep;
  std::string volume;    // 16 hex digits; empty: the only one there
  std::string timeline;  // 16 hex digits; empty: the current one
  bool take_over = false;
  bool has_no_key = false;
  bool may_shorten = false;
};

inline constexpr char kSnapshotIsIncomplete[] =
    "the present state cannot be restored until its snapshot is complete: `sextant cluster status` "
    "shows its progress\n";

// The period and the key of the database's archive, also of a stopped one. nullopt: it has had
// none.
absl::StatusOr<std::optional<backup::ArchiveSetting>> StoredArchiveTerms(
    const GlobalOptions& options);
// What the flags omit is as strong as in any of `stored`. INVALID_ARGUMENT: they shorten a period
// without saying so, or must choose between keys.
absl::StatusOr<backup::ArchiveSetting> NewArchiveSetting(
    const ArchiveFlags& flags, const std::vector<backup::ArchiveSetting>& stored);
// Stores the setting in all shards of the database, and returns those.
absl::StatusOr<std::vector<GlobalOptions>> SetArchive(const GlobalOptions& options,
                                                      const backup::ArchiveSetting& setting,
                                                      bool takes_over);

// Precedes the deletion of the database `name`. Waits until its archive has the last commit, and
// warns if it has not, or if that is unknown.
void FinishArchive(const absl::StatusOr<GlobalOptions>& options, const std::string& name);

struct StoppedArchive {
  std::string to;  // empty: the volume was not archived
  uint64_t lsn = 0;
  bool is_complete = false;
  size_t shards = 1;
  bool is_of_cluster = false;
};
// Archives the last commits, and removes the setting from all shards. `name`: of the archive, for a
// warning. With `only_to`, an archive in another target goes on.
absl::StatusOr<StoppedArchive> UnsetArchive(const GlobalOptions& options, const std::string& name,
                                            const std::string& only_to = "");

// Until the present state of all these shards can be restored, or a writer says why it cannot.
// False: the target works, and a snapshot is still being taken.
absl::StatusOr<bool> AwaitRestorable(const std::vector<GlobalOptions>& shards,
                                     const backup::ArchiveSetting& setting);

// Those in the target, or the one of flags.volume followed by those of its further shards. Empty:
// there is none. INVALID_ARGUMENT: it is no target, or the key file is none.
absl::StatusOr<std::vector<std::unique_ptr<backup::Archive>>> OpenArchives(
    const ArchiveFlags& flags);
// The same, by the volume of each database's shard 0. Without an archive of that, `first` is null.
absl::StatusOr<std::map<VolumeId, backup::ArchivedShards>> OpenDatabaseArchives(
    const ArchiveFlags& flags);
// The only database among them, or the only main. Without any archive, `first`
// is null.
absl::StatusOr<backup::ArchivedShards> OpenDatabaseArchive(const ArchiveFlags& flags);

}  // namespace sextant::cli
