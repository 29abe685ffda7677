// Reads a compute node's status message.
#pragma once

#include "absl/status/status.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::rpc {

// Why the node withheld its status from this caller; OK if the status is complete. A withheld
// status holds only what a client needs to find the writer.
absl::Status RefusalIn(const v1::ComputeStatus& status);

}  // namespace sextant::rpc
