// The relay that puts regions at a distance, `sextant region relay`: between those of one machine
// (cli/cluster/latencies.h), where `sextant cluster up --latency` starts it in the background, or
// in front of one region.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace sextant::cli {

// Starts it for the regions in `dir`, unless it runs or there are no distances.
// FAILED_PRECONDITION: it ended while nodes go on, which know its old ports.
absl::Status EnsureRelay(const std::string& dir);
void StopRelay(const std::string& dir);
// What the process does, until it is told to end.
absl::Status RunRelay(const std::string& dir);
// The same for `links`, each "LISTEN=TARGET", where the way there and back takes `round_trip` more.
absl::Status RunRelay(const std::vector<std::string>& links, absl::Duration round_trip);

}  // namespace sextant::cli
