// All pages of a volume as of one moment, from one node after the other. Internal to client/.
#pragma once

#include "absl/status/statusor.h"
#include "client/volume_calls.h"

namespace sextant::client {

absl::StatusOr<uint64_t> ScanPages(VolumeCalls* calls, const Moment& moment,
                                   const Volume::TakePage& take);

// Pages from `first` on, up to `count`, as of a read point that is kept, in one call and one
// attempt. The node sends the `listed` pages instead, if there are any.
absl::Status ReadPageRange(VolumeCalls* calls, uint64_t first, uint64_t count, uint64_t read_point,
                           const Volume::TakePage& take, const std::vector<uint64_t>& listed = {});

// See Volume::ScanWritten. After a failover it continues behind the last page that was taken.
enum class Listed { kWritten, kUsed, kNumbersOfUsed };
absl::Status ScanWrittenPages(VolumeCalls* calls, uint64_t first, uint64_t read_point,
                              Listed listed, const Volume::TakeWritten& take);

}  // namespace sextant::client
