// One seed of `sextant fault run everything`: two regions with TLS. SEXTANT_SEED chooses another.
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "common/base/text.h"
#include "fault/scenario/operations.h"
#include "tests/fault/fault_testing.h"
#include "tests/integration/command.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

void ExpectExplained(const char* scenario, uint64_t seed, const fault::OperationsPlan& plan) {
  TemporaryFolder folder;
  const std::string directory = folder.path() + "/run";
  const CommandResult run = RunCommand(
      Text(BinaryPath("sextant"), " fault run ", scenario, " --seed ", seed, " --dir ", directory));
  if (run.exit_code != 0) folder.Keep();
  ASSERT_EQ(run.exit_code, 0) << run.output << run.errors;
  const auto result = nlohmann::json::parse(std::ifstream(directory + "/result.json"));
  EXPECT_EQ(result["verdict"], "explained");
  EXPECT_EQ(result["faults"], plan.actions.size());
  EXPECT_GT(result["commits"], 0);
}

TEST(EverythingTest, AllFeaturesWorkTogether) {
  const uint64_t seed = ShortRun("").seed;
  ExpectExplained(fault::kEverything, seed, fault::DrawOperations(seed));
}

TEST(EverythingTest, AllFeaturesWorkWithShards) {
  const uint64_t seed = 16 * ShortRun("").seed;  // 16 has TLS
  ASSERT_TRUE(fault::DrawOperations(seed).has_shards());
  ASSERT_TRUE(fault::DrawOperations(16).has_records);
  ExpectExplained(fault::kEverything, seed, fault::DrawOperations(seed));
}

TEST(ShardFaultsTest, MoneyMovesThroughKillsAndASplit) {
  const uint64_t seed = ShortRun("").seed;
  ExpectExplained(fault::kShards, seed, fault::DrawShardFaults(seed));
}

TEST(MachineChangesTest, CommitsContinueThroughJoinsDrainsAndADeath) {
  const uint64_t seed = ShortRun("").seed;
  ExpectExplained(fault::kMachines, seed, fault::DrawMachineChanges(seed));
}

TEST(RecordFaultsTest, EveryAcknowledgedRecordIsThereOnceAndInOrder) {
  const uint64_t seed = ShortRun("").seed;
  ExpectExplained(fault::kRecords, seed, fault::DrawRecordFaults(seed));
}

TEST(EverythingTest, FlagsThatItWouldIgnoreAreRefused) {
  const TemporaryFolder folder;
  for (const char* arguments : {"everything --doors", "az-outage --upgrade-from /"}) {
    const CommandResult run =
        RunCommand(Text(BinaryPath("sextant"), " fault run ", arguments, " --dir ", folder.path()));
    EXPECT_EQ(run.exit_code, 2) << arguments << ": " << run.errors;
  }
}

}  // namespace
}  // namespace sextant::testing
