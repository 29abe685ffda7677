// Creates, scales and drops the named databases of any cluster.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "cli/operations/databases/database_views.h"

namespace sextant::cli {

struct DatabaseVerbFlags {
  std::string name, preset, engine;
  std::optional<uint32_t> readers, read_only_readers, page_bytes;
  int timeout_ms = 60'000;
  bool is_confirmed = false, is_forced = false;
};

// Both return when the database serves.
absl::Status CreateNamedDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags);
absl::Status ScaleDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags);
absl::Status DropNamedDatabase(const GlobalOptions& options, const DatabaseVerbFlags& flags);

absl::Status ApplyPreset(const GlobalOptions& options, const std::string& preset);

// Returns all databases of the cluster, and releases the holds of branches that are gone.
absl::StatusOr<std::vector<DatabaseView>> ObserveAndSweep(const GlobalOptions& options);
// The same, after it has read the newest list and dropped the branches that have expired.
absl::StatusOr<std::vector<DatabaseView>> TidyAndObserve(const GlobalOptions& options);

}  // namespace sextant::cli
