// The latency distribution of commits, beside that of each storage node's acknowledgements. Pure.
#pragma once

#include <string>
#include <vector>

#include "common/base/histogram.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::cli {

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
