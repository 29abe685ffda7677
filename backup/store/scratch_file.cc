// See scratch_file.h.
#include "backup/store/scratch_file.h"

#include "common/base/text.h"

namespace sextant::backup {

absl::StatusOr<file::AtomicFile> CreateScratchFile(const std::string& path) {
  absl::StatusOr<file::AtomicFile> file = file::AtomicFile::Create(path, file::Existing::kReplace);
  if (file.ok() || absl::IsAborted(file.status())) return file;
  return absl::Status(
      file.status().code(),
      Text(file.status().message(),
           "; verification needs a writable folder with room for the whole database: the target "
           "folder, or for S3 the one in TMPDIR"));
}

}  // namespace sextant::backup
