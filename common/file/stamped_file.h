// A small file that tells whether it was copied: it begins with its own inode and birth time, and
// with the hardware addresses of the machine's network cards.
//
// Each write makes a new file, so an older content that is copied over it is noticed too. A copy of
// the whole device keeps the inode, and is noticed only on a machine that has none of those cards.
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

inline constexpr char kNetworkInterfaces[] = "/sys/class/net";

absl::StatusOr<Stamped> ReadStamped(const std::string& path,
                                    const std::string& interfaces = kNetworkInterfaces);
// Atomic and durable.
absl::Status WriteStamped(const std::string& path, std::string_view content,
                          const std::string& interfaces = kNetworkInterfaces);

}  // namespace sextant::file
