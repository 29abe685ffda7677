// A secure cluster whose zones are apart commits without its slow zone, and survives failures.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "common/process/process.h"
#include "local-cluster/latencies.h"
#include "tests/integration/sextant_command_testing.h"

namespace sextant::testing {
namespace {

class ZoneLatencyTest : public SextantCommandTest {
 protected:
  bool RelayRuns() const {
    return cli::StateOf(cli::LoadLatencies(dir_)->relay) == cli::ProcessState::kRunning;
  }
};

TEST_F(ZoneLatencyTest, DelaysTheAcknowledgementsOfOtherZonesAndSurvivesFailures) {
  // The report needs one writer throughout and samples of each node, even if a process stalls.
  const CommandResult up = RunCommand(
      Text(BinaryPath("sextant"),
           " cluster up --secure --zone-latency 2ms,az3=40ms --zone-jitter 1ms --dir ", dir_));
  ASSERT_EQ(up.exit_code, 0) << up.errors;
  const auto times =
      nlohmann::json::parse(Output("bench sql --clients 1 --seconds 6 --output json"))
          .at("acknowledgements_us");
  // Lower bounds hold on any machine.
  EXPECT_GE(times.at("4 of 6").at("p50"), 2000);
  EXPECT_GE(times.at("az2-a").at("p50"), 2000);
  EXPECT_GE(times.at("az3-b").at("p50"), 40000);
  EXPECT_TRUE(times.contains("az1-a"));

  Sql("CREATE TABLE t(x); INSERT INTO t VALUES (1)");
  Output("cluster kill az1 writer");
  Sql("INSERT INTO t VALUES (2)");
  EXPECT_NE(Sextant("cluster up --zone-latency 1ms").errors.find("cluster down"),
            std::string::npos);
  Output("cluster kill all");
  EXPECT_FALSE(RelayRuns());
  Output("cluster up");
  EXPECT_TRUE(RelayRuns()) << "the cluster keeps the setting";
  Output("cluster down");
  EXPECT_FALSE(RelayRuns());
  Output("cluster up --zone-latency 0");
  EXPECT_FALSE(RelayRuns());
  EXPECT_EQ(Sql("SELECT sum(x) FROM t"), "3\n");
}

TEST_F(ZoneLatencyTest, RefusesRegionsAndBinlogModeByName) {
  EXPECT_NE(Sextant("cluster up --regions eu,us --zone-latency 1ms").errors.find("with regions"),
            std::string::npos);
  EXPECT_NE(Sextant("cluster up --mode binlog --zone-latency 1ms").errors.find("--mode binlog"),
            std::string::npos);
}

}  // namespace
}  // namespace sextant::testing
