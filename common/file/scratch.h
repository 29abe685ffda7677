// Files that a process needs only while it runs.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "common/file/file.h"

namespace sextant::file {

// TMPDIR. Without it, /var/tmp comes first, as for SQL's temporary files: /tmp is often small, or
// read-only.
std::string ScratchFolder();

// A new, empty file in `folder` for reading and writing. It has no name, so its space is freed when
// it is closed or the process ends.
absl::StatusOr<File> OpenScratch(const std::string& folder);

}  // namespace sextant::file
