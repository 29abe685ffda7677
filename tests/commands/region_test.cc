// Regions as their users run them: one writes, the others read the same, and they change places.
#include <gmock/gmock.h>

#include <fstream>
#include <iterator>

#include "absl/strings/ascii.h"
#include "tests/commands/busy_machine.h"
#include "tests/support/await.h"
#include "tests/support/region_command_testing.h"

namespace sextant::cli {
namespace {

using sextant::testing::Await;
using ::testing::HasSubstr;

class RegionCommandTest : public RegionsTest {
 protected:
  // Two of them; what the first one wrote has arrived in the other.
  void StartTwo() {
    ASSERT_TRUE(Up("eu,us", "--readers 1"));
    EXPECT_EQ(Sql("eu", "CREATE TABLE t(x); INSERT INTO t VALUES(1)"), "");
    EXPECT_TRUE(Shows("us", "SELECT x FROM t", "1\n")) << ReadIn("us", "SELECT x FROM t");
  }
  // As of what the region's own nodes show.
  std::string ReadIn(const std::string& region, const std::string& sql) {
    return Sql(region, sql, "--reads-from reader");
  }
  bool Shows(const std::string& region, const std::string& sql, const std::string& rows) {
    return AwaitRows(region, sql, "--reads-from reader", rows);
  }
};

TEST_F(RegionCommandTest, ChangePlacesAndLoseNothing) {
  StartTwo();
  ASSERT_FALSE(HasFatalFailure());
  EXPECT_EQ(Sql("us", "INSERT INTO t VALUES(2); SELECT sum(x) FROM t"), "3\n")
      << "it goes where writes go";
  EXPECT_EQ(AnsweredRegion(dir(), "eu")["writes"], true);
  EXPECT_EQ(AnsweredRegion(dir(), "us")["does"], "follows eu");
  EXPECT_TRUE(Await([&] {
    const nlohmann::json us = Json("cluster status")["regions"][1];
    return us["region"] == "us" && us["streaming_members"] == 6 && us["distances"]["eu"] > 0;
  })) << Run("cluster status").text;

  for (const char* const next : {"us", "eu", "us"}) {  // at once, while its copy is being opened
    const Ran promoted = Run("region promote", next);
    ASSERT_EQ(promoted.exit_code, kExitOk) << promoted.text;
  }
  EXPECT_EQ(AnsweredRegion(dir(), "us")["writes"], true);
  EXPECT_EQ(Sql("us", "INSERT INTO t VALUES(3); SELECT sum(x) FROM t"), "6\n");
  EXPECT_TRUE(Shows("eu", "SELECT sum(x) FROM t", "6\n")) << Run("region list").text;

  EXPECT_EQ(Run("cluster down").exit_code, kExitOk);
  EXPECT_EQ(Region("us")["does"], "is stopped");
  const Ran again = Run("cluster up");
  ASSERT_EQ(again.exit_code, kExitOk) << again.text;
  EXPECT_EQ(AnsweredRegion(dir(), "us")["writes"], true) << "whichever is started first";
  EXPECT_EQ(Sql("eu", "INSERT INTO t VALUES(4); SELECT sum(x) FROM t"), "10\n");
}

TEST_F(RegionCommandTest, ReadersTakeThePlaceOfWhoWritesAndOfWhoKeepsTheLog) {
  StartTwo();
  ASSERT_FALSE(HasFatalFailure());
  In("us", "cluster kill", "writer");
  EXPECT_TRUE(Await([&] { return Region("us")["does"] == "follows eu"; }))
      << Run("region list").text;
  EXPECT_EQ(AnsweredRegion(dir(), "us")["node"], "reader-1");
  EXPECT_EQ(In("us", "cluster start", "writer").exit_code, kExitOk);
  In("eu", "cluster kill", "writer");
  EXPECT_TRUE(Await([&] { return Sql("eu", "INSERT INTO t VALUES(2)").empty(); }));
  EXPECT_TRUE(Shows("us", "SELECT max(x) FROM t", "2\n")) << Run("region list").text;
}

TEST_F(RegionCommandTest, ASecondMirrorDoesNotFenceThePromotedOne) {
  ASSERT_NO_FATAL_FAILURE(StartTwo());
  const auto count = [this](const std::string& role, const std::string& phase) {
    const auto status = nlohmann::json::parse(In("us", "cluster status --output json").text);
    int found = 0;
    for (const nlohmann::json& node : {status.at("writer"), status.at("readers").at(0)}) {
      found += node.value("role", nlohmann::json()) == role &&
               node.value("phase", nlohmann::json()) == phase;
    }
    return found;
  };
  In("us", "cluster pause", "writer");
  ASSERT_TRUE(Await([&] { return count("mirror", "open") == 1; }));
  In("us", "cluster resume", "writer");
  ASSERT_TRUE(Await([&] { return count("mirror", "open") == 2; }));

  ASSERT_TRUE(Succeeds(Run("region promote", "us")));
  EXPECT_TRUE(Await([&] { return count("reader", "following") == 1; }));
  EXPECT_EQ(Sql("us", "INSERT INTO t VALUES(2); SELECT sum(x) FROM t"), "3\n");
  int promotions = 0;
  for (const char* node : {"writer", "reader-1"}) {
    std::ifstream log(LogPath(dir() + "/us", node));
    for (std::string line; std::getline(log, line);) {
      promotions += line.find("from=mirror to=writer") != std::string::npos;
    }
  }
  EXPECT_EQ(promotions, 1);
}

TEST_F(RegionCommandTest, OneIsLostAndAnotherWrites) {
  StartTwo();
  ASSERT_FALSE(HasFatalFailure());
  // A client has seen a commit that the other region never gets.
  for (const char* node : {"writer", "reader-1"}) In("us", "cluster kill", node);
  const std::string lost = In("eu", "sql", "--show-lsn -e \"INSERT INTO t VALUES(100)\"").text;
  const std::string token = lost.substr(lost.find_last_not_of("0123456789\n") + 1);
  ASSERT_GT(std::atoll(token.c_str()), 0) << lost;
  In("eu", "cluster pause", "all");
  EXPECT_EQ(In("us", "cluster start", "writer reader-1").exit_code, kExitOk);
  EXPECT_EQ(ReadIn("us", "SELECT x FROM t"), "1\n") << "reads go on";
  EXPECT_THAT(Run("region promote", "us").text, HasSubstr("--force"));

  const Ran promoted = Run("region promote", "us --force");
  ASSERT_EQ(promoted.exit_code, kExitOk) << promoted.text;
  const std::string goes_on = Text("--min-lsn ", absl::StripAsciiWhitespace(token),
                                   " -e \"INSERT INTO t VALUES(2); SELECT sum(x) FROM t\"");
  EXPECT_EQ(In("us", "sql", goes_on).text, "3\n");

  // It is back, as it was or started anew, and does not write beside the other one; nor does a
  // reader that takes its writer's place.
  const auto says_why = [&](const std::string& node) {
    const nlohmann::json eu = Region("eu");
    return eu.value("node", "") == node &&
           eu.value("trouble", "").find("this region wrote by itself") != std::string::npos;
  };
  In("eu", "cluster resume", "all");
  EXPECT_TRUE(Await([&] { return says_why("writer"); })) << Run("region list").text;
  In("eu", "cluster kill", "writer");
  EXPECT_TRUE(Await([&] { return says_why("reader-1"); })) << Run("region list").text;
  In("eu", "cluster kill", "all");
  const ScopedFailover failover(Failover::kOff);
  In("eu", "cluster up", "--no-wait");
  EXPECT_TRUE(Await([&] { return says_why("writer"); })) << Run("region list").text;
  EXPECT_EQ(Sql("us", "SELECT sum(x) FROM t"), "3\n");
}

TEST_F(RegionCommandTest, ANewOneCopiesPagesWhereTheLogIsGone) {
  // The nodes inherit it: their log is collected soon.
  const std::string collects =
      "SEXTANT_COLLECT_LOG=256KiB SEXTANT_RETAIN_S=0 SEXTANT_READER_HOLD_S=0 ";
  ASSERT_TRUE(Up("eu", "--readers 0", collects));
  Sql("eu", "CREATE TABLE t(x, y)");
  const std::string fill =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1500) "
      "INSERT INTO t SELECT i, randomblob(2000) FROM n; UPDATE t SET y = randomblob(2000)";
  EXPECT_EQ(Sql("eu", fill), "");
  const std::string sum = "SELECT count(*), sum(x), sum(length(y)) FROM t";
  const std::string rows = Sql("eu", sum);
  const auto is_collected = [&] {
    Sql("eu", "UPDATE t SET y = randomblob(2000) WHERE x < 100");
    const auto json = nlohmann::json::parse(In("eu", "cluster status --output json").text);
    int collected = 0;
    for (const auto& node : json["nodes"]) collected += node["segments"][0]["log_start"] > 0;
    return collected == 6;
  };
  ASSERT_TRUE(Await(is_collected));
  In("eu", "cluster kill", "writer");  // it remembers more than the nodes do
  EXPECT_EQ(Sextant(Text("cluster start writer --dir ", dir(), "/eu"), collects).exit_code,
            kExitOk);

  ASSERT_TRUE(Up("ap", "--readers 0", collects));
  EXPECT_TRUE(Shows("ap", sum, rows)) << Run("region list").text;
  // The updates leave the sums as they are, so the region may still be catching up.
  EXPECT_TRUE(Await([&] {
    const nlohmann::json ap = Region("ap");
    return ap.at("does") == "follows eu" && ap.at("vdl") == AnsweredRegion(dir(), "eu")["vdl"];
  })) << Run("region list").text;
  EXPECT_TRUE(Await([&] {  // four of six nodes are enough for reads
    std::ifstream log(LogPath(dir() + "/ap", "az1-a"));
    const std::string text(std::istreambuf_iterator<char>(log), {});
    return text.find("pages copied") != std::string::npos;
  }));
}

}  // namespace
}  // namespace sextant::cli
