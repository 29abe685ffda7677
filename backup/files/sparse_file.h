// Sparse files: the used pages of a volume, with their numbers and a checksum.
//
// They take the place of a SQLite file for volumes that are more than a SQLite database.
// docs/design/formats.md, "Sparse file".
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "client/volume_types.h"
#include "common/file/file.h"

namespace sextant::backup {

// Whether the volume with this first page is raw, or begins with another engine's data.
bool IsCopiedSparsely(std::string_view first_page);

// The size of the SQLite file or sparse file that holds the copy.
uint64_t FileBytes(const CopiedDatabase& copied);

class SparseWriter {
 public:
  // `take` receives the file piece by piece. `progress` may be empty.
  SparseWriter(uint32_t page_bytes, TakePages take, Progress progress);

  // In ascending order. Zeros and the archive's setting are left out.
  absl::Status Add(uint64_t number, std::string_view page);
  absl::StatusOr<CopiedDatabase> Finish(Lsn lsn);

 private:
  const TakePages take_;
  const Progress progress_;
  CopiedDatabase copied_;
  std::string pending_;
  uint32_t checksum_ = 0;  // of what was taken
};

class SparseFile {
 public:
  // False also if the file cannot be read.
  static bool IsSparseFile(const std::string& path);
  // Reads and checks the whole file. DATA_LOSS: it is damaged or cut short. UNIMPLEMENTED: it is of
  // a later release.
  static absl::StatusOr<SparseFile> Open(const std::string& path, const Progress& progress);

  const std::string& path() const { return file_.path(); }
  uint32_t page_bytes() const { return page_bytes_; }
  uint64_t pages() const { return pages_; }
  bool is_raw() const { return is_raw_; }

  // Thread-safe. The entries [first, first + count) of the file, as whole images.
  absl::StatusOr<std::vector<client::PageEdit>> Read(uint64_t first, uint64_t count) const;
  // ABORTED: somebody has written to it since it was opened.
  absl::Status CheckUnchanged() const;

 private:
  explicit SparseFile(file::File file) : file_(std::move(file)) {}
  absl::Status ReadSizes();
  absl::Status CheckChecksum(const Progress& progress) const;
  absl::Status Damaged(std::string_view how) const;

  file::File file_;
  std::filesystem::file_time_type modified_;
  uint32_t page_bytes_ = 0;
  uint64_t pages_ = 0;
  uint64_t size_ = 0;
  uint32_t checksum_ = 0;
  bool is_raw_ = false;
};

}  // namespace sextant::backup
