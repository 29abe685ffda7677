// See live_line.h.
#include "fault/report/live_line.h"

#include "absl/strings/str_format.h"
#include "common/base/histogram.h"
#include "common/base/text.h"

namespace sextant::fault {

LiveLine::LiveLine(const Load* load, std::function<std::string()> zones, Say say)
    : load_(load), zones_(std::move(zones)), say_(std::move(say)) {
  task_.Start(
      "live-line", [this] { return Report(); }, kReportInterval);
}

void LiveLine::SetDoing(const std::string& doing) {
  std::lock_guard<std::mutex> lock(mutex_);
  doing_ = doing;
}

absl::Duration LiveLine::Report() {
  const Nanos now = MonotonicNow();
  const std::vector<Sample> samples = load_->SamplesFrom(seen_);
  seen_ += samples.size();
  Histogram latencies;
  int64_t unknown = 0;
  for (const Sample& sample : samples) {
    if (sample.outcome == Outcome::kUnknown) ++unknown;
    if (sample.outcome != Outcome::kCommitted || !sample.is_commit) continue;
    latencies.Record(static_cast<uint64_t>(sample.latency));
  }
  const auto millis = [&](double fraction) {
    const double ms = static_cast<double>(latencies.Percentile(fraction)) * 1e-6;
    return latencies.count() > 0 ? absl::StrFormat("%.2f", ms) : "-";
  };
  const double seconds = static_cast<double>(now - last_) * 1e-9;
  last_ = now;
  std::string doing;
  {
    std::lock_guard<std::mutex> lock(mutex_);
    doing = doing_;
  }
  const std::string zones = zones_();
  if (task_.is_stopping()) return kReportInterval;
  say_(absl::StrFormat("%5.1f s  %6.0f commits/s  p50 %7s ms  p99 %7s ms  %s  %s%s",
                       static_cast<double>(now - began_) * 1e-9,
                       static_cast<double>(latencies.count()) / seconds, millis(0.5), millis(0.99),
                       zones, doing, unknown > 0 ? Text("  (", unknown, " unknown)") : ""));
  return kReportInterval - absl::Nanoseconds(MonotonicNow() - now);
}

}  // namespace sextant::fault
