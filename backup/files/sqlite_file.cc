// See sqlite_file.h.
#include "backup/files/sqlite_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr size_t kHeaderBytes = 100;

bool IsSameTime(const timespec& a, const timespec& b) {
  return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

}  // namespace

absl::StatusOr<SqliteFile> SqliteFile::Open(const std::string& path, uint32_t page_bytes) {
  ASSIGN_OR_RETURN(file::File opened, file::File::Open(path, O_RDONLY));
  SqliteFile file(std::move(opened), page_bytes);
  RETURN_IF_ERROR(file.Check());
  return file;
}

absl::Status SqliteFile::Check() {
  if (fstat(file_.fd(), &stat_) != 0) return file::Error("read", path(), errno);
  const auto size = static_cast<uint64_t>(stat_.st_size);
  const auto refuse = [this](const auto&... why) {
    return absl::InvalidArgumentError(Text(path(), why...));
  };
  if (!S_ISREG(stat_.st_mode)) return refuse(" is not a file");
  ASSIGN_OR_RETURN(const std::string header, file_.ReadAt(0, kHeaderBytes));
  if (header.size() < kHeaderBytes || !sql::IsSqliteDatabase(header)) {
    return refuse(" is not a SQLite database. If it is encrypted, decrypt it first");
  }
  if (const uint32_t has = sql::PageSizeOf(header); has != page_bytes_) {
    return refuse(" has pages of ", has, " bytes, the volume of ", page_bytes_, ": `sqlite3 ",
                  path(), " 'PRAGMA journal_mode=DELETE; PRAGMA page_size=", page_bytes_,
                  "; VACUUM'` changes them, or make a cluster with --page-size ", has);
  }
  pages_ = sql::IsLengthKnown(header) ? sql::DatabasePages(header) : size / page_bytes_;
  if (pages_ == 0 || pages_ * page_bytes_ > size) {
    return refuse(" is truncated: it has ", size, " of ", pages_ * page_bytes_, " bytes");
  }
  return CheckNothingBeside();
}

absl::Status SqliteFile::CheckNothingBeside() const {
  // While a program has the file open in WAL mode, its newest commits are in there alone.
  if (access((path() + "-wal").c_str(), F_OK) == 0) {
    return absl::InvalidArgumentError(Text(path(),
                                           "-wal exists next to the database and may hold commits: "
                                           "close the programs that use it, then run `sqlite3 ",
                                           path(), " 'PRAGMA journal_mode=DELETE'`"));
  }
  char first = '\0';
  if (std::ifstream(path() + "-journal").get(first) && first != '\0') {
    return absl::InvalidArgumentError(
        Text(path(),
             "-journal exists next to the database: a transaction is in progress or was "
             "interrupted. Open the database once with sqlite3 to recover it"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> SqliteFile::Read(uint64_t first, uint64_t count) const {
  ASSIGN_OR_RETURN(std::string bytes, file_.ReadAt(first * page_bytes_, count * page_bytes_));
  if (bytes.size() == count * page_bytes_) return bytes;
  return absl::DataLossError(Text(path(), " ends at byte ", first * page_bytes_ + bytes.size()));
}

absl::StatusOr<std::string> SqliteFile::FirstPage() const {
  ASSIGN_OR_RETURN(std::string page, Read(0, 1));
  sql::LeaveWalMode(page.data());
  sql::ZeroChangeCounter(page.data());
  sql::SetDatabasePages(page.data(), static_cast<uint32_t>(pages_));
  return page;
}

absl::Status SqliteFile::CheckUnchanged() const {
  struct stat now = {};
  if (fstat(file_.fd(), &now) == 0 && now.st_size == stat_.st_size &&
      IsSameTime(now.st_mtim, stat_.st_mtim)) {
    return CheckNothingBeside();
  }
  return absl::AbortedError(
      Text(path(),
           " was written to while it was read: close the programs that use it, and start "
           "over"));
}

}  // namespace sextant::backup
