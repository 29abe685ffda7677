// AtomicFile: a file that gets its name only when it is complete and on disk.
//
// It is written as NAME.partial. The next writer replaces what a killed process left there. While
// one process writes it, another is refused with ABORTED.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file/file.h"

namespace sextant::file {

// What becomes of a file that already has the name.
enum class Existing { kKeep, kReplace };

class AtomicFile {
 public:
  // ALREADY_EXISTS, here or from Commit: `path` exists and is to be kept.
  static absl::StatusOr<AtomicFile> Create(const std::string& path, Existing existing,
                                           mode_t mode = kPrivate);
  AtomicFile(AtomicFile&&) = default;
  AtomicFile& operator=(AtomicFile&&) = delete;
  // Deletes the file unless it was committed, so it also serves as a scratch file.
  ~AtomicFile();

  // Open for reading and writing until Commit.
  const File& partial() const { return partial_; }
  absl::Status Append(std::string_view bytes) const { return partial_.Write(bytes); }
  // Syncs the file and gives it its name.
  absl::Status Commit();

 private:
  AtomicFile(std::string path, Existing existing, File partial)
      : path_(std::move(path)), existing_(existing), partial_(std::move(partial)) {}

  std::string path_;
  Existing existing_;
  File partial_;
};

// An AtomicFile with this content.
absl::Status WriteAtomically(const std::string& path, std::string_view bytes,
                             mode_t mode = kPrivate, Existing existing = Existing::kReplace);

}  // namespace sextant::file
