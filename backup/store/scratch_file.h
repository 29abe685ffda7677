// The file into which a backup or a snapshot is restored to verify it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "common/file/atomic_file.h"

namespace sextant::backup {

// `path`: from Target::ScratchPath. What a killed process left there is written over.
absl::StatusOr<file::AtomicFile> CreateScratchFile(const std::string& path);

}  // namespace sextant::backup
