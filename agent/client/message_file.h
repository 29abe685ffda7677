// Files that hold one message of fleet.proto, as JSON.
#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace sextant::fleet {

// The value of their field `format`.
inline constexpr uint32_t kMessageFileFormat = 1;

// NOT_FOUND: there is no such file. INVALID_ARGUMENT: it is damaged, or has a newer format.
absl::Status ReadMessageFile(const std::string& path, google::protobuf::Message* message);
absl::Status WriteMessageFile(const std::string& path, const google::protobuf::Message& message);

// Writes the file atomically, unless it has that content already.
absl::Status UpdateFile(const std::string& path, const std::string& text);

}  // namespace sextant::fleet
