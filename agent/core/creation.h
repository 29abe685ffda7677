// Where a new volume goes, and which segments it still lacks. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "agent/core/reports.h"
#include "common/recovery/founding.h"
#include "common/volume/geometry.h"

namespace sextant::fleet {

struct NewDatabase {
  std::string name;
  VolumeId volume;
  uint32_t readers = 2;
  uint32_t read_only_readers = 0;
  uint32_t page_bytes = 4096;
  uint64_t segment_bytes = volume::kDefaultSegmentBytes;
  uint32_t protection_groups = 1;
  bool is_hidden = false;
};

// Its record, with the founders that placement chooses (agent/placement/choice.h).
// UNAVAILABLE: a zone has no two storage nodes that serve.
absl::StatusOr<DatabaseRecord> PlaceDatabase(const NewDatabase& wanted, const Catalog& catalog,
                                             const Reports& reports);

// The requests that complete the volume, given what its founders hold; none if it is complete or
// has been opened. UNAVAILABLE: a founder has not answered. FAILED_PRECONDITION: one has another
// data directory than the record says, or holds another volume of main.
absl::StatusOr<std::vector<compute::NodeCreateRequest>> SegmentsToCreate(
    const DatabaseRecord& database, const compute::NodeAnswers& answers);

}  // namespace sextant::fleet
