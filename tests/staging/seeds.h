// The seeds of this folder's checks. SEXTANT_SEED is the first, and SEXTANT_SEEDS their number.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>

namespace sextant::sql {

inline constexpr uint64_t kDefaultSeeds = 100;

inline uint64_t NumberFromEnvironment(const char* name, uint64_t otherwise) {
  const char* const given = std::getenv(name);
  return given != nullptr ? std::strtoull(given, nullptr, 10) : otherwise;
}

inline uint64_t SeedCount() { return NumberFromEnvironment("SEXTANT_SEEDS", kDefaultSeeds); }

// Ends at the first failure. `play` returns the statements that it has run.
inline void ForEachSeed(const std::function<std::string(uint64_t seed)>& play) {
  const uint64_t first = NumberFromEnvironment("SEXTANT_SEED", 1);
  for (uint64_t seed = first; seed < first + SeedCount(); ++seed) {
    const std::string script = play(seed);
    ASSERT_FALSE(::testing::Test::HasFailure())
        << script << "repeat it with SEXTANT_SEED=" << seed << " SEXTANT_SEEDS=1";
  }
}

}  // namespace sextant::sql
