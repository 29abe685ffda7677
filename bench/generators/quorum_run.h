// The measurements of `sextant bench report`: rising steps of load, one held step, and an outage.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "bench/generators/bench.h"
#include "bench/generators/rate_search.h"
#include "common/base/histogram.h"
#include "status/report/marks.h"

namespace sextant::cli {

inline constexpr char kOutageZone[] = "az2";

struct QuorumPlan {
  std::vector<std::string> endpoints;  // compute nodes
  BenchOptions load;                   // with 0 clients, their number follows from each rate
  double step_seconds = 0;
  double hold_seconds = 0;   // The last third is measured. Two thirds confirm the highest step.
  double hold_rate = 0;      // 0: RateSteps::SteadyRate chooses it
  std::string floor_folder;  // on the cluster's disk; empty: there is none here
  // Runs "kill" or "start" on kOutageZone, and returns when it has seen the effect. Empty: there is
  // no outage.
  std::function<absl::Status(const std::string& verb)> change_zone;
};

struct QuorumRun {
  std::optional<Histogram> floor_ns;
  RateSteps steps;
  BenchReport steady;
  std::optional<BenchReport> outage;  // measured only while the zone is down
  Instant began;                      // the held step, from which the marks count
  std::vector<report::Mark> marks;
  uint64_t errors = 0, unanswered = 0;  // of all loads, also of steps that were repeated
  std::string file_system;              // of floor_folder

  // Whether the log was collected during the measured part of the held step.
  bool IsCollecting() const;
};

// The errors are those of RunLogBench.
absl::StatusOr<QuorumRun> RunQuorumBench(const QuorumPlan& plan, const BenchProgress& progress);

// Unless `load` has a number of clients, the commits of a whole second may be in flight.
BenchOptions LoadAtRate(BenchOptions load, double rate);

}  // namespace sextant::cli
