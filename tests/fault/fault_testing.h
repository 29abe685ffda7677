// What the tests of faults share: a run in a folder of its own, kept if the test fails.
#pragma once

#include <string>

#include "fault/run/run.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {

// For commands. A test must pass on a slow machine too, so it allows as long a pause as any wait.
inline constexpr char kPatientVerdict[] = "SEXTANT_MAX_PAUSE_S=120";

// Short rounds; SEXTANT_SEED and SEXTANT_ROUNDS override.
fault::RunOptions ShortRun(const std::string& directory);

// Skips the test, saying why, where this machine cannot play it. Call it first.
#define SKIP_UNLESS_PLAYABLE(scenario)                                          \
  do {                                                                          \
    const std::string obstacle = ::sextant::fault::Prepare(scenario);           \
    if (!obstacle.empty()) GTEST_SKIP() << (scenario).name << ": " << obstacle; \
  } while (false)

}  // namespace sextant::testing
