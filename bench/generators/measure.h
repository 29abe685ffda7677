// The course of a benchmark, whatever it loads: warm up, measure, count, stop.
#pragma once

#include "absl/status/status.h"
#include "bench/generators/append_load.h"
#include "bench/generators/bench.h"

namespace sextant::cli {

// Runs the load to its end and fills the report's figures.
absl::Status Measure(AppendLoad* load, const BenchProgress& progress, BenchReport* report);

}  // namespace sextant::cli
