// Creates the segments of a volume that the catalog, or a plan, has recorded.
#pragma once

#include "absl/status/status.h"
#include "agent/core/catalog.h"

namespace sextant::fleet {

// OK: all segments exist, or the volume has been opened. It can be repeated. Errors are those of
// SegmentsToCreate and of the storage nodes.
absl::Status CreateVolume(const DatabaseRecord& database, const FleetState& state);

}  // namespace sextant::fleet
