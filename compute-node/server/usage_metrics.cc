// See usage_metrics.h.
#include "compute-node/server/usage_metrics.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/rpc/metric_values.h"

namespace sextant::server {
namespace {

using LogProgress = v1::RecordLogProgress;
constexpr prometheus::MetricType kLogGauge = prometheus::MetricType::Gauge;

prometheus::MetricFamily GaugeOfLogs(const v1::RawVolumeProgress& raw, const char* name,
                                     const char* help, uint64_t (LogProgress::*value)() const) {
  prometheus::MetricFamily family{.name = name, .help = help, .type = kLogGauge};
  for (const LogProgress& log : raw.logs()) {
    family.metric.push_back(
        rpc::MetricValue(kLogGauge, static_cast<double>((log.*value)()), {{"log", log.name()}}));
  }
  return family;
}

prometheus::MetricFamily GaugeOfCursors(const v1::RawVolumeProgress& raw, const char* name,
                                        const char* help, uint64_t (LogProgress::*point)() const) {
  prometheus::MetricFamily family{.name = name, .help = help, .type = kLogGauge};
  for (const LogProgress& log : raw.logs()) {
    for (const LogProgress::Cursor& cursor : log.cursors()) {
      const uint64_t to = (log.*point)();
      const uint64_t records = to > cursor.position() ? to - cursor.position() : 0;
      family.metric.push_back(rpc::MetricValue(kLogGauge, static_cast<double>(records),
                                               {{"log", log.name()}, {"cursor", cursor.name()}}));
    }
  }
  return family;
}

}  // namespace

void AddTransactionMetrics(const sql::ContentionWatch::Totals& totals,
                           std::vector<prometheus::MetricFamily>* families) {
  prometheus::MetricFamily wait_time =
      rpc::Total("sextant_row_lock_wait_seconds_total", "Time spent waiting for row locks", 0);
  wait_time.metric[0].counter.value = absl::ToDoubleSeconds(totals.lock_wait_time);
  families->insert(
      families->end(),
      {rpc::Total("sextant_concurrent_transactions_total", "Concurrent transactions begun",
                  totals.concurrent),
       rpc::Total("sextant_transaction_escalations_total",
                  "Concurrent transactions that took the write lock before COMMIT",
                  totals.escalations),
       rpc::Total("sextant_transaction_replays_total", "Replays of transactions on a newer state",
                  totals.replays),
       rpc::Total("sextant_transaction_conflicts_total",
                  "Transactions that failed because a result had changed", totals.conflicts),
       rpc::Total("sextant_row_lock_waits_total", "Waits for row locks", totals.lock_waits),
       wait_time});
}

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

void AddNamedConsumerMetrics(const v1::NamedConsumers& named,
                             std::vector<prometheus::MetricFamily>* families) {
  using Consumer = v1::NamedConsumers::Consumer;
  const auto add = [&](const char* name, const char* help, auto value, auto is_known) {
    prometheus::MetricFamily family{name, help, prometheus::MetricType::Gauge};
    for (const Consumer& consumer : named.consumers()) {
      if (!(consumer.*is_known)()) continue;
      family.metric.push_back(rpc::MetricValue(
          family.type, static_cast<double>((consumer.*value)()), {{"consumer", consumer.name()}}));
    }
    if (!family.metric.empty()) families->push_back(std::move(family));
  };
  add("sextant_named_consumer_lag_seconds", "Age of the oldest write that a consumer was not sent",
      &Consumer::lag_seconds, &Consumer::has_lag_bytes);
  add("sextant_named_consumer_lag_bytes", "Log that a consumer was not sent", &Consumer::lag_bytes,
      &Consumer::has_lag_bytes);
  add("sextant_named_consumer_max_bytes", "The most log that is kept for a consumer",
      &Consumer::max_bytes, &Consumer::has_kept_bytes);
  add("sextant_named_consumer_lost", "1 if log that a consumer was not sent is not kept any more",
      &Consumer::is_lost, &Consumer::has_kept_bytes);
}

void AddRecordLogMetrics(const v1::ComputeStatus& status,
                         std::vector<prometheus::MetricFamily>* families) {
  if (!status.has_raw()) return;
  const v1::RawVolumeProgress& raw = status.raw();
  families->push_back(rpc::Gauge("sextant_record_logs_readable",
                                 "1 if the node can read the record logs of its raw volume",
                                 raw.trouble().empty() ? 1 : 0));
  if (!raw.trouble().empty()) return;
  families->push_back(rpc::Gauge("sextant_record_logs", "Record logs", raw.log_count()));
  for (prometheus::MetricFamily& family : std::vector{
           GaugeOfLogs(raw, "sextant_record_log_start", "Position of a log's first record",
                       &LogProgress::start),
           GaugeOfLogs(raw, "sextant_record_log_end", "Position that a log's next record gets",
                       &LogProgress::end),
           GaugeOfLogs(raw, "sextant_record_log_bytes", "Bytes of a log's records",
                       &LogProgress::bytes),
           GaugeOfCursors(raw, "sextant_record_cursor_behind_records",
                          "Records between a cursor and the end of its log", &LogProgress::end),
           GaugeOfCursors(raw, "sextant_record_cursor_trimmed_records",
                          "Records that were trimmed before a cursor passed them",
                          &LogProgress::start)}) {
    if (!family.metric.empty()) families->push_back(std::move(family));
  }
}

}  // namespace sextant::server
