// Makes any SQLite enforce the required columns of a file (sql/schema/fills.h).
#pragma once

#include <string>

#include "absl/status/status.h"

namespace sextant::backup {

// Stores their values in all rows and removes their fills, in one transaction. A file without them
// stays as it is, and so does one whose schema cannot be read.
absl::Status UsePlainDefaults(const std::string& path);

}  // namespace sextant::backup
