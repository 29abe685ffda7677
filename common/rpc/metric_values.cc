// See metric_values.h.
#include "common/rpc/metric_values.h"

#include <utility>

namespace sextant::rpc {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

namespace {

MetricFamily One(MetricType type, std::string name, std::string help, uint64_t value) {
  return {std::move(name), std::move(help), type, {MetricValue(type, static_cast<double>(value))}};
}

}  // namespace

ClientMetric MetricValue(MetricType type, double value, std::vector<ClientMetric::Label> labels) {
  ClientMetric metric;
  metric.label = std::move(labels);
  (type == MetricType::Counter ? metric.counter.value : metric.gauge.value) = value;
  return metric;
}

MetricFamily Gauge(std::string name, std::string help, uint64_t value) {
  return One(MetricType::Gauge, std::move(name), std::move(help), value);
}

MetricFamily Total(std::string name, std::string help, uint64_t value) {
  return One(MetricType::Counter, std::move(name), std::move(help), value);
}

std::shared_ptr<prometheus::Collectable> LiveMetrics(
    std::function<std::vector<MetricFamily>()> collect) {
  struct Live final : prometheus::Collectable {
    std::vector<MetricFamily> Collect() const override { return collect(); }
    std::function<std::vector<MetricFamily>()> collect;
  };
  auto live = std::make_shared<Live>();
  live->collect = std::move(collect);
  return live;
}

std::shared_ptr<prometheus::Collectable> LiveGauge(std::string name, std::string help,
                                                   std::function<uint64_t()> read) {
  return LiveMetrics([name = std::move(name), help = std::move(help), read = std::move(read)] {
    return std::vector{Gauge(name, help, read())};
  });
}

}  // namespace sextant::rpc
