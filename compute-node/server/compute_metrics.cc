// See compute_metrics.h.
#include "compute-node/server/compute_metrics.h"

namespace sextant::server {

namespace {

prometheus::Histogram::BucketBoundaries LatencyBuckets() {
  return {0.0001, 0.0002, 0.0004, 0.0006, 0.0008, 0.001, 0.0015, 0.002, 0.003, 0.005, 0.0075,
          0.01,   0.015,  0.025,  0.05,   0.1,    0.25,  0.5,    1,     2.5,   10};
}

prometheus::Histogram* MakeHistogram(prometheus::Registry* registry, const std::string& name,
                                     const std::string& help) {
  return &prometheus::BuildHistogram().Name(name).Help(help).Register(*registry).Add(
      {}, LatencyBuckets());
}

}  // namespace

ComputeLatencies::ComputeLatencies(prometheus::Registry* registry)
    : commit_(MakeHistogram(registry, "sextant_commit_latency_seconds",
                            "From append to durable on a write quorum")),
      page_read_(MakeHistogram(registry, "sextant_page_read_latency_seconds",
                               "Page reads from segments, retries included")),
      growth_(MakeHistogram(registry, "sextant_growth_seconds",
                            "Duration of one step of adding protection groups")),
      lag_(MakeHistogram(registry, "sextant_replica_lag_seconds",
                         "Time from when a commit is durable until it is visible on this reader")) {
}

}  // namespace sextant::server
