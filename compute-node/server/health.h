// What a compute node's status means for the health checks (frontend/http/health_handler.h). The
// errors name no other node, because the checks need no login.
#pragma once

#include "absl/status/status.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

// OK: it is the open writer or binlog source, and it can commit.
absl::Status CheckIsWriter(const v1::ComputeStatus& status);
// OK: it is a reader, mirror or binlog replica that receives the log.
absl::Status CheckIsReader(const v1::ComputeStatus& status);

}  // namespace sextant::server
