// Forced promotions as an operator meets them: one region goes on, and the others can be saved and
// rejoined.
#include <gmock/gmock.h>
#include <sqlite3.h>

#include <filesystem>

#include "tests/commands/busy_machine.h"
#include "tests/support/await.h"
#include "tests/support/region_command_testing.h"

namespace sextant::cli {
namespace {

class RegionFencingTest : public RegionsTest {
 protected:
  static constexpr char kRows[] = "SELECT group_concat(who) FROM t";

  void Start(const std::vector<std::string>& followers, const std::string& flags) {
    std::string regions = "eu";
    for (const std::string& follower : followers) regions += "," + follower;
    ASSERT_TRUE(Up(regions, flags));
    ASSERT_EQ(At("eu", "CREATE TABLE t(who); INSERT INTO t VALUES('all')").text, "");
    for (const std::string& follower : followers) ASSERT_TRUE(Shows(follower, "all"));
  }
  // At that very node, wherever writes go.
  Ran At(const std::string& region, const std::string& sql) {
    return RunSql(region, sql, "--node writer --patience-ms 60000");
  }
  // The same where a refusal is likely. A slow node may fail it too.
  Ran TryAt(const std::string& region, const std::string& sql, const std::string& node = "writer") {
    return RunSql(region, sql, Text("--node ", node, " --patience-ms 1000"));
  }
  Ran Insert(const std::string& region, const std::string& who) {
    return At(region, Text("INSERT INTO t VALUES('", who, "')"));
  }
  bool Shows(const std::string& region, const std::string& rows) {
    return sextant::testing::Await([&] { return TryAt(region, kRows).text == rows + "\n"; });
  }
  bool IsReplaced(const std::string& region) {
    return sextant::testing::Await([&] { return Region(region)["does"] == "is replaced"; });
  }
  void Expect(int exit_code, const std::string& verb, const std::string& arguments,
              const std::string& says = "") {
    const Ran ran = Run(verb, arguments);
    EXPECT_EQ(ran.exit_code, exit_code) << verb << " " << arguments << ": " << ran.text;
    EXPECT_THAT(ran.text, ::testing::HasSubstr(says));
  }
  static std::string RowsOfFile(const std::string& path) {
    sqlite3* db = nullptr;
    sqlite3_open_v2(path.c_str(), &db, SQLITE_OPEN_READONLY, nullptr);
    std::string rows;
    const auto take = [](void* out, int, char** values, char**) {
      *static_cast<std::string*>(out) = values[0];
      return 0;
    };
    sqlite3_exec(db, kRows, take, &rows, nullptr);
    sqlite3_close(db);
    return rows;
  }
};

TEST_F(RegionFencingTest, AReplacedRegionRemembersItAndIsSavedAndRejoined) {
  ASSERT_NO_FATAL_FAILURE(Start({"us"}, "--readers 1"));
  In("us", "cluster kill", "writer reader-1");
  ASSERT_EQ(Insert("eu", "only-eu").text, "");
  In("eu", "cluster pause", "all");
  {
    const ScopedFailover failover(Failover::kOff);
    In("us", "cluster start", "writer reader-1");
  }
  Expect(kExitOk, "region promote", "us --force");
  ASSERT_EQ(Insert("us", "us").text, "");
  In("eu", "cluster resume", "all");
  ASSERT_TRUE(IsReplaced("eu")) << Run("region list").text;
  EXPECT_TRUE(sextant::testing::Await([&] {
    return TryAt("eu", kRows, "reader-1").exit_code != 0;
  })) << "its reader shows a commit that is lost";
  Expect(kExitFailed, "region promote", "eu", "region rejoin");
  EXPECT_EQ(AnsweredRegion(dir(), "us")["writes"], true) << "the refusal has stopped the primary";

  // It starts again with nobody to ask.
  Expect(kExitOk, "cluster down", "");
  EXPECT_THAT(In("eu", "cluster up", "").text, ::testing::HasSubstr("region rejoin"));
  EXPECT_NE(TryAt("eu", "INSERT INTO t VALUES('lost')").exit_code, kExitOk);
  Expect(kExitUnavailable, "region rejoin", "eu --discard", "nothing was changed");
  Expect(kExitFailed, "cluster up", "", "region rejoin");
  ASSERT_TRUE(Shows("us", "all,us")) << "it was not started beside the replaced region";

  const std::string exported = root_ + "/exported.db", saved = root_ + "/saved.db";
  EXPECT_EQ(In("eu", "volume export", exported).exit_code, kExitOk);
  EXPECT_EQ(RowsOfFile(exported), "all,only-eu");
  Expect(kExitFailed, "region rejoin", "eu", "--export FILE.db");
  Expect(kExitFailed, "region rejoin", "us --discard", "is the primary");
  Expect(kExitFailed, "region rejoin", Text("eu --export ", exported), "exists");
  Expect(kExitUsage, "region rejoin", Text("eu --export ", dir(), "/eu/az1-a/saved.db"), "outside");
  const Ran remote = Sextant(Text("region rejoin eu --discard --endpoints ",
                                  AnsweredRegion(dir(), "us")["address"].get<std::string>()));
  EXPECT_EQ(remote.exit_code, kExitFailed);
  EXPECT_THAT(remote.text, ::testing::HasSubstr("empty the --data-dir"));

  // The first run gives up before the region has copied the volume.
  Expect(kExitUnavailable, "region rejoin", Text("eu --timeout-ms 1 --export ", saved));
  Expect(kExitOk, "region rejoin", Text("eu --export ", saved), "region eu follows us");
  EXPECT_EQ(RowsOfFile(saved), "all,only-eu");
  EXPECT_EQ(At("eu", kRows).text, "all,us\n");
  Expect(kExitOk, "region promote", "eu");
  EXPECT_EQ(Insert("eu", "eu").text, "");
  EXPECT_TRUE(Shows("us", "all,us,eu"));
}

TEST_F(RegionFencingTest, OfTwoForcedPromotionsOneGoesOn) {
  ASSERT_NO_FATAL_FAILURE(Start({"us", "ap"}, "--readers 0"));
  In("eu", "cluster kill", "all");
  In("ap", "cluster kill", "writer");
  Expect(kExitOk, "region promote", "us --force");
  ASSERT_EQ(Insert("us", "us").text, "");
  const uint64_t us_epoch = AnsweredRegion(dir(), "us")["epoch"];
  In("us", "cluster pause", "all");
  In("ap", "cluster start", "writer");
  Expect(kExitOk, "region promote", "ap --force");
  ASSERT_EQ(Insert("ap", "ap").text, "");
  const uint64_t ap_epoch = AnsweredRegion(dir(), "ap")["epoch"];
  ASSERT_NE(us_epoch, ap_epoch);
  const std::string winner = us_epoch > ap_epoch ? "us" : "ap";
  const std::string loser = us_epoch > ap_epoch ? "ap" : "us";
  In("us", "cluster resume", "all");
  ASSERT_TRUE(IsReplaced(loser)) << Run("region list").text;
  EXPECT_EQ(AnsweredRegion(dir(), winner)["writes"], true);

  // The operator prefers the other one.
  Expect(kExitOk, "region promote", loser + " --force");
  ASSERT_TRUE(IsReplaced(winner)) << Run("region list").text;
  Expect(kExitOk, "region rejoin", "eu");  // it is stopped, and has nothing of its own
  EXPECT_EQ(At("eu", kRows).text, Text("all,", loser, "\n"));
  Expect(kExitOk, "region promote", "eu");  // a replaced region is not in the way
  Expect(kExitOk, "region promote", "eu --force --above-epoch 5000000");
  EXPECT_GT(AnsweredRegion(dir(), "eu")["epoch"], 5'000'000);
}

TEST_F(RegionFencingTest, AFollowerThatWasAheadIsRejoined) {
  ASSERT_NO_FATAL_FAILURE(Start({"us", "ap"}, "--readers 0"));
  In("us", "cluster kill", "writer");
  ASSERT_EQ(Insert("eu", "lost").text, "");
  ASSERT_TRUE(Shows("ap", "all,lost"));
  In("eu", "cluster kill", "all");
  In("ap", "cluster pause", "writer");
  In("us", "cluster start", "writer");
  Expect(kExitOk, "region promote", "us --force");
  ASSERT_EQ(Insert("us", "us").text, "");
  In("ap", "cluster resume", "writer");
  ASSERT_TRUE(IsReplaced("ap")) << Run("region list").text;
  Ran listed;
  EXPECT_TRUE(sextant::testing::Await([&] {
    listed = Run("region list");
    return listed.text.find("is replaced") != std::string::npos;
  }));
  EXPECT_TRUE(Succeeds(listed));
  EXPECT_THAT(listed.text, ::testing::HasSubstr("was ahead of the one that was promoted"));
  EXPECT_THAT(listed.text, ::testing::HasSubstr("sextant region rejoin ap --dir"));
  EXPECT_EQ(In("ap", "volume export", root_ + "/ap.db").exit_code, kExitOk);
  EXPECT_EQ(RowsOfFile(root_ + "/ap.db"), "all,lost");

  // As if a rejoin had been interrupted after four of the directories.
  In("ap", "cluster kill", "all");
  for (const char* node : {"az1-a", "az1-b", "az2-a", "az2-b"}) {
    std::filesystem::remove_all(DataPath(dir() + "/ap", node));
  }
  Expect(kExitOk, "region rejoin", "ap --discard", "region ap follows us");
  EXPECT_EQ(At("ap", kRows).text, "all,us\n");
}

}  // namespace
}  // namespace sextant::cli
