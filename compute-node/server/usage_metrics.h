// The metrics of what clients do at a node in any role: concurrent transactions, consumers of row
// changes, and record logs. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "compute-node/sql/concurrent/contention_watch.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

void AddTransactionMetrics(const sql::ContentionWatch::Totals& totals,
                           std::vector<prometheus::MetricFamily>* families);

// Consumers with the same protocol and name count together.
void AddConsumerMetrics(const std::vector<v1::ChangeConsumer>& consumers,
                        std::vector<prometheus::MetricFamily>* families);

// Leaves out the values that are not known yet.
void AddNamedConsumerMetrics(const v1::NamedConsumers& named,
                             std::vector<prometheus::MetricFamily>* families);

// Adds nothing unless the volume is raw, and no values of logs that cannot be read now.
void AddRecordLogMetrics(const v1::ComputeStatus& status,
                         std::vector<prometheus::MetricFamily>* families);

}  // namespace sextant::server
