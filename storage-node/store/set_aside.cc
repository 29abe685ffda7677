// See set_aside.h.
#include "storage-node/store/set_aside.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "absl/time/clock.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"

namespace sextant::storage {

// RocksDB uses its names again, and what was set aside earlier may be worth more.
std::string SetAsideFolder::NewPathFor(const std::string& path) const {
  return Text(path_, "/", absl::FormatTime("%Y%m%dT%H%M%E6SZ-", absl::Now(), absl::UTCTimeZone()),
              std::filesystem::path(path).filename().string());
}

absl::Status SetAsideFolder::Move(const std::string& path) const {
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return absl::OkStatus();
  RETURN_IF_ERROR(file::MakePrivateDirectory(path_));
  const std::string kept = NewPathFor(path);
  if (std::rename(path.c_str(), kept.c_str()) != 0) return file::Error("set aside", path, errno);
  RETURN_IF_ERROR(file::SyncDirectory(path_));
  return file::SyncParent(path);
}

absl::Status SetAsideFolder::Link(const std::string& path) const {
  RETURN_IF_ERROR(file::MakePrivateDirectory(path_));
  const std::string kept = NewPathFor(path);
  if (::link(path.c_str(), kept.c_str()) == 0) return file::SyncDirectory(path_);
  const bool is_impossible = errno == ENOENT || errno == EPERM || errno == EOPNOTSUPP;
  return is_impossible ? absl::OkStatus() : file::Error("set aside", path, errno);
}

std::vector<std::string> SetAsideFolder::List() const {
  std::vector<std::string> names;
  std::error_code error;  // usually there is no such folder
  for (std::filesystem::directory_iterator it(path_, error), end; !error && it != end;
       it.increment(error)) {
    names.push_back(it->path().filename().string());
  }
  std::ranges::sort(names);
  return names;
}

uint64_t SetAsideFolder::Bytes() const {
  uint64_t bytes = 0;
  std::error_code error, has_no_size;
  for (std::filesystem::recursive_directory_iterator it(path_, error), end; !error && it != end;
       it.increment(error)) {
    const uint64_t size = it->file_size(has_no_size);
    if (!has_no_size) bytes += size;
  }
  return bytes;
}

absl::Status SetAsideFolder::Remove(const std::vector<std::string>& names) const {
  for (const std::string& name : names) {
    const std::string path = Text(path_, "/", name);
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (error) return file::Error("remove", path, error.value());
  }
  return absl::OkStatus();
}

}  // namespace sextant::storage
