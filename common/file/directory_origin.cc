// See directory_origin.h.
#include "common/file/directory_origin.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <fstream>

#include "common/base/crc32c.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"

namespace sextant::file {
namespace {

constexpr char kOriginFile[] = "/ORIGIN";
constexpr uint64_t kUnknownOrigin = 0;

std::optional<uint64_t> ReadOrigin(const std::string& path) {
  uint64_t origin = 0;
  if (std::ifstream(path + kOriginFile) >> origin) return origin;
  return std::nullopt;
}

bool WriteOrigin(const std::string& path, uint64_t origin) {
  return WriteAtomically(path + kOriginFile, Text(origin, "\n")).ok();
}

}  // namespace

std::optional<uint64_t> IdentityOfDirectory(const std::string& path) {
  struct statx info {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0) return std::nullopt;
  // The device number is left out: it can change when the disk is mounted again.
  std::string text = Text(info.stx_ino);
  if ((info.stx_mask & STATX_BTIME) != 0) {
    text += Text(" ", info.stx_btime.tv_sec, ".", info.stx_btime.tv_nsec);
  }
  return uint64_t{1} << 32 | Crc32c(text);
}

uint64_t CopyIdOfDirectory(const std::string& path) {
  const std::optional<uint64_t> identity = IdentityOfDirectory(path);
  if (!identity) return 0;
  const std::optional<uint64_t> origin = ReadOrigin(path);
  if (origin) return *origin == *identity ? 0 : *identity;
  WriteOrigin(path, *identity);  // on a full disk, the next start tries again
  return 0;
}

bool MarkDirectoryAsCopy(const std::string& path) {
  return ReadOrigin(path) || WriteOrigin(path, kUnknownOrigin);
}

}  // namespace sextant::file
