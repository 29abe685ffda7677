// The metrics of the replicas and other programs that follow the row changes. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "sextant/v1/compute.pb.h"

namespace sextant::server {

// Consumers with the same protocol and name count together.
void AddConsumerMetrics(const std::vector<v1::ChangeConsumer>& consumers,
                        std::vector<prometheus::MetricFamily>* families);

}  // namespace sextant::server
