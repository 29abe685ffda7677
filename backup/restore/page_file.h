// PageFile: the pages of a database in a file, in the making.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file/file.h"

namespace sextant::backup {

class PageFile {
 public:
  // `file` is open for reading and writing, and outlives this object.
  PageFile(const file::File& file, uint32_t page_bytes) : file_(file), page_bytes_(page_bytes) {}

  uint32_t page_bytes() const { return page_bytes_; }
  // Zeros where there is nothing.
  absl::StatusOr<std::string> Read(uint64_t first, uint64_t count) const;
  absl::Status Write(uint64_t first, std::string_view pages) {
    return file_.WriteAt(first * page_bytes_, pages);
  }
  absl::Status Clear() { return file_.Truncate(0); }
  // Cuts off what lies behind the database's end, and takes out what is not of the database
  // (moments/setting.h). Returns its length in pages.
  absl::StatusOr<uint64_t> Finish();

 private:
  const file::File& file_;
  const uint32_t page_bytes_;
};

}  // namespace sextant::backup
