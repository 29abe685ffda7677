// The metrics of the record logs of a raw volume. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "sextant/v1/compute.pb.h"

namespace sextant::server {

// Adds nothing unless the volume is raw, and no values of logs that cannot be read now.
void AddRecordLogMetrics(const v1::ComputeStatus& status,
                         std::vector<prometheus::MetricFamily>* families);

}  // namespace sextant::server
