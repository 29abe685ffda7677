// The metrics of concurrent transactions. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>

#include <vector>

#include "compute-node/sql/contention_watch.h"

namespace sextant::server {

void AddTransactionMetrics(const sql::ContentionWatch::Totals& totals,
                           std::vector<prometheus::MetricFamily>* families);

}  // namespace sextant::server
