// See file.h.
#include "common/file/file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/quota.h"

namespace sextant::file {
namespace {

// Calls `transfer(done)`, a read or a write, until `bytes` are done or it returns 0.
template <typename Transfer>
absl::StatusOr<size_t> Repeat(std::string_view verb, const std::string& path, size_t bytes,
                              const Transfer& transfer) {
  size_t done = 0;
  for (int refusals = 0; done < bytes;) {
    const ssize_t count = transfer(done);
    const int error = count < 0 ? errno : 0;
    if (error == EINTR || (error == EDQUOT && AwaitQuota(&refusals))) continue;
    if (error != 0) return Error(verb, path, error);
    if (count == 0) break;
    done += static_cast<size_t>(count);
  }
  return done;
}

}  // namespace

absl::Status Error(std::string_view verb, std::string_view path, int error) {
  const std::string text = Text("cannot ", verb, " ", path, ": ", std::strerror(error));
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

absl::StatusOr<File> File::Open(const std::string& path, int flags, mode_t mode) {
  const int fd = ::open(path.c_str(), flags | O_CLOEXEC, mode);
  if (fd >= 0) return File(path, fd);
  const int error = errno;
  absl::Status status = Error((flags & O_ACCMODE) == O_RDONLY ? "open" : "write", path, error);
  return error == EEXIST ? absl::AlreadyExistsError(status.message()) : status;
}

File& File::operator=(File&& other) noexcept {
  File old(std::move(*this));
  path_ = std::move(other.path_);
  fd_ = std::exchange(other.fd_, -1);
  return *this;
}

File::~File() {
  if (fd_ >= 0) ::close(fd_);
}

absl::StatusOr<uint64_t> File::Size() const {
  struct stat info = {};
  if (::fstat(fd_, &info) != 0) return Error("read", path_, errno);
  return static_cast<uint64_t>(info.st_size);
}

absl::StatusOr<std::string> File::ReadAt(uint64_t offset, size_t bytes) const {
  std::string text(bytes, '\0');
  const auto read = [&](size_t done) {
    return ::pread(fd_, text.data() + done, bytes - done, static_cast<off_t>(offset + done));
  };
  ASSIGN_OR_RETURN(const size_t size, Repeat("read", path_, bytes, read));
  text.resize(size);
  return text;
}

absl::Status File::Write(std::string_view bytes) const {
  const auto write = [&](size_t done) {
    return ::write(fd_, bytes.data() + done, bytes.size() - done);
  };
  ASSIGN_OR_RETURN(const size_t size, Repeat("write", path_, bytes.size(), write));
  return size == bytes.size() ? absl::OkStatus() : Error("write", path_, EIO);
}

absl::Status File::WriteAt(uint64_t offset, std::string_view bytes) const {
  const auto write = [&](size_t done) {
    return ::pwrite(fd_, bytes.data() + done, bytes.size() - done,
                    static_cast<off_t>(offset + done));
  };
  ASSIGN_OR_RETURN(const size_t size, Repeat("write", path_, bytes.size(), write));
  return size == bytes.size() ? absl::OkStatus() : Error("write", path_, EIO);
}

absl::Status File::Truncate(uint64_t size) const {
  if (::ftruncate(fd_, static_cast<off_t>(size)) != 0) return Error("truncate", path_, errno);
  return absl::OkStatus();
}

absl::Status File::Sync() const {
  return ::fdatasync(fd_) == 0 ? absl::OkStatus() : Error("sync", path_, errno);
}

absl::StatusOr<std::string> Read(const std::string& path) {
  ASSIGN_OR_RETURN(const File file, File::Open(path, O_RDONLY));
  ASSIGN_OR_RETURN(const uint64_t expected, file.Size());  // 0 for a pipe, and in /proc
  std::string text;
  for (size_t chunk = expected + 4096;; chunk = text.size()) {
    const size_t old = text.size();
    text.resize(old + chunk);
    const auto read = [&](size_t done) {
      return ::read(file.fd(), text.data() + old + done, chunk - done);
    };
    ASSIGN_OR_RETURN(const size_t size, Repeat("read", path, chunk, read));
    text.resize(old + size);
    if (size < chunk) return text;
  }
}

absl::Status SyncDirectory(const std::string& path) {
  ASSIGN_OR_RETURN(const File directory, File::Open(path, O_RDONLY | O_DIRECTORY));
  // EINVAL: this file system cannot sync directories.
  if (::fsync(directory.fd()) == 0 || errno == EINVAL) return absl::OkStatus();
  return Error("sync", path, errno);
}

absl::Status SyncParent(const std::string& path) {
  std::filesystem::path entry(path);
  if (!entry.has_filename()) entry = entry.parent_path();  // it ends with a slash
  return SyncDirectory(entry.has_parent_path() ? entry.parent_path().string() : ".");
}

absl::Status MakePrivateDirectory(const std::string& path) {
  if (::mkdir(path.c_str(), S_IRWXU) == 0) return SyncParent(path);
  return errno == EEXIST ? absl::OkStatus() : Error("make", path, errno);
}

void RestrictToOwner(const std::string& path) {
  constexpr mode_t kOfOthers = S_IRWXG | S_IRWXO;
  struct stat info = {};
  if (::stat(path.c_str(), &info) != 0 || info.st_uid != ::geteuid()) return;
  if (!S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode)) return;  // such as /dev/null
  if ((info.st_mode & kOfOthers) != 0) ::chmod(path.c_str(), info.st_mode & ALLPERMS & ~kOfOthers);
}

absl::Status RemoveDirectory(const std::string& path) {
  const std::string aside = path + ".old";
  std::error_code error;
  std::filesystem::remove_all(aside, error);  // what a crash left there
  if (!error && std::filesystem::exists(path, error)) {
    if (std::rename(path.c_str(), aside.c_str()) != 0) return Error("rename", path, errno);
    RETURN_IF_ERROR(SyncParent(path));
    std::filesystem::remove_all(aside, error);
  }
  return error ? Error("remove", path, error.value()) : absl::OkStatus();
}

}  // namespace sextant::file
