// The scenarios of `sextant fault list`, once: everything that clients saw is explained.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/fault/fault_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

class ScenarioTest : public ::testing::TestWithParam<std::string> {};

enum class Limits { kOfBusyMachine, kShipped };

// `alert`, if any, must have named an outage.
void Play(const fault::Scenario& scenario, bool has_doors, const std::string& alert = "",
          Limits limits = Limits::kOfBusyMachine) {
  SKIP_UNLESS_PLAYABLE(scenario);
  TemporaryFolder folder;
  fault::RunOptions options = ShortRun(folder.path() + "/run");
  options.has_doors = has_doors;
  if (limits == Limits::kShipped) {
    options.max_pause = fault::RunOptions().max_pause;
    options.max_client_pause = fault::RunOptions().max_client_pause;
  }
  options.rest = absl::Milliseconds(10);  // they need not fill the machine, and run beside others
  const auto result = fault::RunScenario(scenario, options);
  ASSERT_OK(result);
  EXPECT_TRUE(result->is_explained()) << fault::Summary(result->facts, result->rounds);
  for (const fault::Round& round : result->rounds) {
    EXPECT_GT(round.faults, 0);
    EXPECT_GT(round.before.commits, 0);
    EXPECT_GT(round.after.commits, 0);
    EXPECT_TRUE(!scenario.needs.fails_over || scenario.name == "edge-writer-link" ||
                round.checked.contains(fault::Rule::kCommitsGoOn));
    EXPECT_EQ(round.checked.contains(fault::Rule::kAllClientsCommit),
              scenario.promises.all_clients_commit);
    EXPECT_TRUE(alert.empty() || round.alerts.contains(alert)) << alert << " named no outage";
  }
  if (::testing::Test::HasFailure()) folder.Keep();
}

TEST_P(ScenarioTest, IsExplained) {
  const bool commits_wait = GetParam() == "az-plus-one" || GetParam() == "binlog-replicas-gone";
  Play(*fault::FindScenario(GetParam()), /*has_doors=*/false,
       commits_wait ? "SextantCommitsWait" : "");
}

TEST(DoorsTest, AFailoverIsExplainedToClientsOfEachDoor) {
  Play(*fault::FindScenario("failover"), /*has_doors=*/true);
}

// These scenarios end their faults before an alert fires, unless they are told to wait for one.
fault::Scenario Prolonged(const std::string& name) {
  fault::Scenario scenario = *fault::FindScenario(name);
  scenario.promises.ends_or_shows = true;
  return scenario;
}

TEST(OutageTest, ALostWriterIsNamed) {
  Play(Prolonged("writer-kill"), /*has_doors=*/false, "SextantHasNoWriter");
}

TEST(OutageTest, AnEdgeThatIsCutOffFromTheWriterIsNamed) {
  fault::Scenario scenario = Prolonged("edge-writer-link");
  scenario.plan = [](const fault::Topology& topology, absl::Duration, Prng*) {
    return fault::Plan{{.fault = fault::Fault::kPartition,
                        .targets = {topology.region},
                        .others = {fault::kEdge}}};
  };
  Play(scenario, /*has_doors=*/false, "SextantEdgeCutOff");
}

class ShippedLimitsTest : public ScenarioTest {};

TEST_P(ShippedLimitsTest, Hold) {
  Play(*fault::FindScenario(GetParam()), /*has_doors=*/false, /*alert=*/"", Limits::kShipped);
}

std::vector<std::string> Names() {
  std::vector<std::string> names;
  for (const fault::Scenario& scenario : fault::Scenarios()) names.push_back(scenario.name);
  return names;
}

std::string NameOfCase(const ::testing::TestParamInfo<std::string>& info) {
  std::string name = info.param;
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

INSTANTIATE_TEST_SUITE_P(, ScenarioTest, ::testing::ValuesIn(Names()), NameOfCase);
INSTANTIATE_TEST_SUITE_P(, ShippedLimitsTest,
                         ::testing::Values("failover-drawn", "failover-zone-cut-off",
                                           "small-disks-full", "small-disks-zone"),
                         NameOfCase);

}  // namespace
}  // namespace sextant::testing
