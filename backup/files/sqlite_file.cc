// See sqlite_file.h.
#include "backup/files/sqlite_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

#include "common/file/atomic_file.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr size_t kHeaderBytes = 100;

bool IsSameTime(const timespec& a, const timespec& b) {
  return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

}  // namespace

absl::StatusOr<SqliteFile> SqliteFile::Open(const std::string& path, uint32_t page_bytes) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return FileError("read", path, errno);
  SqliteFile file(path, page_bytes, fd);
  RETURN_IF_ERROR(file.Check());
  return file;
}

SqliteFile::~SqliteFile() {
  if (fd_ >= 0) close(fd_);
}

absl::Status SqliteFile::Check() {
  if (fstat(fd_, &stat_) != 0) return FileError("read", path_, errno);
  const auto size = static_cast<uint64_t>(stat_.st_size);
  const auto refuse = [this](const auto&... why) {
    return absl::InvalidArgumentError(Text(path_, why...));
  };
  if (!S_ISREG(stat_.st_mode)) return refuse(" is no file");
  std::string header(kHeaderBytes, '\0');
  if (size < header.size() || !ReadAt(fd_, 0, header.size(), header.data(), path_).ok() ||
      !sql::IsSqliteDatabase(header)) {
    return refuse(" is no SQLite database. If it is an encrypted one, decrypt it first");
  }
  if (const uint32_t has = sql::PageSizeOf(header); has != page_bytes_) {
    return refuse(" has pages of ", has, " bytes, the volume of ", page_bytes_, ": `sqlite3 ",
                  path_, " 'PRAGMA journal_mode=DELETE; PRAGMA page_size=", page_bytes_,
                  "; VACUUM'` changes them, or make a cluster with --page-size ", has);
  }
  pages_ = sql::IsLengthKnown(header) ? sql::DatabasePages(header) : size / page_bytes_;
  if (pages_ == 0 || pages_ * page_bytes_ > size) {
    return refuse(" is cut short: it has ", size, " of ", pages_ * page_bytes_, " bytes");
  }
  return CheckNothingBeside();
}

absl::Status SqliteFile::CheckNothingBeside() const {
  // While a program has the file open in WAL mode, its newest commits are in there alone.
  if (access((path_ + "-wal").c_str(), F_OK) == 0) {
    return absl::InvalidArgumentError(
        Text(path_,
             "-wal lies beside the database and may hold commits of it: close the programs "
             "that use it, then run `sqlite3 ",
             path_, " 'PRAGMA journal_mode=DELETE'`"));
  }
  char first = '\0';
  if (std::ifstream(path_ + "-journal").get(first) && first != '\0') {
    return absl::InvalidArgumentError(
        Text(path_,
             "-journal lies beside the database: a transaction is under way, or was cut "
             "off. Open the database with sqlite3 once, which ends it"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> SqliteFile::Read(uint64_t first, uint64_t count) const {
  std::string bytes(count * page_bytes_, '\0');
  RETURN_IF_ERROR(ReadAt(fd_, first * page_bytes_, bytes.size(), bytes.data(), path_));
  return bytes;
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
  if (fstat(fd_, &now) == 0 && now.st_size == stat_.st_size &&
      IsSameTime(now.st_mtim, stat_.st_mtim)) {
    return CheckNothingBeside();
  }
  return absl::AbortedError(
      Text(path_,
           " was written to while it was read: close the programs that use it, and start "
           "over"));
}

}  // namespace sextant::backup
