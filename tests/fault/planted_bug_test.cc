// A bug that is planted must be seen: storage nodes that acknowledge before they have synced, a
// source that answers without its replicas.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <iostream>

#include "common/file/file.h"
#include "local-cluster/cluster_state.h"
#include "tests/fault/fault_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

// A seed of power-loss that takes the writer, too: the next one finds what storage nodes still
// have.
uint64_t SeedThatTakesTheWriter() {
  const fault::Topology topology = {
      {{"az1", {"az1-a", "az1-b"}}, {"az2", {"az2-a", "az2-b"}}, {"az3", {"az3-a", "az3-b"}}},
      "writer",
      {}};
  for (uint64_t seed = 1;; ++seed) {
    Prng prng(seed);
    if (fault::FindScenario("power-loss")->plan(topology, absl::Seconds(1), &prng).size() > 1) {
      return seed;
    }
  }
}

// What is wrong with a power loss of nodes with these flags.
std::vector<fault::Anomaly> Anomalies(const std::vector<std::string>& flags,
                                      const std::string& folder) {
  fault::RunOptions options = ShortRun(folder);
  options.seed = SeedThatTakesTheWriter();
  options.commits_before = 300;  // so that there is something to lose on a slow machine, too
  options.patience = absl::Seconds(40);  // a cluster that lost its data may wait for it for ever
  options.storage_flags.insert(options.storage_flags.end(), flags.begin(), flags.end());
  const auto result = fault::RunScenario(*fault::FindScenario("power-loss"), options);
  EXPECT_OK(result);
  if (!result.ok()) return {};
  EXPECT_EQ(result->facts.error, "") << "the harness failed, so this shows nothing";
  std::cout << fault::Summary(result->facts, result->rounds);
  return result->rounds[0].anomalies;
}

bool Has(const std::vector<fault::Anomaly>& anomalies, const std::string& kind) {
  return std::any_of(anomalies.begin(), anomalies.end(),
                     [&](const fault::Anomaly& anomaly) { return anomaly.kind == kind; });
}

// Whether one of several power losses shows it. Nodes sync for other reasons too, and one that has
// just done so loses nothing: then there is nothing to see, and the power fails again.
bool IsSeen(const std::vector<std::string>& flags,
            const std::function<bool(const std::vector<fault::Anomaly>&)>& shows_it) {
  TemporaryFolder folder;
  for (int run = 1; run <= 5; ++run) {
    if (shows_it(Anomalies(flags, Text(folder.path(), "/run", run)))) return true;
  }
  return false;
}

// The nodes themselves see it: their marks say that more was there.
TEST(PlantedBugTest, AckBeforeSyncIsSeenInAPowerLoss) {
  SKIP_UNLESS_PLAYABLE(*fault::FindScenario("power-loss"));
  EXPECT_TRUE(IsSeen({"--failpoint", "ack-before-sync=on"}, [](const auto& anomalies) {
    return !anomalies.empty();
  })) << "acknowledged commits were lost, and nobody saw it";
}

// The scenario's own test passes without the bug.
TEST(PlantedBugTest, AckBeforeSyncIsSeenInAPowerCut) {
  const fault::Scenario& scenario = *fault::FindScenario("power-cut");
  SKIP_UNLESS_PLAYABLE(scenario);
  const TemporaryFolder folder;
  fault::RunOptions options = ShortRun(folder.path() + "/run");
  options.commits_before = 100;
  options.patience = absl::Seconds(30);  // a volume that has lost commits refuses to open
  options.storage_flags = {"--failpoint", "ack-before-sync=on"};
  const auto result = fault::RunScenario(scenario, options);
  ASSERT_OK(result);
  ASSERT_EQ(result->facts.error, "") << "the harness failed, so this shows nothing";
  std::cout << fault::Summary(result->facts, result->rounds);
  const std::vector<fault::Anomaly>& anomalies = result->rounds[0].anomalies;
  EXPECT_FALSE(Has(anomalies, "silent-outage"));
  // A slow machine must not pass for a loss: either the clients have seen it, or a node has.
  const std::string log =
      file::Read(cli::LogPath(options.directory + "/cluster", "az1-a")).value_or("");
  EXPECT_TRUE(Has(anomalies, "incompatible-order") || Has(anomalies, "not-linearizable") ||
              (!anomalies.empty() && log.find("damaged or lost") != std::string::npos))
      << "acknowledged commits were lost, and nobody saw it";
}

// Nobody in the cluster can see it: all of it is an earlier volume, and whole. The judge must.
TEST(PlantedBugTest, AVolumeThatQuietlyWentBackIsSeenInWhatClientsRead) {
  SKIP_UNLESS_PLAYABLE(*fault::FindScenario("power-loss"));
  // Without a journal, because what one of two logs keeps reveals what the other has lost.
  const std::vector<std::string> flags = {"--failpoint",     "ack-before-sync=on@40", "--failpoint",
                                          "forget-marks=on", "--journal-size",        "0"};
  EXPECT_TRUE(IsSeen(flags, [](const auto& anomalies) {
    EXPECT_FALSE(Has(anomalies, "process-ended"))
        << "somebody noticed: the bug is not planted well";
    return Has(anomalies, "incompatible-order") || Has(anomalies, "not-linearizable");
  })) << "acknowledged commits were lost, and nobody saw it";
}

// Semi-sync that quietly becomes asynchronous: nothing is lost by it yet, and it is seen.
TEST(PlantedBugTest, AnswersWithoutReplicasAreSeenWhereCommitsMustWait) {
  fault::Scenario scenario = *fault::FindScenario("binlog-replicas-gone");
  scenario.compute_flags = {"--semi-sync-fall-back-ms", "20"};
  TemporaryFolder folder;
  const auto result = fault::RunScenario(scenario, ShortRun(folder.path() + "/run"));
  ASSERT_OK(result);
  EXPECT_EQ(result->facts.error, "") << "the harness failed, so this shows nothing";
  std::cout << fault::Summary(result->facts, result->rounds);
  EXPECT_TRUE(Has(result->rounds[0].anomalies, "commits-did-not-wait"));
}

}  // namespace
}  // namespace sextant::testing
