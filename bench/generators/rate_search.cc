// See rate_search.h.
#include "bench/generators/rate_search.h"

#include <algorithm>
#include <cmath>

#include "common/base/check.h"
#include "common/base/status.h"

namespace sextant::cli {
namespace {

constexpr double kFirstRate = 250;
constexpr double kKeptShare = 0.95;   // of the offered rate
constexpr double kSteadyShare = 0.4;  // of the highest rate
constexpr double kLeastBoundMs = 50, kBoundOverLowest = 10;

double MedianMs(const BenchReport& load) { return load.Microseconds(0.5) / 1e3; }

std::optional<double> NextRateOf(const RateSteps& steps) {
  const std::vector<BenchReport>& loads = steps.loads;
  if (loads.empty()) return kFirstRate;
  const auto failed =
      std::ranges::find_if(loads, [&](const BenchReport& step) { return !steps.Passes(step); });
  if (failed == loads.end()) return 2 * loads.back().options.rate;
  if (failed == loads.begin() || failed + 1 != loads.end()) return std::nullopt;
  return (failed->options.rate + steps.Highest()->options.rate) / 2;
}

}  // namespace

bool IsBehind(const BenchReport& load) { return load.PerSecond() < kKeptShare * load.options.rate; }

double RateSteps::BoundMs() const {
  return std::max(kLeastBoundMs, loads.empty() ? 0 : kBoundOverLowest * MedianMs(loads.front()));
}

// What became due and was not committed is the growth of the backlog. Commits that are in flight
// vary by what the bound allows.
bool RateSteps::Passes(const BenchReport& step) const {
  const double growth_seconds = step.seconds * (1 - step.PerSecond() / step.options.rate);
  return !IsBehind(step) && 1e3 * growth_seconds <= BoundMs() && MedianMs(step) <= BoundMs();
}

const BenchReport* RateSteps::Highest() const {
  const BenchReport* highest = nullptr;
  for (const BenchReport& step : loads) {
    const bool is_higher = highest == nullptr || step.options.rate > highest->options.rate;
    if (is_higher && Passes(step)) highest = &step;
  }
  return highest;
}

double RateSteps::SteadyRate() const {
  SEXTANT_CHECK(!loads.empty());
  const BenchReport* const highest = Highest();
  const double limit =
      kSteadyShare * (highest != nullptr ? highest->options.rate : loads.front().PerSecond());
  double rate = std::min(std::ceil(limit), kFirstRate);
  for (const BenchReport& step : loads) {
    if (step.options.rate <= limit) rate = std::max(rate, step.options.rate);
  }
  return rate;
}

absl::StatusOr<RateSteps> SearchHighestRate(const OfferRate& offer) {
  RateSteps steps;
  while (const std::optional<double> rate = NextRateOf(steps)) {
    ASSIGN_OR_RETURN(steps.loads.emplace_back(), offer(*rate, /*is_held=*/false));
    // One stall of a busy machine would otherwise end the series.
    if (steps.Passes(steps.loads.back())) continue;
    ASSIGN_OR_RETURN(steps.loads.back(), offer(*rate, /*is_held=*/false));
  }
  const BenchReport* held = nullptr;
  for (const BenchReport* step; (step = steps.Highest()) != nullptr && step != held; held = step) {
    ASSIGN_OR_RETURN(steps.loads[step - steps.loads.data()],
                     offer(step->options.rate, /*is_held=*/true));
  }
  return steps;
}

}  // namespace sextant::cli
