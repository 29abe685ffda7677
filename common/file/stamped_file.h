// A small file that tells whether it was copied: it begins with its own inode and birth time.
//
// Each write makes a new file, so an older content that is copied over it is noticed too. Renaming
// it or mounting its disk elsewhere changes nothing, and neither does a copy of the whole device.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace sextant::file {

struct Stamped {
  std::string content;
  bool is_copy = false;
};

absl::StatusOr<Stamped> ReadStamped(const std::string& path);
// Atomic and durable.
absl::Status WriteStamped(const std::string& path, std::string_view content);

}  // namespace sextant::file
