// The search of `sextant bench report` for the highest rate that a cluster can hold. Pure.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "bench/generators/bench.h"

namespace sextant::cli {

struct RateSteps {
  // In the order of their first run. A step that was repeated or held has its last figures.
  std::vector<BenchReport> loads;

  // The limit of a step's median latency, which follows from the lowest step.
  double BoundMs() const;
  // Whether its backlog did not grow, and its median kept to the bound.
  bool Passes(const BenchReport& step) const;
  // nullptr: no step has passed.
  const BenchReport* Highest() const;
  // The rate of the highest step that leaves the cluster time to collect its log.
  double SteadyRate() const;
};

// Offers a rate for the time of a step, or for the longer time that confirms it.
using OfferRate = std::function<absl::StatusOr<BenchReport>(double rate, bool is_held)>;

// The rate doubles until a step fails twice, and one more step then halves the gap. A short step
// may have passed as a burst, so steps are then held from the highest down, until one passes again.
absl::StatusOr<RateSteps> SearchHighestRate(const OfferRate& offer);

// Whether the load has committed clearly less than it was offered.
bool IsBehind(const BenchReport& load);

}  // namespace sextant::cli
