// The rule by which the writer's background work gives way while clients commit.
#pragma once

#include <algorithm>

#include "absl/time/time.h"

namespace sextant::compute {

struct BackgroundPace {
  absl::Duration RestAfter(absl::Duration worked, bool is_under_load) const {
    return is_under_load ? std::clamp(worked * rest_per_work, shortest, longest) : without_load;
  }

  absl::Duration without_load = {};
  int rest_per_work = 1;
  absl::Duration shortest = {};
  absl::Duration longest = shortest;
};

}  // namespace sextant::compute
