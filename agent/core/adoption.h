// Records of volumes that existed before the catalog. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "agent/core/reports.h"
#include "common/protocol/storage_messages.h"

namespace sextant::fleet {

// A record for each volume among `segments`, which are all that the storage nodes hold, unless the
// catalog has one. Its adopted compute nodes stay where they are. `names` has those of the named
// volumes. FAILED_PRECONDITION: a volume has no name, no segment, or a member that no agent runs.
absl::StatusOr<std::vector<DatabaseRecord>> RecordsOfVolumes(
    const std::vector<protocol::SegmentStatus>& segments,
    const std::map<VolumeId, std::string>& names, const Catalog& catalog, const Reports& reports);

}  // namespace sextant::fleet
