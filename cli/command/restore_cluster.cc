// See restore_cluster.h.
#include "cli/command/restore_cluster.h"

#include <sqlite3.h>

#include <filesystem>
#include <iostream>

#include "absl/time/clock.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_import.h"
#include "cli/cluster/local_cluster.h"
#include "cli/cluster/security.h"
#include "cli/command/cluster_start.h"
#include "cli/command/context.h"
#include "cli/command/downgrade_check.h"
#include "cli/sql/progress_meter.h"
#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"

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

// Whether the query counts at least one row. True after an error.
bool CountsAny(sqlite3* database, const std::string& query) {
  sqlite3_stmt* statement = nullptr;
  const bool is_zero =
      sqlite3_prepare_v2(database, query.c_str(), -1, &statement, nullptr) == SQLITE_OK &&
      sqlite3_step(statement) == SQLITE_ROW && sqlite3_column_int64(statement, 0) == 0;
  sqlite3_finalize(statement);
  return !is_zero;
}

bool MayHaveUsers(const std::string& path) {
  sqlite3* database = nullptr;
  const bool may_have =
      sqlite3_open_v2(path.c_str(), &database, SQLITE_OPEN_READONLY, nullptr) != SQLITE_OK ||
      (CountsAny(database, auth::kHasUserTable) &&
       CountsAny(database, Text("SELECT count(*) FROM ", auth::kUserTable)));
  sqlite3_close(database);
  return may_have;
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

}  // namespace

absl::StatusOr<backup::CopiedDatabase> RestoreCluster(const NewCluster& wanted,
                                                      const WriteDatabase& write) {
  RETURN_IF_ERROR(CheckNew(wanted.dir));
  // Beside the cluster, for the time of the restore.
  ASSIGN_OR_RETURN(file::AtomicFile scratch,
                   file::AtomicFile::Create(wanted.dir + ".restored.db", file::Existing::kKeep));
  ASSIGN_OR_RETURN(const backup::CopiedDatabase database, write(&scratch));
  const RequestedSettings settings{
      .page_bytes = database.page_bytes,
      .default_readers = kUsualReaders,
      .is_secure = ChooseRestoredSecurity(wanted, scratch.partial().path())};
  const auto print = [](const std::string& line) { std::cerr << line << "\n"; };
  ASSIGN_OR_RETURN(LocalCluster cluster, LocalCluster::OpenOrCreate(wanted.dir, settings, print));
  RETURN_IF_ERROR(SpeakTo(cluster.dir(), cluster.state()));
  rpc::UseLogin("");  // the empty volume has no users yet
  RETURN_IF_ERROR(StartAll(&cluster, "", /*no_wait=*/false, absl::Now() + wanted.timeout));
  if (settings.is_secure) {
    std::cerr << "the new cluster is secure, and has its own certificate authority: clients need "
              << AuthorityPath(cluster.dir()) << "\n";
  }
  if (database.pages == 0) return database;
  ASSIGN_OR_RETURN(const backup::SqliteFile file,
                   backup::SqliteFile::Open(scratch.partial().path(), database.page_bytes));
  ProgressMeter meter(0);
  RETURN_IF_ERROR(
      backup::ImportVolume(cluster.state().writer().listen, file, meter.ForBytes()).status());
  AwaitImportedUsers(cluster.state().writer().listen);
  return database;
}

}  // namespace sextant::cli
