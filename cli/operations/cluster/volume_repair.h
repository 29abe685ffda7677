// Declares storage nodes lost, and waits until six copies exist again.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/command/context.h"
#include "common/log/lsn.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::cli {

using RepairReport = v1::RepairVolumeResponse;

// Changes nothing.
absl::StatusOr<RepairReport> ReportOnRepair(const GlobalOptions& options);
// Returns when the volume is whole. The commits after `accepted` may be given up.
absl::StatusOr<RepairReport> AwaitRepair(const GlobalOptions& options,
                                         const std::vector<std::string>& lost,
                                         std::optional<Lsn> accepted, absl::Duration timeout);

}  // namespace sextant::cli
