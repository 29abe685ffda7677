// See whole_file.h.
#include "common/file/atomic_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

absl::Status AlreadyExists(const std::string& path) {
  return absl::AlreadyExistsError(Text(path, " exists already, and is left as it is"));
}

// Whether `path` still names the file that `fd` has open.
bool IsAt(int fd, const std::string& path) {
  struct stat open = {}, named = {};
  return fstat(fd, &open) == 0 && stat(path.c_str(), &named) == 0 && open.st_ino == named.st_ino &&
         open.st_dev == named.st_dev;
}

}  // namespace

absl::Status FileError(std::string_view what, std::string_view path, int error) {
  const std::string text = Text("cannot ", what, " ", path, ": ", std::strerror(error));
  switch (error) {
    case ENOSPC:
    case EDQUOT:
      return absl::ResourceExhaustedError(text);
    case ENOENT:
    case ENOTDIR:
      return absl::NotFoundError(text);
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(text);
    default:
      return absl::UnavailableError(text);
  }
}

absl::Status ReadAt(int fd, uint64_t offset, size_t bytes, char* to, std::string_view path) {
  while (bytes > 0) {
    const ssize_t got = pread(fd, to, bytes, static_cast<off_t>(offset));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return FileError("read", path, errno);
    if (got == 0) return absl::DataLossError(Text(path, " ends at byte ", offset));
    offset += static_cast<uint64_t>(got);
    bytes -= static_cast<size_t>(got);
    to += got;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadWhole(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return FileError("open", path, errno);
  struct stat stat = {};
  absl::Status status = fstat(fd, &stat) == 0 ? absl::OkStatus() : FileError("read", path, errno);
  std::string bytes(static_cast<size_t>(stat.st_size), '\0');
  if (status.ok()) status = ReadAt(fd, 0, bytes.size(), bytes.data(), path);
  close(fd);
  if (!status.ok()) return status;
  return bytes;
}

absl::Status SyncFolderOf(const std::string& path) {
  const std::string folder = std::filesystem::absolute(path).parent_path().string();
  const int fd = open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return FileError("open", folder, errno);
  const int error = fsync(fd) == 0 ? 0 : errno;
  close(fd);
  return error == 0 ? absl::OkStatus() : FileError("sync", folder, error);
}

absl::StatusOr<WholeFile> WholeFile::Create(const std::string& path, Existing existing) {
  if (existing == Existing::kKeep && access(path.c_str(), F_OK) == 0) return AlreadyExists(path);
  const std::string partial = path + ".partial";
  while (true) {
    const int fd = open(partial.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0) return FileError("write", partial, errno);
    WholeFile file(path, existing, fd);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
      close(std::exchange(file.fd_, -1));  // it is the other's
      return absl::AbortedError(Text("another process is writing ", path));
    }
    // It may have been finished, and so have another name, since it was opened.
    if (!IsAt(fd, partial)) {
      close(std::exchange(file.fd_, -1));
      continue;
    }
    if (ftruncate(fd, 0) != 0) return FileError("write", partial, errno);
    return file;
  }
}

WholeFile::~WholeFile() {
  if (fd_ < 0) return;
  unlink(partial_.c_str());
  close(fd_);
}

absl::Status WholeFile::Append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t put = write(fd_, bytes.data(), bytes.size());
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return FileError("write", partial_, errno);
    bytes.remove_prefix(static_cast<size_t>(put));
  }
  return absl::OkStatus();
}

absl::Status WholeFile::Finish() {
  if (fsync(fd_) != 0) return FileError("sync", partial_, errno);
  const unsigned flags = existing_ == Existing::kKeep ? RENAME_NOREPLACE : 0;
  int moved = renameat2(AT_FDCWD, partial_.c_str(), AT_FDCWD, path_.c_str(), flags);
  // Not every file system can do it in one step.
  if (moved != 0 && errno == EINVAL && link(partial_.c_str(), path_.c_str()) == 0) {
    moved = unlink(partial_.c_str());
  }
  if (moved != 0) {
    return errno == EEXIST ? AlreadyExists(path_) : FileError("write", path_, errno);
  }
  close(std::exchange(fd_, -1));
  return SyncFolderOf(path_);
}

}  // namespace sextant::backup
