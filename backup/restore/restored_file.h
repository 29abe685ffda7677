// RestoredFile: the pages of a database in a file, in the making.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/restore/page_slots.h"
#include "common/file/file.h"

namespace sextant::backup {

class RestoredFile {
 public:
  // `file` is open for reading and writing, and outlives this object.
  // With `is_sparse` it holds only the used pages, in an order that only this object knows.
  RestoredFile(const file::File& file, uint32_t page_bytes, bool is_sparse = false)
      : file_(file), page_bytes_(page_bytes), is_sparse_(is_sparse) {}

  uint32_t page_bytes() const { return page_bytes_; }
  // Zeros where there is nothing.
  absl::StatusOr<std::string> Read(uint64_t first, uint64_t count) const;
  absl::Status Write(uint64_t first, std::string_view pages);
  absl::Status Clear();
  // Of a sparse file: the first page from `page` on that holds something.
  std::optional<uint64_t> NextUsed(uint64_t page) const { return slots_.NextUsed(page); }
  // Cuts off what lies behind the database's end, and takes out what is not of the database
  // (backup/archive/setting.h). Returns its length in pages. Not for a sparse file.
  absl::StatusOr<uint64_t> Finish();

 private:
  const file::File& file_;
  const uint32_t page_bytes_;
  const bool is_sparse_;
  PageSlots slots_;
};

// Compares a sparse RestoredFile with the used pages of a volume.
class SparseComparison {
 public:
  explicit SparseComparison(const RestoredFile& file) : file_(file) {}

  // In ascending order.
  absl::Status Take(uint64_t number, std::string_view page);
  // After the last page: the first that differs, or that only one side uses.
  std::optional<uint64_t> first_difference() const {
    return differs_ ? differs_ : file_.NextUsed(next_);
  }

 private:
  const RestoredFile& file_;
  uint64_t next_ = 0;
  std::optional<uint64_t> differs_;
};

}  // namespace sextant::backup
