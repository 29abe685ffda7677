// SqliteFile: a SQLite database file whose pages are to go into a volume.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file/file.h"

namespace sextant::backup {

class SqliteFile {
 public:
  // INVALID_ARGUMENT, with what to do: it is no SQLite database, or an encrypted one; its pages are
  // of another size than `page_bytes`; it is cut short; a log beside it holds a part of it.
  static absl::StatusOr<SqliteFile> Open(const std::string& path, uint32_t page_bytes);

  uint64_t pages() const { return pages_; }
  uint32_t page_bytes() const { return page_bytes_; }

  // Thread-safe. Pages [first, first + count).
  absl::StatusOr<std::string> Read(uint64_t first, uint64_t count) const;
  // Page one as a volume holds it: not in WAL mode, and with no change counter.
  absl::StatusOr<std::string> FirstPage() const;
  // ABORTED: somebody has written to it since it was opened.
  absl::Status CheckUnchanged() const;

 private:
  SqliteFile(file::File file, uint32_t page_bytes)
      : file_(std::move(file)), page_bytes_(page_bytes) {}
  const std::string& path() const { return file_.path(); }
  absl::Status Check();
  absl::Status CheckNothingBeside() const;

  file::File file_;
  uint32_t page_bytes_;
  uint64_t pages_ = 0;
  struct stat stat_ = {};
};

}  // namespace sextant::backup
