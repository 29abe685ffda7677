// See consumer_metrics.h.
#include "compute-node/server/consumer_metrics.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "common/rpc/metric_values.h"

namespace sextant::server {

void AddConsumerMetrics(const std::vector<v1::ChangeConsumer>& consumers,
                        std::vector<prometheus::MetricFamily>* families) {
  using prometheus::MetricType;
  families->push_back(
      rpc::Gauge("sextant_consumers", "Consumers that follow the row changes", consumers.size()));
  if (consumers.empty()) return;
  struct Sums {
    double lag_s = 0, sent_bytes = 0, misfits = 0;
  };
  std::map<std::pair<std::string, std::string>, Sums> by_name;
  for (const v1::ChangeConsumer& consumer : consumers) {
    Sums& sums = by_name[{consumer.protocol(), consumer.name()}];
    sums.lag_s = std::max(sums.lag_s, consumer.lag_ms() / 1000);
    sums.sent_bytes += static_cast<double>(consumer.sent_bytes());
    sums.misfits += static_cast<double>(consumer.misfits());
  }
  const auto add = [&](const char* name, const char* help, MetricType type, double Sums::*value) {
    families->push_back({.name = name, .help = help, .type = type});
    for (const auto& [key, sums] : by_name) {
      families->back().metric.push_back(
          rpc::MetricValue(type, sums.*value, {{"protocol", key.first}, {"consumer", key.second}}));
    }
  };
  add("sextant_consumer_lag_seconds", "Age of the oldest commit that a consumer was not sent yet",
      MetricType::Gauge, &Sums::lag_s);
  add("sextant_consumer_sent_bytes_total", "Bytes sent to a consumer", MetricType::Counter,
      &Sums::sent_bytes);
  add("sextant_consumer_misfits_total", "Values and rows that a replica cannot hold, and lacks",
      MetricType::Counter, &Sums::misfits);
}

}  // namespace sextant::server
