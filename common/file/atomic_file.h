// WholeFile: a file that has its name only once it is whole and on disk.
//
// Written beside its place as NAME.partial; what a killed process leaves there is written over by
// the next one. Two at once: the second is refused.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace sextant::backup {

// `error`, an errno, as what one cannot do ("write") with `path`. RESOURCE_EXHAUSTED: no room;
// NOT_FOUND, PERMISSION_DENIED; else UNAVAILABLE.
absl::Status FileError(std::string_view what, std::string_view path, int error);

// All of it. DATA_LOSS: the file ends before.
absl::Status ReadAt(int fd, uint64_t offset, size_t bytes, char* to, std::string_view path);
absl::StatusOr<std::string> ReadWhole(const std::string& path);

// What was made or renamed in the folder of `path` survives a power loss from then on.
absl::Status SyncFolderOf(const std::string& path);

class WholeFile {
 public:
  enum class Existing { kKeep, kReplace };

  // ALREADY_EXISTS where there is something called `path`, and it is to be kept.
  static absl::StatusOr<WholeFile> Create(const std::string& path, Existing existing);
  WholeFile(WholeFile&& other) noexcept
      : path_(std::move(other.path_)),
        existing_(other.existing_),
        fd_(std::exchange(other.fd_, -1)) {}
  WholeFile& operator=(WholeFile&&) = delete;
  // Without Finish nothing is left of it.
  ~WholeFile();

  const std::string& partial_path() const { return partial_; }
  // For reading and writing anywhere in it.
  int fd() const { return fd_; }
  absl::Status Append(std::string_view bytes);
  // Syncs it, and gives it its name.
  absl::Status Finish();

 private:
  WholeFile(std::string path, Existing existing, int fd)
      : path_(std::move(path)), existing_(existing), fd_(fd) {}

  std::string path_;
  std::string partial_ = path_ + ".partial";
  Existing existing_;
  int fd_ = -1;
};

}  // namespace sextant::backup
