// The RecordReader of a log. After a failure it goes on at another node, from the next position.
// Internal to client/.
#pragma once

#include <memory>
#include <string>

#include "client/record_logs.h"
#include "client/volume_calls.h"

namespace sextant::client {

std::unique_ptr<RecordReader> FollowRecords(std::shared_ptr<VolumeCalls> calls,
                                            const std::string& log, const ReadOptions& options);

// The error that DivergedAt recognizes.
absl::Status DivergedError(const std::string& log, uint64_t position);

}  // namespace sextant::client
