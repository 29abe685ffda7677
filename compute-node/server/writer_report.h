// What a writer says of its volume: in ComputeStatus and at /metrics. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "compute-node/volume/writer_volume.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

inline bool IsBlocked(const compute::VolumeStatus& status) {
  return status.phase == compute::VolumePhase::kOpen && compute::IsBlocked(status.verdict);
}

// All but the node's name and role.
void FillWriterStatus(const compute::VolumeStatus& status, v1::ComputeStatus* out);
void AddAckTimes(const compute::WriterVolume& volume, v1::ComputeStatus* out);
// Watermarks, members and counters, as they are now.
std::vector<prometheus::MetricFamily> WriterMetrics(const compute::WriterVolume& volume);

}  // namespace sextant::server
