// A following region as its operator maintains it: lost disks, spares, and promotions that must not
// leave the database without a writer.
#include <gmock/gmock.h>

#include <filesystem>
#include <future>

#include "tests/commands/busy_machine.h"
#include "tests/support/await.h"
#include "tests/support/region_command_testing.h"

namespace sextant::cli {
namespace {

class FollowerCommandTest : public RegionsTest {
 protected:
  void StartRegions(const std::string& flags, const std::string& environment = "") {
    ASSERT_TRUE(Up("eu,us", flags, environment));
    ASSERT_EQ(Sql("eu", "CREATE TABLE t(x); INSERT INTO t VALUES(1)"), "");
    ASSERT_TRUE(Arrives("1\n"));
  }
  // Whether the mirror of us comes to show this sum.
  bool Arrives(const std::string& sum) {
    return sextant::testing::Await([&] {
      const std::string node = Region("us").value("node", "");
      return Sql("us", "SELECT sum(x) FROM t", "--node " + node) == sum;
    });
  }
  bool Prints(const std::string& region, const std::string& verb, const std::string& text) {
    return sextant::testing::Await(
        [&] { return In(region, verb).text.find(text) != std::string::npos; });
  }
  void LoseDisk(const std::string& region, const std::string& node) {
    ASSERT_EQ(In(region, "cluster kill", node).exit_code, kExitOk);
    std::filesystem::remove_all(Text(dir(), "/", region, "/", node));
    ASSERT_EQ(In(region, "cluster start", node).exit_code, kExitOk);
  }
  void Segment(const std::string& verb, const std::string& arguments) {
    const Ran ran = In("us", "segment " + verb, "--pg 0 " + arguments);
    ASSERT_EQ(ran.exit_code, kExitOk) << verb << " " << arguments << ": " << ran.text;
  }
};

TEST_F(FollowerCommandTest, ItsMembersAreReplacedAndItIsPromotedDuringAChange) {
  const ScopedFailover failover(Failover::kOff);
  ASSERT_NO_FATAL_FAILURE(StartRegions("--readers 1 --spares 3"));
  for (const std::string node : {"az1-a", "az2-a", "az3-a"}) {
    LoseDisk("us", node);
    EXPECT_TRUE(Prints("us", "segment status", node + " (lost)"));
    EXPECT_EQ(Sql("eu", "INSERT INTO t VALUES(1)"), "");
    ASSERT_NO_FATAL_FAILURE(Segment("replace", Text("--from ", node, " --to ", node, " --wait")));
  }
  EXPECT_TRUE(Arrives("4\n"));
  Segment("replace", "--from az1-b --to az1-c --hold");
  Segment("undo", "--from az1-b --wait");

  // The next mirror finishes what the first one has begun.
  Segment("replace", "--from az2-b --to az2-c --hold");
  EXPECT_TRUE(sextant::testing::Await([&] {
    const Ran status = In("us", "segment status");
    return status.exit_code == kExitOk && status.text.find("not in effect") == std::string::npos;
  }));
  const Ran promoted = In("us", "promote", "reader-1");
  EXPECT_EQ(promoted.exit_code, kExitOk) << promoted.text;
  EXPECT_TRUE(sextant::testing::Await([&] {
    const auto status = nlohmann::json::parse(In("us", "cluster status", "--output json").text);
    return status["writer"]["name"] == "reader-1" && status["readers"][0]["role"] == "reader" &&
           status["changes"].empty() && status["streaming_members"] == 6;
  })) << In("us", "cluster status").text;
  EXPECT_THAT(In("us", "segment status").text, ::testing::HasSubstr("az2-c"));

  Segment("replace", "--from az3-b --to az3-c --hold");
  const Ran writes = Run("region promote", "us");
  ASSERT_EQ(writes.exit_code, kExitOk) << writes.text;
  EXPECT_EQ(Sql("us", "INSERT INTO t VALUES(1); SELECT sum(x) FROM t"), "5\n");
}

TEST_F(FollowerCommandTest, SparesAndEmptyNodesTakeOverByThemselvesInEveryRegion) {
  ASSERT_NO_FATAL_FAILURE(StartRegions("--readers 0 --spares 1", "SEXTANT_REPLACE_AFTER_S=2 "));
  for (const char* region : {"eu", "us"}) {
    In(region, "cluster kill", "az1-a");
    LoseDisk(region, "az2-a");
  }
  for (const char* region : {"eu", "us"}) {
    EXPECT_TRUE(Prints(region, "cluster status", "6 of 6 segments streaming"))
        << In(region, "cluster status").text;
  }
  EXPECT_EQ(Sql("eu", "INSERT INTO t VALUES(1)"), "");
  EXPECT_TRUE(Arrives("2\n"));
}

TEST_F(FollowerCommandTest, ACommitLargerThanOtherMessagesArrives) {
  ASSERT_NO_FATAL_FAILURE(StartRegions("--readers 0"));
  EXPECT_EQ(
      Sql("eu",
          "BEGIN; CREATE TABLE b AS SELECT randomblob(18000000); INSERT INTO t VALUES(1); COMMIT"),
      "");
  EXPECT_TRUE(Arrives("2\n")) << Run("region list").text;
}

TEST_F(FollowerCommandTest, ARegionThatStandsStillSaysSoAndIsNotPromoted) {
  ASSERT_NO_FATAL_FAILURE(StartRegions("--readers 0"));
  for (const char* node : {"az1-a", "az2-a", "az3-a"}) LoseDisk("us", node);
  EXPECT_TRUE(sextant::testing::Await([&] { return Region("us")["does"] == "stands still"; }))
      << Region("us");
  EXPECT_TRUE(Region("us")["lag_ms"].is_null());
  EXPECT_TRUE(Prints("us", "cluster status", "has no write quorum"));

  const nlohmann::json epoch = AnsweredRegion(dir(), "eu")["epoch"];
  const Ran refused = Run("region promote", "us");
  EXPECT_NE(refused.exit_code, kExitOk);
  EXPECT_THAT(refused.text, ::testing::HasSubstr("az3-a is lost"));
  EXPECT_EQ(AnsweredRegion(dir(), "eu")["epoch"], epoch) << "its writer was never stopped";
  EXPECT_EQ(Sql("eu", "INSERT INTO t VALUES(1)"), "");
}

TEST_F(FollowerCommandTest, TheOldRegionWritesAgainIfTheTargetFailsAfterTheHandover) {
  ASSERT_NO_FATAL_FAILURE(StartRegions("--readers 0"));
  // The handover waits for this region's storage nodes, which gives the target time to fail.
  ASSERT_EQ(In("eu", "cluster pause", "az1 az2").exit_code, kExitOk);
  auto promotion = std::async(std::launch::async, [this] { return Run("region promote", "us"); });
  EXPECT_TRUE(
      sextant::testing::Await([&] { return AnsweredRegion(dir(), "eu")["writes"] == false; }));
  In("us", "cluster kill", "all");
  In("eu", "cluster resume", "az1 az2");
  const Ran failed = promotion.get();
  EXPECT_NE(failed.exit_code, kExitOk);
  EXPECT_THAT(failed.text, ::testing::HasSubstr("Region eu writes again"));
  EXPECT_EQ(Sql("eu", "INSERT INTO t VALUES(1); SELECT sum(x) FROM t"), "2\n");
  In("us", "cluster up", "--no-wait");
  EXPECT_TRUE(Arrives("2\n")) << Run("region list").text;
}

}  // namespace
}  // namespace sextant::cli
