// Links between regions of one machine, each delayed by the distance between the two.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "local-cluster/latencies.h"
#include "local-cluster/regions.h"
#include "local-cluster/relay.h"

namespace sextant::cli {

// From each region to every node of those at a distance, under LinkName's region and node; where
// they begin is noted in `latencies`.
absl::Status LinkRegions(const std::vector<Region>& regions, fault::Relay* relay,
                         Latencies* latencies);

// The node at the end of such a link: "us/az1-a".
std::string EndOfLink(const std::string& region, const std::string& node);

}  // namespace sextant::cli
