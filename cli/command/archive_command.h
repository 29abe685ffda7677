// The continuous archive in `sextant backup`: begun and ended, and found for a restore.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/store/archive.h"
#include "cli/command/context.h"

namespace sextant::cli {

struct ArchiveFlags {
  std::string target;
  std::string key_file;
  std::string keep = "7d";
  std::string volume;    // 16 hex digits; empty: the only one there
  std::string timeline;  // 16 hex digits; empty: the current one
  bool take_over = false;
};

absl::Status StartArchive(const GlobalOptions& options, const ArchiveFlags& flags);
absl::Status StopArchive(const GlobalOptions& options);

// Those in the target, or the one of flags.volume. Empty: there is none. INVALID_ARGUMENT: it is no
// target, or the key file is none.
absl::StatusOr<std::vector<std::unique_ptr<backup::Archive>>> OpenArchives(
    const ArchiveFlags& flags);

}  // namespace sextant::cli
