// Spool: a queue of responses in a temporary file, which counts against --sql-temp-space.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/status/statusor.h"
#include "sql/request/types.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::client {

class Spool {
 public:
  bool empty() const { return sizes_.empty(); }
  absl::Status Push(sql::Response response);
  absl::StatusOr<sql::Response> Pop();

 private:
  std::optional<sql::SharedTempFile> file_;  // unset while the queue is empty
  std::deque<size_t> sizes_;
  uint64_t begin_ = 0, end_ = 0;
};

}  // namespace sextant::client
