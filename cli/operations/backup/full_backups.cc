// See full_backups.h.
#include "cli/operations/backup/full_backups.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "backup/shards/merge.h"
#include "backup/store/s3_target.h"
#include "backup/store/scratch_file.h"
#include "cli/operations/backup/copy_source.h"
#include "cli/operations/backup/covered_databases.h"
#include "cli/operations/databases/shard_access.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

// One database, and the folder that takes its backups.
class FullBackup {
 public:
  FullBackup(std::shared_ptr<backup::ObjectStore> store, bool is_subfolder)
      : store_(std::move(store)), is_subfolder_(is_subfolder) {}

  absl::StatusOr<backup::Backup> Take(const GlobalOptions& options) const {
    ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> sharded, OpenIfSharded(options));
    if (sharded != nullptr) return TakeOfShards(sharded.get());
    absl::StatusOr<backup::Backup> taken;
    RETURN_IF_ERROR(
        CopyDatabase(options, {}, [&](const backup::PageSource& pages, VolumeId volume) {
          RETURN_IF_ERROR(CheckOwnFolder(volume));
          ProgressMeter meter(0);
          taken = backup::TakeBackupOf(pages, FormatVolumeId(volume), store_, meter.ForBytes());
          return taken.status();
        }));
    return taken;
  }

 private:
  // A restore takes the newest backup of its folder, which must not be that of another database. A
  // subfolder belongs to a name, so it also serves a database that was dropped and created again.
  absl::Status CheckOwnFolder(VolumeId own) const {
    // Taking the backup reports a target that cannot be used.
    for (const auto& old : backup::ListBackups(store_).value_or(std::vector<backup::Backup>())) {
      const VolumeId volume = VolumeOfBackup(old);
      if (!old.is_whole() || SelectsVolume(own, volume)) continue;
      if (is_subfolder_ && IsNamedVolume(volume)) continue;
      return absl::FailedPreconditionError(
          Text(store_->PathOf(""), " has backups of another database (volume ",
               old.manifest->volume, "): give each database a folder or prefix of its own"));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<backup::Backup> TakeOfShards(ShardedDatabase* database) const {
    const VolumeId volume = database->map().shards[0].volume;
    RETURN_IF_ERROR(CheckOwnFolder(volume));
    const std::string name = FormatVolumeId(volume);
    const std::filesystem::path path = store_->ScratchPath(name + ".merged.db");
    RETURN_IF_ERROR(file::MakePrivateDirectory(path.parent_path()));
    ASSIGN_OR_RETURN(const file::AtomicFile scratch, backup::CreateScratchFile(path));
    ProgressMeter meter(0);
    ASSIGN_OR_RETURN(const backup::CopiedDatabase merged,
                     database->Export(scratch, meter.ForBytes()));
    return backup::TakeBackupOf(backup::PagesOfMerged(scratch, merged), name, store_,
                                meter.ForBytes());
  }

  const std::shared_ptr<backup::ObjectStore> store_;
  const bool is_subfolder_;
};

absl::Status VerifyAndAdd(PlacedBackup placed, std::vector<PlacedBackup>* verified) {
  RETURN_IF_ERROR(placed.backup.manifest.status());
  ProgressMeter meter(0);
  RETURN_IF_ERROR(backup::VerifyBackup(&placed.backup, meter.ForBytes()));
  const std::string fault = placed.backup.proof.value_or(backup::Proof()).fault;
  verified->push_back(std::move(placed));
  return fault.empty() ? absl::OkStatus()
                       : absl::DataLossError(Text("the backup cannot be restored: ", fault));
}

absl::Status BackUpInto(const GlobalOptions& options, const std::string& target,
                        const std::string& subfolder, std::vector<PlacedBackup>* verified) {
  if (!subfolder.empty() && !backup::IsS3(target)) {
    RETURN_IF_ERROR(file::MakePrivateDirectory(target));
  }
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(SubfolderOf(target, subfolder)));
  ASSIGN_OR_RETURN(backup::Backup taken, FullBackup(store, !subfolder.empty()).Take(options));
  return VerifyAndAdd({subfolder, std::move(taken)}, verified);
}

// A subfolder with backups of a main is the target of another cluster.
absl::StatusOr<std::vector<backup::Backup>> BackupsInSubfolder(const std::string& path) {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(path));
  absl::StatusOr<std::vector<backup::Backup>> backups = backup::ListBackups(store);
  const auto is_of_main = [](const backup::Backup& each) {
    return each.is_whole() && !IsNamedVolume(VolumeOfBackup(each));
  };
  const bool is_foreign = backups.ok() ? std::ranges::any_of(*backups, is_of_main)
                                       : absl::IsPermissionDenied(backups.status()) ||
                                             absl::IsNotFound(backups.status());
  if (is_foreign) return std::vector<backup::Backup>();
  return backups;
}

}  // namespace

absl::StatusOr<VerifiedBackups> BackUpDatabases(const GlobalOptions& options,
                                                const std::string& target) {
  RETURN_IF_ERROR(backup::OpenTarget(target).status());
  const std::unique_ptr<Cluster> cluster = ClusterOf(options);
  ASSIGN_OR_RETURN(const CoveredDatabases covered, FindCoveredDatabases(options, *cluster));
  VerifiedBackups done;
  const absl::Status first = BackUpInto(options, target, "", &done.backups);
  if (covered.others.empty()) {
    done.failure = first;
    return done;
  }
  AddFailure(kMainDatabase, first, &done.failure);
  for (const std::string& name : covered.others) {
    const absl::StatusOr<GlobalOptions> other = cluster->OptionsOf(name);
    const absl::Status status =
        other.ok() ? BackUpInto(*other, target, name, &done.backups) : other.status();
    AddFailure(name, ExplainLoginOf(name, status), &done.failure);
  }
  return done;
}

absl::StatusOr<VerifiedBackups> VerifyBackups(const std::string& target, const std::string& name) {
  std::vector<PlacedBackup> all;
  if (name.empty()) {
    ASSIGN_OR_RETURN(all, ListPlacedBackups(target));
  } else {
    ASSIGN_OR_RETURN(PlacedBackup named, FindPlacedBackup(target, name));
    all.push_back(std::move(named));
  }
  if (all.empty()) return absl::NotFoundError(Text("there is no backup in ", target));
  VerifiedBackups done;
  for (size_t i = 0; i < all.size(); ++i) {
    if (!IsNewestOfFolder(all, i)) continue;
    AddFailure(all[i].name(), VerifyAndAdd(all[i], &done.backups), &done.failure);
  }
  return done;
}

absl::StatusOr<std::vector<PlacedBackup>> ListPlacedBackups(const std::string& target) {
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(target));
  ASSIGN_OR_RETURN(std::vector<backup::Backup> backups, backup::ListBackups(store));
  std::vector<PlacedBackup> all;
  for (backup::Backup& each : backups) all.push_back({"", std::move(each)});
  ASSIGN_OR_RETURN(const std::set<std::string> folders, store->ListFolders());
  for (const std::string& folder : folders) {
    if (!CheckDatabaseName(folder).ok()) continue;
    ASSIGN_OR_RETURN(backups, BackupsInSubfolder(SubfolderOf(target, folder)));
    for (backup::Backup& each : backups) all.push_back({folder, std::move(each)});
  }
  return all;
}

absl::StatusOr<PlacedBackup> FindPlacedBackup(const std::string& target, const std::string& name) {
  const std::filesystem::path path = name;
  const std::string subfolder = path.parent_path();
  if (!path.has_filename()) {
    return absl::InvalidArgumentError(
        Text("--backup ", name, " is no name that `sextant backup list` shows"));
  }
  ASSIGN_OR_RETURN(const auto store, backup::OpenTarget(SubfolderOf(target, subfolder)));
  ASSIGN_OR_RETURN(backup::Backup found, backup::FindBackup(store, path.filename()));
  return PlacedBackup{subfolder, std::move(found)};
}

bool IsNewestOfFolder(const std::vector<PlacedBackup>& backups, size_t i) {
  return i + 1 == backups.size() || backups[i + 1].subfolder != backups[i].subfolder;
}

VolumeId VolumeOfBackup(const backup::Backup& backup) {
  if (!backup.is_whole()) return VolumeId();
  return ParseVolumeId(backup.manifest->volume).value_or(VolumeId());
}

std::string SubfolderOf(const std::string& target, const std::string& name) {
  return Text(target, name.empty() || target.ends_with('/') ? "" : "/", name);
}

}  // namespace sextant::cli
