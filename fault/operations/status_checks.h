// Compares what the nodes of a Deployment report with what is true. An error names the difference.
#pragma once

#include "absl/status/status.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

// Waits until every region reports as up to date exactly the members that run, and until the
// secondary reports what the primary has committed by now. Then asks the storage nodes whether they
// have what is reported. `is_idle`: nothing is committed, so each member must have the last record.
absl::Status AwaitTrueHealth(Deployment* deployment, bool is_idle);

// No node outside the primary region reports that it writes.
absl::Status CheckOneWriter(Deployment* deployment);

// In a deployment with users or TLS, no region answers a client without a login.
absl::Status CheckStrangersAreRefused(Deployment* deployment);

// Reads a table at the region's leader with this login, which may be empty.
absl::Status ReadAs(Deployment* deployment, const std::string& region, const std::string& login);

}  // namespace sextant::fault
