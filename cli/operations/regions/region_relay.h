// The relay that puts regions at a distance, `sextant region relay`: between those of one machine
// (local-cluster/latencies.h), where `sextant cluster up --latency` starts it in the background, or
// in front of one region. With `--zone-latency` it stands between the zones of one cluster.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "local-cluster/latencies.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {

// Starts it for the regions or the cluster in `dir`, unless it runs or there are no distances.
// FAILED_PRECONDITION: it ended while nodes go on, which know its old ports.
absl::Status EnsureRelay(const std::string& dir);
void StopRelay(const std::string& dir);
// FAILED_PRECONDITION: they would change, and nodes run.
absl::Status SetZoneLatencies(const LocalCluster& cluster, const Latencies& wanted);
// What the process does, until it is told to end.
absl::Status RunRelay(const std::string& dir);
// The same for `links`, each "LISTEN=TARGET", where the way there and back takes `round_trip` more,
// and a random part of `jitter`.
absl::Status RunRelay(const std::vector<std::string>& links, absl::Duration round_trip,
                      absl::Duration jitter);

}  // namespace sextant::cli
