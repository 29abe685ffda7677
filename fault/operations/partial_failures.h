// The operations of `everything` in which a server fails halfway (scenario/partial_catalogue.cc).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/base/prng.h"
#include "fault/operations/deployment.h"
#include "fault/run/liveness_watch.h"

namespace sextant::fault {

// Strikes servers of `volume` with `fault`, and mends it when the cluster has had to react.
absl::Status PlayPartialFailure(Fault fault, const std::string& volume, Deployment* deployment,
                                LivenessWatch* liveness, Prng* prng);

}  // namespace sextant::fault
