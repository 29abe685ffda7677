// See restore.h.
#include "cli/operations/backup/restore.h"

#include <filesystem>
#include <iostream>

#include "absl/time/clock.h"
#include "backup/files/page_loader.h"
#include "backup/files/sqlite_check.h"
#include "backup/shards/merge.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/backup/archive_list.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/backup/dormant_settings.h"
#include "cli/operations/backup/import_file.h"
#include "cli/operations/backup/restored_users.h"
#include "cli/operations/backup/work_folder.h"
#include "cli/operations/cluster/cluster_start.h"
#include "cli/operations/cluster/locked_cluster.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/users/user_table.h"
#include "client/access.h"
#include "client/session.h"
#include "client/volume.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/layout.h"
#include "common/rpc/channel.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "local-cluster/local_cluster.h"
#include "local-cluster/security.h"
#include "sql/shard/shard_name.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

absl::Status CheckNew(const std::string& dir) {
  std::error_code error;
  if (!std::filesystem::exists(dir, error) || std::filesystem::is_empty(dir, error)) {
    return absl::OkStatus();
  }
  return absl::AlreadyExistsError(
      Text(dir,
           " is not empty, and a backup can only be restored into a new cluster. If it is left "
           "from an interrupted restore, run `sextant cluster down --dir ",
           dir, "`, and delete it"));
}

bool MayHaveUsers(const std::string& path) {
  const auto users = UsersOfFile(path);
  return !users.ok() || !users->empty();
}

// Nothing here knows who has lost access since, so the operator has to look.
void ListKeptUsers(const std::string& path) {
  std::string names;
  for (const auth::User& user : UsersOfFile(path).value_or(std::vector<auth::User>())) {
    names += Text(names.empty() ? "" : ", ", user.name, " (", auth::RoleName(user.role), ")");
  }
  if (names.empty()) return;
  std::cerr << "the copy has the users and passwords of its time: " << Printable(names)
            << ". Remove or renew those whose access has ended since\n";
}

// It changes the file, so that the copy never serves with other users.
absl::Status SettleUsers(const GlobalOptions& options, LockedCluster* cluster,
                         const std::string& name, const WrittenDatabase& written,
                         const std::string& path) {
  ASSIGN_OR_RETURN(
      const std::optional<OriginalUsers> original,
      FindOriginalUsers(*ClusterOf(OfWholeCluster(options)), written.original, name, PresentUsers));
  if (!original.has_value()) {
    ListKeptUsers(path);
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(AssignUsersOfFile(path, written.first.page_bytes, original->users));
  if (original->users.empty()) return absl::OkStatus();
  std::cerr << "the copy has the present users of " << original->database << "\n";
  if (name == kMainDatabase) return absl::OkStatus();
  // Edges and backups then come in with the original's login, as they do at a branch.
  ASSIGN_OR_RETURN(const client::Access access, client::ReadLogin(options.login_file));
  return cluster->PrepareForBranch(name, original->database, access.login);
}

bool ChooseRestoredSecurity(const NewCluster& wanted, const std::string& path) {
  if (wanted.is_secure.has_value()) return *wanted.is_secure;
  const bool has_users = MayHaveUsers(path);
  std::cerr << "warning: the backup does not say whether its cluster was secure. "
            << (has_users ? "It has users, so the new cluster is secure; --secure=false avoids that"
                          : "It has no users, so the new cluster admits everybody; --secure avoids "
                            "that")
            << "\n";
  return has_users;
}

absl::Status ImportRestored(const file::AtomicFile& scratch, const backup::CopiedDatabase& database,
                            const std::string& writer, const std::vector<std::string>& nodes,
                            const std::function<absl::Status()>& record = nullptr) {
  // A database without pages may have been given users.
  ASSIGN_OR_RETURN(const uint64_t bytes, scratch.partial().Size());
  RETURN_IF_ERROR(
      (database.is_sparse ? database.pages : bytes) == 0
          ? backup::FinishEmpty(writer)
          : ImportAnyFile(writer, scratch.partial().path(), database.page_bytes).status());
  RETURN_IF_ERROR(copy_filled.Hit());
  if (record) RETURN_IF_ERROR(record());
  AwaitImportedUsers(writer, nodes);
  return absl::OkStatus();
}

// Without TLS, shards that have users need a login to reach each other.
absl::StatusOr<std::vector<sql::Statement>> ShardLoginFor(LockedCluster* cluster,
                                                          const std::string& path) {
  if (rpc::IsTlsOn() || !MayHaveUsers(path)) return std::vector<sql::Statement>();
  return cluster->LoginOfRestoredShards();
}

// Creates and fills all shards but the first, and gives the file `first` their map. Main is empty
// until that is imported, so the restore can be repeated until then.
absl::Status RestoreFurtherShards(LockedCluster* cluster, const file::AtomicFile& first,
                                  const WrittenDatabase& written, absl::Duration timeout) {
  if (written.others.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const GlobalOptions main, cluster->OptionsOf(kMainDatabase));
  ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> database, OpenShards(main));
  std::vector<VolumeId> volumes = {database->map().shards[0].volume};
  while (volumes.size() <= written.others.size()) {
    ASSIGN_OR_RETURN(const VolumeId added, AddShardVolume(cluster, database.get(), volumes.size(),
                                                          absl::Now() + timeout));
    volumes.push_back(added);
  }
  ASSIGN_OR_RETURN(const std::vector<sql::Statement> login,
                   ShardLoginFor(cluster, first.partial().path()));
  for (size_t number = 1; number < volumes.size(); ++number) {
    std::cerr << "importing shard " << number << "\n";
    const std::string& path = written.others[number - 1]->partial().path();
    RETURN_IF_ERROR(backup::MoveShardFile(path, number, volumes, login));
    ASSIGN_OR_RETURN(const GlobalOptions shard, cluster->OptionsOf(shard::NameOfShard(number)));
    ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(shard));
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(shard));
    RETURN_IF_ERROR(ImportAnyFile(writer.address, path, written.first.page_bytes).status());
    // A session that a router opens earlier counts as one without a login, and is then refused.
    AwaitImportedUsers(writer.address, nodes);
  }
  std::cerr << "importing shard 0\n";
  return backup::MoveShardFile(first.partial().path(), 0, volumes, login);
}

// Only to refuse before a long restore. The import checks it again.
absl::Status CheckIsEmpty(const LockedCluster& cluster, const std::string& name) {
  ASSIGN_OR_RETURN(const GlobalOptions options, cluster.OptionsOf(name));
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  const absl::StatusOr<client::Page> first =
      client::Volume(endpoints, {.is_physical = true}).ReadPage(0);
  if (first.ok() && raw::IsRawHeader(first->bytes)) return backup::CheckIsUnused(*first);
  ASSIGN_OR_RETURN(const bool is_empty, IsEmptyDatabase(options));
  if (is_empty) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("the database ", name, " exists and has tables or users: choose a new name for --into"));
}

}  // namespace

uint64_t WrittenDatabase::bytes() const {
  uint64_t bytes = first.bytes();
  for (const std::unique_ptr<file::AtomicFile>& other : others) {
    bytes += other->partial().Size().value_or(0);
  }
  return bytes;
}

void WarnOfDatabase(const std::string& fault) {
  if (!fault.empty()) std::cerr << backup::IntegrityWarning(fault) << "\n";
}

absl::StatusOr<WrittenDatabase> WriteFromArchive(const backup::ArchivedShards& archives,
                                                 const backup::RestorePoint& moment,
                                                 const file::AtomicFile& file) {
  ProgressMeter meter(0);
  ASSIGN_OR_RETURN(std::vector<backup::RestoredShard> shards,
                   backup::RestoreShards(archives, moment, file.partial(), meter.ForBytes()));
  WrittenDatabase written{.first = shards[0].restored.database,
                          .original = archives.first->volume()};
  WarnOfBranch(*archives.first, moment, written.first.lsn);
  for (backup::RestoredShard& shard : shards) {
    if (!shard.restored.is_verified) {
      std::cerr << "warning: the snapshot used for this restore is not verified\n";
    }
    WarnOfDatabase(shard.restored.warning);
    if (shard.scratch != nullptr) written.others.push_back(std::move(shard.scratch));
  }
  return written;
}

absl::StatusOr<bool> IsEmptyDatabase(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  const absl::StatusOr<client::Page> first =
      client::Volume(endpoints, {.is_physical = true}).ReadPage(0);
  if (first.ok() && raw::IsRawHeader(first->bytes)) return false;
  const absl::StatusOr<client::Value> objects =
      client::Client(endpoints).NewSession()->QueryOne("SELECT count(*) FROM main.sqlite_schema");
  RETURN_IF_ERROR(objects.status());
  return *objects == client::Value(int64_t{0});
}

absl::Status MergeWrittenShards(const file::AtomicFile& file, WrittenDatabase* database) {
  if (database->others.empty()) return absl::OkStatus();
  std::cerr << "merging the rows of " << database->others.size() + 1 << " shards\n";
  std::vector<std::string> paths;
  paths.reserve(database->others.size());
  for (const auto& other : database->others) paths.push_back(other->partial().path());
  ASSIGN_OR_RETURN(database->first.pages, backup::MergeShardFiles(file.partial().path(), paths));
  database->merged = paths.size();
  database->others.clear();
  return absl::OkStatus();
}

absl::StatusOr<WrittenDatabase> RestoreCluster(const NewCluster& wanted,
                                               const WriteDatabase& write) {
  RETURN_IF_ERROR(CheckNew(wanted.dir));
  // Beside the cluster, for the time of the restore.
  ASSIGN_OR_RETURN(file::AtomicFile scratch,
                   file::AtomicFile::Create(wanted.dir + ".restored.db", file::Existing::kKeep));
  ASSIGN_OR_RETURN(WrittenDatabase written, write(&scratch));
  const backup::CopiedDatabase& database = written.first;
  const RequestedSettings settings{
      .page_bytes = database.page_bytes,
      .default_readers = kUsualReaders,
      .is_secure = ChooseRestoredSecurity(wanted, scratch.partial().path())};
  ListKeptUsers(scratch.partial().path());
  const auto print = [](const std::string& line) { std::cerr << line << "\n"; };
  ASSIGN_OR_RETURN(LocalCluster cluster, LocalCluster::OpenOrCreate(wanted.dir, settings, print));
  RETURN_IF_ERROR(SpeakTo(cluster.dir(), cluster.state()));
  rpc::UseLogin("");  // the empty volume has no users yet
  RETURN_IF_ERROR(StartAll(&cluster, "", /*no_wait=*/false, absl::Now() + wanted.timeout));
  RETURN_IF_ERROR(backup::MarkIncomplete(cluster.state().writer().listen));
  RETURN_IF_ERROR(copy_created.Hit());
  if (settings.is_secure) {
    std::cerr << "the new cluster is secure, and has its own certificate authority: clients need "
              << AuthorityPath(cluster.dir()) << "\n";
  }
  RETURN_IF_ERROR(
      RestoreFurtherShards(AsLockedCluster(&cluster).get(), scratch, written, wanted.timeout));
  const std::vector<std::string> nodes = cluster.state().ComputeAddresses();
  RETURN_IF_ERROR(ImportRestored(scratch, database, cluster.state().writer().listen, nodes));
  TellDormantSettings({.dir = cluster.dir()}, /*had_backups=*/true);
  return written;
}

absl::StatusOr<WrittenDatabase> RestoreInto(const GlobalOptions& options, const std::string& name,
                                            absl::Duration timeout, const WriteDatabase& write,
                                            std::optional<uint32_t> readers,
                                            const std::function<absl::Status()>& record) {
  RETURN_IF_ERROR(CheckDatabaseName(name));
  if (shard::IsShardName(name)) {
    return absl::InvalidArgumentError("names that begin with shard- are those of shards");
  }
  ASSIGN_OR_RETURN(const auto cluster, LockCluster(options, "backup restore"));
  RETURN_IF_ERROR(cluster->DropIfHidden(name));
  const bool is_new = !cluster->VolumeOf(name).has_value();
  if (!is_new) RETURN_IF_ERROR(CheckIsEmpty(*cluster, name));
  ASSIGN_OR_RETURN(const WorkFolder folder, MakeWorkFolder("restore"));
  ASSIGN_OR_RETURN(file::AtomicFile scratch,
                   file::AtomicFile::Create(folder.path + "/restored.db", file::Existing::kKeep));
  ASSIGN_OR_RETURN(WrittenDatabase written, write(&scratch));
  const backup::CopiedDatabase& database = written.first;
  if (name != kMainDatabase) RETURN_IF_ERROR(MergeWrittenShards(scratch, &written));
  RETURN_IF_ERROR(SettleUsers(options, cluster.get(), name, written, scratch.partial().path()));
  if (is_new) {
    RETURN_IF_ERROR(cluster->Create(
        {.name = name, .readers = readers, .page_bytes = database.page_bytes, .is_hidden = true},
        absl::Now() + timeout));
  }
  ASSIGN_OR_RETURN(const GlobalOptions target, cluster->OptionsOf(name));
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(target));
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(target));
  // Otherwise the import comes next, which first checks that it fits an existing database.
  if (is_new || !written.others.empty()) RETURN_IF_ERROR(backup::MarkIncomplete(writer.address));
  RETURN_IF_ERROR(copy_created.Hit());
  RETURN_IF_ERROR(RestoreFurtherShards(cluster.get(), scratch, written, timeout));
  RETURN_IF_ERROR(ImportRestored(scratch, database, writer.address, nodes, record));
  if (is_new) RETURN_IF_ERROR(cluster->Reveal(name, absl::Now() + timeout));
  TellDormantSettings(target, /*had_backups=*/true);
  return written;
}

}  // namespace sextant::cli
