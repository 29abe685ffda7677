// See quota_sharers.h. The turn is a flock(2). A member also holds a read lock of fcntl(2) on one
// byte, whose offset is the inode number of its directory. The two kinds do not affect each other.
#include "storage-node/store/quota_sharers.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <limits>

namespace sextant::storage {
namespace {

constexpr off_t kLockedBytes = std::numeric_limits<off_t>::max();

std::filesystem::path TopmostFolder(std::filesystem::path folder, dev_t device) {
  for (struct stat above = {}; folder.has_relative_path(); folder = folder.parent_path()) {
    if (stat(folder.parent_path().c_str(), &above) != 0 || above.st_dev != device) break;
  }
  return folder;
}

// The kernel names any one lock of the range, so the search continues on both sides of it.
uint64_t CountLocksOfOthers(int fd, off_t begin, off_t end) {
  struct flock found = {
      .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = begin, .l_len = end - begin};
  if (begin >= end || fcntl(fd, F_OFD_GETLK, &found) != 0) return 0;
  if (found.l_type == F_UNLCK || found.l_len != 1) return 0;
  return 1 + CountLocksOfOthers(fd, begin, found.l_start) +
         CountLocksOfOthers(fd, found.l_start + 1, end);
}

}  // namespace

void QuotaSharers::Join(const std::string& directory) {
  if (top_.is_open()) return;
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::canonical(directory, error);
  struct stat own = {};
  if (error || stat(folder.c_str(), &own) != 0) return;
  top_ = file::File::Open(TopmostFolder(folder, own.st_dev), O_RDONLY | O_DIRECTORY)
             .value_or(file::File());
  const auto place = static_cast<off_t>(own.st_ino % kLockedBytes);
  struct flock member = {.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = place, .l_len = 1};
  fcntl(top_.fd(), F_OFD_SETLK, &member);
}

void QuotaSharers::Leave() { top_ = {}; }

uint64_t QuotaSharers::CountOthers() const {
  return CountLocksOfOthers(top_.fd(), 0, kLockedBytes);
}

bool QuotaSharers::TryTakeTurn() {
  return flock(top_.fd(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

void QuotaSharers::EndTurn() { flock(top_.fd(), LOCK_UN); }

}  // namespace sextant::storage
