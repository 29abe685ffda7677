// See record_log_metrics.h.
#include "compute-node/server/record_log_metrics.h"

#include <cstdint>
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
