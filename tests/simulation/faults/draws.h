// How plans draw their numbers: over orders of magnitude, so that runs differ in kind.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "common/base/prng.h"

namespace sextant::simulation {

// Between `low` and `low` doubled `doublings` times; each doubling is as likely as any other.
inline uint64_t Spread(Prng* rng, uint64_t low, int doublings) {
  const uint64_t base = low << rng->Below(static_cast<uint64_t>(doublings));
  return rng->Between(base, 2 * base);
}

inline absl::Duration SpreadMs(Prng* rng, uint64_t low_ms, int doublings) {
  return absl::Microseconds(static_cast<int64_t>(Spread(rng, low_ms * 1000, doublings)));
}

// A chance of one in so many; 0 half of the time.
inline uint64_t Chance(Prng* rng, uint64_t low, int doublings) {
  return rng->OneIn(2) ? 0 : Spread(rng, low, doublings);
}

// A mean time between strikes; zero in one of `off_one_in`.
inline absl::Duration Mean(Prng* rng, uint64_t off_one_in, uint64_t low_ms, int doublings) {
  const absl::Duration mean = SpreadMs(rng, low_ms, doublings);
  return rng->OneIn(off_one_in) ? absl::ZeroDuration() : mean;
}

}  // namespace sextant::simulation
