// See restored_users.h.
#include "cli/operations/backup/restored_users.h"

#include <algorithm>

#include "backup/files/sparse_file.h"
#include "cli/operations/users/user_table.h"
#include "common/auth/refusal.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/raw/layout.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::cli {
namespace {

constexpr uint64_t kSparsePagesAtOnce = 256;

absl::StatusOr<sql::SqliteDatabase> OpenRestored(const std::string& path) {
  sql::SqliteDatabase database;
  const int code = sql::OpenSqlite(path, SQLITE_OPEN_READWRITE, &database, "unix");
  if (code != SQLITE_OK) return absl::UnavailableError(Text(path, ": ", sqlite3_errstr(code)));
  return database;
}

absl::Status AssignInSqlite(const std::string& path, uint32_t page_bytes,
                            const std::vector<auth::User>& users) {
  ASSIGN_OR_RETURN(const sql::SqliteDatabase database, OpenRestored(path));
  UserTable table(database.get());
  // Only an empty file takes the size. The file is a scratch file, so it need not be durable.
  for (const std::string& text :
       {Text("PRAGMA page_size = ", page_bytes), Text("PRAGMA synchronous = OFF"), Text("BEGIN")}) {
    RETURN_IF_ERROR(table.Ask(text).status());
  }
  RETURN_IF_ERROR(table.Assign(users));
  return table.Ask("COMMIT").status();
}

// Calls `visit` for the pages of a sparse file whose numbers are in [first, end).
absl::Status VisitSparse(const backup::SparseFile& file, uint64_t first, uint64_t end,
                         const std::function<absl::Status(uint64_t, std::string_view)>& visit) {
  for (uint64_t at = 0; at < file.pages(); at += kSparsePagesAtOnce) {
    ASSIGN_OR_RETURN(const auto pages,
                     file.Read(at, std::min(kSparsePagesAtOnce, file.pages() - at)));
    for (const client::PageEdit& page : pages) {
      if (page.page >= end) return absl::OkStatus();
      if (page.page >= first) RETURN_IF_ERROR(visit(page.page, page.image.value_or("")));
    }
  }
  return absl::OkStatus();
}

// The SQLite database at the beginning of a raw volume, as a scratch file.
absl::StatusOr<file::AtomicFile> SystemDatabaseOf(const backup::SparseFile& raw) {
  ASSIGN_OR_RETURN(file::AtomicFile system,
                   file::AtomicFile::Create(raw.path() + ".system", file::Existing::kKeep));
  const uint64_t bytes = raw.page_bytes();
  uint64_t pages = 0;
  const auto copy = [&](uint64_t number, std::string_view page) {
    if (number == 0) pages = sql::DatabasePages(page);
    return system.partial().WriteAt(number * bytes, page);
  };
  RETURN_IF_ERROR(VisitSparse(raw, 0, raw::kSystemBytes / bytes, copy));
  RETURN_IF_ERROR(system.partial().Truncate(pages * bytes));
  return system;
}

// Writes the sparse file again, with `system` in place of its SQLite database.
absl::Status ReplaceSystemDatabase(const backup::SparseFile& raw, std::string system) {
  if (system.size() > raw::kSystemBytes) {
    return absl::ResourceExhaustedError("the users do not fit into the raw volume");
  }
  sql::ZeroChangeCounter(system.data());
  ASSIGN_OR_RETURN(file::AtomicFile next,
                   file::AtomicFile::Create(raw.path(), file::Existing::kReplace));
  const uint32_t bytes = raw.page_bytes();
  backup::SparseWriter writer(
      bytes, [&next](std::string_view piece) { return next.Append(piece); }, nullptr);
  for (uint64_t page = 0; page * bytes < system.size(); ++page) {
    RETURN_IF_ERROR(writer.Add(page, std::string_view(system).substr(page * bytes, bytes)));
  }
  const auto add = [&](uint64_t number, std::string_view page) { return writer.Add(number, page); };
  RETURN_IF_ERROR(VisitSparse(raw, raw::kSystemBytes / bytes, UINT64_MAX, add));
  RETURN_IF_ERROR(writer.Finish(Lsn()).status());
  return next.Commit();
}

absl::StatusOr<std::vector<auth::User>> UsersOfSqlite(const std::string& path) {
  ASSIGN_OR_RETURN(const sql::SqliteDatabase database, OpenRestored(path));
  return UserTable(database.get()).List();
}

}  // namespace

absl::StatusOr<std::optional<OriginalUsers>> FindOriginalUsers(const Cluster& cluster,
                                                               VolumeId original,
                                                               const std::string& copy,
                                                               const ReadUsersAt& read) {
  ASSIGN_OR_RETURN(const auto databases, cluster.Databases(/*with_main=*/true));
  for (const auto& [database, running] : databases) {
    if (!SelectsVolume(original, database.volume) || database.name == copy) continue;
    if (running.empty() || database.state == "dropping") break;
    // The folder of a local cluster lacks the id of main, which the storage nodes tell.
    if (database.volume != original) {
      ASSIGN_OR_RETURN(const admin::ClusterStatus status, cluster.GatherStatus());
      if (!status.volume.has_value() || VolumeId(status.volume->id) != original) break;
    }
    absl::StatusOr<std::vector<auth::User>> users = read(database.endpoints);
    if (users.ok()) return OriginalUsers{database.name, *std::move(users)};
    // The loss of the original is a reason to restore it, and must not prevent that.
    if (absl::IsUnavailable(users.status()) || absl::IsDataLoss(users.status())) break;
    const std::string advice = Text(
        ". Give the command an admin's login in SEXTANT_LOGIN, or under agents in the file logins/",
        database.name);
    return absl::Status(users.status().code(),
                        Text("the copy takes the present users of ", database.name,
                             ", which cannot be read: ", users.status().message(),
                             auth::RefusesLogin(users.status()) ? advice : ""));
  }
  return std::nullopt;
}

absl::StatusOr<std::vector<auth::User>> UsersOfFile(const std::string& path) {
  if (!backup::SparseFile::IsSparseFile(path)) return UsersOfSqlite(path);
  ASSIGN_OR_RETURN(const auto sparse, backup::SparseFile::Open(path, nullptr));
  if (!sparse.is_raw()) return std::vector<auth::User>();
  ASSIGN_OR_RETURN(const file::AtomicFile system, SystemDatabaseOf(sparse));
  return UsersOfSqlite(system.partial().path());
}

absl::Status AssignUsersOfFile(const std::string& path, uint32_t page_bytes,
                               const std::vector<auth::User>& users) {
  if (!backup::SparseFile::IsSparseFile(path)) return AssignInSqlite(path, page_bytes, users);
  ASSIGN_OR_RETURN(const auto sparse, backup::SparseFile::Open(path, nullptr));
  if (!sparse.is_raw()) return absl::OkStatus();  // Another engine's volume cannot have users.
  ASSIGN_OR_RETURN(const file::AtomicFile system, SystemDatabaseOf(sparse));
  const std::string& scratch = system.partial().path();
  ASSIGN_OR_RETURN(const std::string before, file::Read(scratch));
  RETURN_IF_ERROR(AssignInSqlite(scratch, page_bytes, users));
  ASSIGN_OR_RETURN(std::string after, file::Read(scratch));
  return after == before ? absl::OkStatus() : ReplaceSystemDatabase(sparse, std::move(after));
}

}  // namespace sextant::cli
