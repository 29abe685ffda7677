// See page_file.h.
#include "backup/restore/page_file.h"

#include <unistd.h>

#include <cerrno>

#include "backup/archive/setting.h"
#include "common/file/atomic_file.h"
#include "common/base/status.h"
#include "common/sqlite/page_one.h"

namespace sextant::backup {

absl::StatusOr<std::string> PageFile::Read(uint64_t first, uint64_t count) const {
  std::string pages(count * page_bytes_, '\0');
  size_t done = 0;
  while (done < pages.size()) {
    const ssize_t got = pread(fd_, pages.data() + done, pages.size() - done,
                              static_cast<off_t>(first * page_bytes_ + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return FileError("read", path_, errno);
    if (got == 0) return pages;
    done += static_cast<size_t>(got);
  }
  return pages;
}

absl::Status PageFile::Write(uint64_t first, std::string_view pages) {
  off_t at = static_cast<off_t>(first * page_bytes_);
  while (!pages.empty()) {
    const ssize_t put = pwrite(fd_, pages.data(), pages.size(), at);
    if (put < 0 && errno == EINTR) continue;
    if (put < 0) return FileError("write", path_, errno);
    pages.remove_prefix(static_cast<size_t>(put));
    at += put;
  }
  return absl::OkStatus();
}

absl::Status PageFile::Clear() {
  return ftruncate(fd_, 0) == 0 ? absl::OkStatus() : FileError("write", path_, errno);
}

absl::StatusOr<uint64_t> PageFile::Finish() {
  ASSIGN_OR_RETURN(const std::string first, Read(0, 1));
  RETURN_IF_ERROR(sql::CheckPageOne(first, page_bytes_));
  const uint64_t pages = sql::DatabasePages(first);
  if (ftruncate(fd_, static_cast<off_t>(pages * page_bytes_)) != 0) {
    return FileError("write", path_, errno);
  }
  const uint64_t setting = SettingPage(page_bytes_).value();
  if (setting < pages) RETURN_IF_ERROR(Write(setting, std::string(page_bytes_, '\0')));
  return pages;
}

}  // namespace sextant::backup
