// The result of `sextant bench report` as text, as JSON and in HdrHistogram's format. Pure.
//
// docs/guides/benchmarks.md describes the JSON, from which status/report/page/bench.js draws the
// page.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "bench/generators/quorum_run.h"

namespace sextant::cli {

// What is needed to understand a run and to repeat it.
struct RunSetting {
  std::string started, version, command;
  std::string cpu, kernel;
  uint64_t cores = 0, memory_bytes = 0;
  bool is_temporary = false;
  std::vector<std::string> flags;  // of a temporary cluster
};

// The conditions under which the figures are not those of the cluster and its disks.
std::vector<std::string> QuorumWarnings(const QuorumRun& run);
std::string QuorumText(const QuorumRun& run);
nlohmann::ordered_json QuorumJson(const QuorumRun& run, const RunSetting& setting);
// Reads what QuorumJson has made. INVALID_ARGUMENT says why `text` is something else.
absl::StatusOr<nlohmann::ordered_json> ParseQuorumJson(std::string_view text);

// HdrHistogram's percentile distribution, with values in milliseconds.
std::string PercentileDistribution(const Histogram& latency_ns);

}  // namespace sextant::cli
