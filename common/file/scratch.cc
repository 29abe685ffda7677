// See scratch.h.
#include "common/file/scratch.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <random>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::file {

std::string ScratchFolder() {
  const char* const named = std::getenv("TMPDIR");
  if (named != nullptr && *named != '\0') return named;
  return ::access("/var/tmp", W_OK) != 0 && ::access("/tmp", W_OK) == 0 ? "/tmp" : "/var/tmp";
}

// Not every file system has O_TMPFILE.
absl::StatusOr<File> OpenScratch(const std::string& folder) {
  std::random_device random;
  const std::string path = Text(folder, "/sextant-scratch-", random(), "-", random());
  ASSIGN_OR_RETURN(File file, File::Open(path, O_RDWR | O_CREAT | O_EXCL));
  if (::unlink(path.c_str()) != 0) return Error("remove", path, errno);
  return file;
}

}  // namespace sextant::file
