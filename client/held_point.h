// The read point that a Volume holds: a stream whose life is the hold, begun anew at whatever node
// takes the place of a lost one. Internal to client/.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "client/volume_calls.h"

namespace sextant::client {

absl::StatusOr<std::unique_ptr<ReadPoint>> HoldMoment(const std::shared_ptr<VolumeCalls>& calls,
                                                      const Moment& moment);
// Exactly this one, at the writer.
absl::StatusOr<std::unique_ptr<ReadPoint>> HoldReadPoint(const std::shared_ptr<VolumeCalls>& calls,
                                                         uint64_t read_point);

}  // namespace sextant::client
