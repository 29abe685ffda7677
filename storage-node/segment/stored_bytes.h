// Bytes that a store gave back, verified against what the segment thinks lies there. Core: the
// storage node and the simulator read with the same.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/log/record.h"
#include "storage-node/segment/segment.h"

namespace sextant::storage {

// What the log should hold and does not (NOT_FOUND) is lost, not absent: DATA_LOSS.
absl::Status AsLoss(const absl::Status& status);

// One stored record. DATA_LOSS: damaged, or not the one that should lie there.
absl::StatusOr<log::RecordView> VerifyRecord(SegmentId segment, const RecordLocation& at,
                                             std::string_view bytes);

// A stored batch: whole, header and all records, of this segment, and `records` lie in it where
// they are thought to be. DATA_LOSS otherwise.
absl::Status VerifyBatch(SegmentId segment, std::string_view bytes,
                         const std::vector<RecordLocation>& records);

}  // namespace sextant::storage
