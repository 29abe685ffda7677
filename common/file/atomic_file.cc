// See atomic_file.h.
#include "common/file/atomic_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::file {
namespace {

absl::Status AlreadyExists(const std::string& path) {
  return absl::AlreadyExistsError(Text(path, " exists already, and is left as it is"));
}

bool StillHasItsName(const File& file) {
  struct stat open = {}, named = {};
  return ::fstat(file.fd(), &open) == 0 && ::stat(file.path().c_str(), &named) == 0 &&
         open.st_ino == named.st_ino && open.st_dev == named.st_dev;
}

}  // namespace

absl::StatusOr<AtomicFile> AtomicFile::Create(const std::string& path, Existing existing,
                                              mode_t mode) {
  if (existing == Existing::kKeep && ::access(path.c_str(), F_OK) == 0) return AlreadyExists(path);
  const std::string partial = path + ".partial";
  while (true) {
    absl::StatusOr<File> file = File::Open(partial, O_RDWR | O_CREAT | O_EXCL, mode);
    const bool is_new = !absl::IsAlreadyExists(file.status());
    if (!is_new) file = File::Open(partial, O_RDWR | O_NOFOLLOW);
    if (!is_new && absl::IsNotFound(file.status())) continue;
    RETURN_IF_ERROR(file.status());
    // Any other error means that the file system has no locks.
    if (::flock(file->fd(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      return absl::AbortedError(Text("another process is writing ", path));
    }
    if (!StillHasItsName(*file)) continue;  // its writer has committed or deleted it meanwhile
    if (is_new) return AtomicFile(path, existing, *std::move(file));
    // A leftover is not reused: it may have wider permissions, or be open in another process.
    if (::unlink(partial.c_str()) != 0) return Error("replace", partial, errno);
  }
}

AtomicFile::~AtomicFile() {
  if (partial_.is_open()) ::unlink(partial_.path().c_str());
}

absl::Status AtomicFile::Commit() {
  RETURN_IF_ERROR(partial_.Sync());
  const char* const from = partial_.path().c_str();
  const unsigned flags = existing_ == Existing::kKeep ? RENAME_NOREPLACE : 0;
  int moved = ::renameat2(AT_FDCWD, from, AT_FDCWD, path_.c_str(), flags);
  // Not every file system can do it in one step.
  if (moved != 0 && errno == EINVAL && ::link(from, path_.c_str()) == 0) moved = ::unlink(from);
  if (moved != 0) return errno == EEXIST ? AlreadyExists(path_) : Error("write", path_, errno);
  partial_ = File();
  return SyncParent(path_);
}

absl::Status WriteAtomically(const std::string& path, std::string_view bytes, mode_t mode,
                             Existing existing) {
  ASSIGN_OR_RETURN(AtomicFile file, AtomicFile::Create(path, existing, mode));
  RETURN_IF_ERROR(file.Append(bytes));
  return file.Commit();
}

}  // namespace sextant::file
