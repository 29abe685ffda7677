// Backoff: exponentially growing delays between attempts. Core.
#pragma once

#include <algorithm>

#include "absl/time/time.h"
#include "common/base/prng.h"

namespace sextant {

class Backoff {
 public:
  Backoff(absl::Duration first, absl::Duration longest) : first_(first), longest_(longest) {}

  // Returns `first`, then twice the previous delay, up to `longest`.
  absl::Duration Next() { return last_ = std::min(std::max(2 * last_, first_), longest_); }
  // Returns 50 to 100 % of Next(), so that peers that failed together do not retry together.
  absl::Duration Next(Prng& prng) {
    return Next() * (0.5 + static_cast<double>(prng.Below(513)) / 1024);
  }
  // Starts again at `first`.
  void Reset() { last_ = absl::ZeroDuration(); }

 private:
  absl::Duration first_, longest_, last_;
};

}  // namespace sextant
