// Gives agents their first catalog, or the next generation of a lost one (agent/core/plan.h).
#pragma once

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "agent/client/remote_cluster.h"
#include "common/run/deadline.h"

namespace sextant::fleet {

using Progress = std::function<void(const std::string&)>;

// Finishes the plan that the agents have, or draws one if they have no catalog. With `renews` it
// draws one in any case, unless the present plan can still be finished. Returns when the catalog is
// stored. It can be repeated.
absl::Status FoundCatalog(RemoteCluster* cluster, bool renews, run::Deadline deadline,
                          const Progress& progress);

}  // namespace sextant::fleet
