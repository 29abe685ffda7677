// What a mirror reports about the region that it follows, in its status and in its metrics.
#pragma once

#include <prometheus/metric_family.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "compute-node/volume/writer_volume.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

struct MirrorObservation {
  std::string trouble;                // why no log arrives; empty: it does
  std::optional<absl::Duration> lag;  // of the last commit that was measured
  absl::Duration waited;              // by log that has arrived and is not durable here
  // While the storage nodes copy the volume: the time since their last progress.
  std::optional<absl::Duration> copy_pause = {};
};

// Fills `trouble`, `stands_still`, `progress_seconds` and `lag_ms`. A region that makes no progress
// reports no lag, because the last measurement says nothing about it.
void FillMirrorProgress(const compute::VolumeStatus& volume, const MirrorObservation& observed,
                        v1::MirrorProgress* progress);

std::vector<prometheus::MetricFamily> MirrorMetrics(const v1::ComputeStatus& status);

}  // namespace sextant::server
