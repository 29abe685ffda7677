// Files and directories, with errors as statuses.
//
// Most files of Sextant hold database content, password hashes or keys. New ones are therefore
// accessible to their owner only, unless the caller says otherwise.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace sextant::file {

// Modes of new files. The umask applies as well.
inline constexpr mode_t kPrivate = 0600;
inline constexpr mode_t kPublic = 0644;

// "cannot VERB PATH: " and the text of `error`, an errno. RESOURCE_EXHAUSTED: the disk is full;
// NOT_FOUND, PERMISSION_DENIED; otherwise UNAVAILABLE. All functions here report errors this way.
absl::Status Error(std::string_view verb, std::string_view path, int error);

// An open file. Methods may be called from several threads.
class File {
 public:
  // `flags` as for open(2).
  static absl::StatusOr<File> Open(const std::string& path, int flags, mode_t mode = kPrivate);
  File() = default;
  File(File&& other) noexcept : path_(std::move(other.path_)), fd_(std::exchange(other.fd_, -1)) {}
  File& operator=(File&& other) noexcept;
  ~File();

  bool is_open() const { return fd_ >= 0; }
  int fd() const { return fd_; }
  const std::string& path() const { return path_; }

  absl::StatusOr<uint64_t> Size() const;
  // Fewer than `bytes` only where the file ends.
  absl::StatusOr<std::string> ReadAt(uint64_t offset, size_t bytes) const;
  // At the current position.
  absl::Status Write(std::string_view bytes) const;
  absl::Status WriteAt(uint64_t offset, std::string_view bytes) const;
  absl::Status Truncate(uint64_t size) const;
  // Makes content and size survive a power loss. The name needs SyncDirectory.
  absl::Status Sync() const;

 private:
  File(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}

  std::string path_;
  int fd_ = -1;
};

// The whole content, also of a pipe or of a file in /proc.
absl::StatusOr<std::string> Read(const std::string& path);

// Makes the directory's entries survive a power loss.
absl::Status SyncDirectory(const std::string& path);
// The same for the directory that contains `path`.
absl::Status SyncParent(const std::string& path);

// Durably creates a directory that only its owner can enter. An existing one is left as it is. The
// parent must exist.
absl::Status MakePrivateDirectory(const std::string& path);
// Removes the permissions of group and others, if the caller owns `path`. A mount point often
// belongs to root, and then stays as it is.
void RestrictToOwner(const std::string& path);
// Durably removes a directory tree. A crash leaves all of it under its name, or nothing.
absl::Status RemoveDirectory(const std::string& path);

}  // namespace sextant::file
