// Samples and families of metrics, for collectors that read them off when Prometheus asks.
#pragma once

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace sextant::rpc {

// One sample of a family.
prometheus::ClientMetric MetricValue(prometheus::MetricType type, double value,
                                     std::vector<prometheus::ClientMetric::Label> labels = {});
// Families of one sample without labels.
prometheus::MetricFamily Gauge(std::string name, std::string help, uint64_t value);
prometheus::MetricFamily Total(std::string name, std::string help, uint64_t value);
// For /metrics by themselves: `collect` and `read` are called when somebody asks.
std::shared_ptr<prometheus::Collectable> LiveMetrics(
    std::function<std::vector<prometheus::MetricFamily>()> collect);
std::shared_ptr<prometheus::Collectable> LiveGauge(std::string name, std::string help,
                                                   std::function<uint64_t()> read);

}  // namespace sextant::rpc
