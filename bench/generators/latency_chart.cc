// See latency_chart.h.
#include "bench/generators/latency_chart.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"

namespace sextant::cli {
namespace {

constexpr int kChartColumns = 48;
constexpr std::array<const char*, 9> kChartBars = {" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};

std::map<uint64_t, uint64_t> CountsOf(const v1::AckTimes& times) {
  std::map<uint64_t, uint64_t> counts;
  for (int i = 0; i < std::min(times.upper_us_size(), times.counts_size()); ++i) {
    counts[times.upper_us(i)] = times.counts(i);
  }
  return counts;
}

// Values outside [low, high] fall into the outermost columns. A column with less than a hundredth
// of the fullest one stays blank.
std::string DrawBars(const Histogram& micros, uint64_t low, uint64_t high) {
  const auto log_of = [low](uint64_t us) {
    return std::log(static_cast<double>(us) / static_cast<double>(low));
  };
  std::array<uint64_t, kChartColumns> columns{};
  for (const Histogram::Bucket& bucket : micros.Buckets()) {
    const double place = log_of(std::clamp(bucket.upper_bound, low, high)) / log_of(high);
    columns[std::lround(place * (kChartColumns - 1))] += bucket.count;
  }
  const uint64_t fullest = std::ranges::max(columns);
  std::string bars;
  for (const uint64_t count : columns) {
    bars += kChartBars[100 * count < fullest ? 0 : (8 * count + fullest - 1) / fullest];
  }
  absl::StripTrailingAsciiWhitespace(&bars);
  return bars;
}

}  // namespace

std::optional<double> PercentileOf(const Histogram& samples, double fraction, double unit) {
  const double needed = fraction < 1 ? std::round(1 / (1 - fraction)) : 1;
  if (static_cast<double>(samples.count()) < needed) return std::nullopt;
  return static_cast<double>(samples.Percentile(fraction)) / unit;
}

std::string PercentileText(const Histogram& samples, double fraction, double unit, int decimals) {
  const std::optional<double> value = PercentileOf(samples, fraction, unit);
  return value.has_value() ? absl::StrFormat("%.*f", decimals, *value) : "-";
}

std::vector<LatencyRow> AckTimesBetween(const v1::ComputeStatus& before,
                                        const v1::ComputeStatus& after) {
  std::vector<LatencyRow> rows;
  if (before.epoch() != after.epoch() || before.ack_times_size() != after.ack_times_size())
    return rows;
  for (int i = 0; i < after.ack_times_size(); ++i) {
    const std::string& node = after.ack_times(i).node();
    LatencyRow row{.name = node.empty() ? "4 of 6" : node};
    std::map<uint64_t, uint64_t> earlier = CountsOf(before.ack_times(i));
    for (const auto& [us, count] : CountsOf(after.ack_times(i))) {
      row.micros.Record(us, count - std::min(count, earlier[us]));
    }
    if (row.micros.count() > 0) rows.push_back(std::move(row));
  }
  return rows;
}

std::string DrawLatencies(const std::vector<LatencyRow>& rows) {
  uint64_t low = UINT64_MAX, high = 0;
  int width = 12;
  for (const LatencyRow& row : rows) {
    low = std::min(low, std::max<uint64_t>(row.micros.Percentile(0.01), 1));
    high = std::max(high, row.micros.Percentile(0.99));
    width = std::max(width, static_cast<int>(row.name.size()));
  }
  high = std::max(high, 4 * low);
  const auto middle = std::lround(std::sqrt(static_cast<double>(low) * static_cast<double>(high)));
  std::string text =
      absl::StrFormat("%-*s %7s %7s  %-*d%-*d%*d\n", width, "in us", "p50", "p99",
                      kChartColumns / 2 - 1, low, 13, middle, kChartColumns / 2 - 12, high);
  for (const LatencyRow& row : rows) {
    text += absl::StrFormat("%-*s %7s %7s  %s\n", width, row.name, PercentileText(row.micros, 0.5),
                            PercentileText(row.micros, 0.99), DrawBars(row.micros, low, high));
  }
  return text;
}

}  // namespace sextant::cli
