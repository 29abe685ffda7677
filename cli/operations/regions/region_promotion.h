// Makes another region the primary.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/admin/region_views.h"

namespace sextant::cli {

struct RegionFlagsOfPromote {
  std::string region;
  bool force = false;
  uint64_t above_epoch = 0;
  int timeout_ms = 60'000;
};

// Returns when that region writes.
absl::StatusOr<admin::RegionView> MakeRegionPrimary(const GlobalOptions& options,
                                                    const RegionFlagsOfPromote& flags);

}  // namespace sextant::cli
