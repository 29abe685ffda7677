// Seeds of `sextant fault run everything`: two regions with TLS. SEXTANT_SEED chooses others.
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>

#include "absl/strings/match.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "fault/cluster/disks.h"
#include "fault/scenario/operations.h"
#include "tests/fault/fault_testing.h"
#include "tests/integration/command.h"
#include "tests/support/releases.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

void ExpectExplained(const char* scenario, uint64_t seed, const fault::OperationsPlan& plan,
                     const std::string& flags = "") {
  const ScopedFailover failover(Failover::kShipped);
  TemporaryFolder folder;
  const std::string directory = folder.path() + "/run";
  const CommandResult run =
      RunCommand(Text(kPatientVerdict, " ", BinaryPath("sextant"), " fault run ", scenario,
                      " --seed ", seed, " --dir ", directory, flags));
  if (run.exit_code != 0) folder.Keep();
  ASSERT_EQ(run.exit_code, 0) << run.output << run.errors;
  const auto result = nlohmann::json::parse(std::ifstream(directory + "/result.json"));
  EXPECT_EQ(result["verdict"], "explained");
  EXPECT_EQ(result["faults"], plan.actions.size());
  EXPECT_GT(result["commits"], 0);
  const std::string journal = file::Read(directory + "/journal.jsonl").value_or("");
  EXPECT_EQ(absl::StrContains(journal, "cut a zone off"), plan.has_links) << journal;
  EXPECT_EQ(absl::StrContains(journal, "lose power"), plan.has_disk) << journal;
}

// Without root the scenario leaves the loss of power out, and the test ends as skipped.
void ExpectExplainedWithPowerLoss(const char* scenario,
                                  fault::OperationsPlan (*draw)(uint64_t, bool)) {
  const std::string no_disk = fault::Disks::Prepare();
  const uint64_t seed = ShortRun("").seed;
  const fault::OperationsPlan plan = draw(seed, no_disk.empty());
  ASSERT_TRUE(plan.has_links);
  ExpectExplained(scenario, seed, plan);
  if (!plan.has_disk) GTEST_SKIP() << "played without the loss of power: " << no_disk;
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

using EverythingUpgradeTest = ::testing::TestWithParam<uint64_t>;

TEST_P(EverythingUpgradeTest, AllFeaturesWorkWhileTheReleaseChanges) {
  SKIP_WITHOUT_RELEASE(PreviousRelease());
  const TemporaryFolder release;
  const CommandResult unpacked = RunCommand(
      Text("tar -C ", release.path(), " -xf ", ReleaseFolder(PreviousRelease()), "/bin.tar.zst"));
  ASSERT_EQ(unpacked.exit_code, 0) << unpacked.errors;
  fault::OperationsPlan plan = fault::DrawOperations(GetParam());
  plan.actions.push_back({fault::Operation::kUpgrade});  // The flag adds the first upgrade.
  ExpectExplained(fault::kEverything, GetParam(), plan,
                  Text(" --upgrade-from ", release.path(), "/bin"));
}

// Seed 2 has agents and a branch, 6 agents with shards and record logs, and 8 shards alone.
INSTANTIATE_TEST_SUITE_P(Seeds, EverythingUpgradeTest,
                         ::testing::Values(uint64_t{2}, uint64_t{6}, uint64_t{8}),
                         ::testing::PrintToStringParamName());

TEST(ShardFaultsTest, MoneyMovesThroughKillsAndASplit) {
  ExpectExplainedWithPowerLoss(fault::kShards, fault::DrawShardFaults);
}

TEST(MachineChangesTest, CommitsContinueThroughJoinsDrainsAndADeath) {
  ExpectExplainedWithPowerLoss(fault::kMachines, fault::DrawMachineChanges);
}

TEST(BranchFaultsTest, EachSideKeepsItsOwnHistory) {
  const uint64_t seed = ShortRun("").seed;
  ExpectExplained(fault::kBranches, seed, fault::DrawBranch(seed));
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
