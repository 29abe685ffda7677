// Clusters of agents in seeded random runs. SEXTANT_ROUNDS chooses the number of seeds, and
// SEXTANT_SEED runs one and prints what happens. mutants.json plants bugs that the runs must find.
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "tests/simulation/fleet/faults.h"
#include "tests/simulation/fleet/final_phase.h"
#include "tests/simulation/fleet/servers.h"

namespace sextant::fleet::model {
namespace {

struct Outcome {
  std::string violation;
  uint64_t trace = 0;
};

void KeepServersRunning(World* world) {
  for (Host& host : world->hosts) {
    if (host.has_power) RunComputeNodes(world, &host);
  }
  world->After(absl::Seconds(1), [world] { KeepServersRunning(world); });
}

Outcome RunSeed(uint64_t seed, Situations* met) {
  World world(seed, met);
  Commands commands(&world);
  KeepServersRunning(&world);
  RunWithFaults(&world, &commands);
  if (!world.loop.is_stopped()) RunFinalPhase(&world, &commands);
  return {world.checker.violation(), world.loop.hash()};
}

uint64_t NumberFrom(const char* variable, uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

TEST(FleetSimulation, KeepsItsInvariantsAndComesToRest) {
  const uint64_t only = NumberFrom("SEXTANT_SEED", 0);
  const uint64_t last = only != 0 ? only : NumberFrom("SEXTANT_ROUNDS", 200);
  Situations met;
  for (uint64_t seed = only != 0 ? only : 1; seed <= last; ++seed) {
    const std::string violation = RunSeed(seed, &met).violation;
    ASSERT_TRUE(violation.empty()) << "violation with seed " << seed << ": " << violation;
  }
  if (only != 0) return;
  for (const char* situation :
       {"other plan met", "founding interrupted", "plan defeated", "founding refused",
        "catalog recovered", "conflict", "unknown outcome", "stale controller",
        "request of a dead controller", "copy deleted", "volumes adopted", "adoption refused",
        "name taken", "name given up", "other cluster refused", "removed machine ends",
        "machine dies"}) {
    EXPECT_GT(met[situation], 0) << "no run has met: " << situation;
  }
}

TEST(FleetSimulation, ASeedDeterminesItsRun) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Situations first, second;
    EXPECT_EQ(RunSeed(seed, &first).trace, RunSeed(seed, &second).trace) << seed;
    EXPECT_EQ(first, second) << seed;
  }
}

}  // namespace
}  // namespace sextant::fleet::model
