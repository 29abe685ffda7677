// LagSampler: asks followers for their lag, twenty times a second, until destroyed.
#pragma once

#include <string>
#include <vector>

#include "bench/generators/compare/compare.h"
#include "common/run/periodic_task.h"

namespace sextant::cli {

class LagSampler {
 public:
  explicit LagSampler(std::vector<std::string> followers);
  // Sorted; final.
  const LagSummary& Stop();

 private:
  const std::vector<std::string> followers_;
  LagSummary summary_;
  run::PeriodicTask task_;
};

}  // namespace sextant::cli
