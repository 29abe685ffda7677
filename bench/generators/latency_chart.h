// The latency distribution of commits, beside that of each storage node's acknowledgements. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/histogram.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::cli {

// A percentile in multiples of `unit`; 1 is the maximum. It is missing unless a sample lies beyond
// it, so p99 needs 100 samples. Its text is then "-".
std::optional<double> PercentileOf(const Histogram& samples, double fraction, double unit = 1);
std::string PercentileText(const Histogram& samples, double fraction, double unit = 1,
                           int decimals = 0);
template <typename Json>
Json OrNull(std::optional<double> value) {
  return value.has_value() ? Json(*value) : Json();
}

struct LatencyRow {
  std::string name;
  Histogram micros;
};

// What the writer measured between two statuses: the write quorum, then the nodes. Rows without a
// batch are left out. Empty if the writer has changed, or does not measure.
std::vector<LatencyRow> AckTimesBetween(const v1::ComputeStatus& before,
                                        const v1::ComputeStatus& after);

// One line for each row, over a common logarithmic axis. No row may be empty.
std::string DrawLatencies(const std::vector<LatencyRow>& rows);

}  // namespace sextant::cli
