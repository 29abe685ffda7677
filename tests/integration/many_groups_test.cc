// A volume with thousands of protection groups opens, survives a zone and its writer, and costs no
// more messages and syncs than a small one.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/integration/sextant_command_testing.h"

namespace sextant::testing {
namespace {

class ManyGroupsTest : public SextantCommandTest {
 protected:
  // Adds 20 MB, which take 20 groups.
  void AddRows() {
    Sql("CREATE TABLE IF NOT EXISTS t(x); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
        "FROM n WHERE i < 200) INSERT INTO t SELECT randomblob(100000) FROM n");
  }
};

TEST_F(ManyGroupsTest, KeepsEveryCommitThroughTheLossOfAZoneAndOfTheWriter) {
  Output("cluster up --segment-size 1MiB --protection-groups 4096 --timeout-ms 200000");
  ASSERT_FALSE(HasFailure());
  AddRows();
  Output("cluster kill az2");
  AddRows();
  Output("cluster kill writer");
  AddRows();
  Output("cluster start az2 writer");
  // Commits now need the zone that has missed two thirds of the log.
  Output("cluster kill az1");
  AddRows();
  Output("cluster kill all");
  Output("cluster up --timeout-ms 200000");
  EXPECT_EQ(Sql("SELECT count(*), sum(length(x)) FROM t; PRAGMA integrity_check"),
            "800|80000000\nok\n");
}

TEST_F(ManyGroupsTest, IdleGroupsCostNoNetworkWrites) {
  Output("cluster up --segment-size 1MiB --protection-groups 4096 --timeout-ms 200000");
  ASSERT_FALSE(HasFailure());
  const auto report = nlohmann::json::parse(
      Output("bench sql --clients 1 --workload insert --seconds 4 --output json"));
  const auto& server = report.at("server");
  const double commits = server.at("commits");
  const double writes = server.at("network_writes_per_commit_and_copy");
  // Heartbeats take at most two writes in 200 ms: one for group 0, and one for a turn of the
  // others.
  const double seconds = report.at("seconds");
  EXPECT_LE(writes * commits, commits + 10 * (seconds + 2));
}

}  // namespace
}  // namespace sextant::testing
