// Commands that name one region, and regions with TLS or a latency between them.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "tests/support/await.h"
#include "tests/support/region_command_testing.h"

namespace sextant::cli {
namespace {

using sextant::testing::Await;
using ::testing::HasSubstr;

class RegionAccessTest : public RegionsTest {
 protected:
  ~RegionAccessTest() override {
    Run("cluster down", "--grace-ms 0");
    Sextant(Text("cluster kill all --dir ", restored_));
  }
  bool Shows(const std::string& region, const std::string& sum) {
    return AwaitRows(region, "SELECT sum(x) FROM t", "", sum + "\n");
  }
  // Without the operator's certificate.
  static Ran AsClient(const std::string& cluster, const std::string& authority,
                      const std::string& login) {
    return Sextant(Text("sql -e 'SELECT 7' --reads-from any --tls-ca ", authority,
                        "/tls/ca.pem --endpoints ", LoadState(cluster)->writer().listen),
                   Text("SEXTANT_LOGIN=", login, " "));
  }

  const std::string restored_ = root_ + "/restored";
};

TEST_F(RegionAccessTest, SecureRegionsMirrorPromoteAndRestore) {
  ASSERT_TRUE(Succeeds(Run("cluster up", "--regions eu --readers 0 --secure")));
  ASSERT_TRUE(Succeeds(RunSql("eu", "CREATE TABLE t(x); INSERT INTO t VALUES(1)")));
  ASSERT_TRUE(Succeeds(In("eu", Text("backup run --to ", root_, "/backups"))));
  ASSERT_TRUE(Succeeds(Run("cluster down")));
  // The new region is secure, too.
  ASSERT_TRUE(Succeeds(Run("cluster up", "--regions us --readers 0 --latency eu-us=2ms")));
  EXPECT_TRUE(Shows("us", "1")) << Run("region list").text;

  const std::string login =
      Text("app:", nlohmann::json::parse(In("us", "user add app --role writer --output json").text)
                       .value("password", ""));
  EXPECT_TRUE(Await([&] { return AsClient(dir() + "/us", dir() + "/eu", login).text == "7\n"; }));
  EXPECT_NE(AsClient(dir() + "/us", dir() + "/eu", "").exit_code, kExitOk);

  ASSERT_TRUE(Succeeds(Run("region promote", "us")));
  ASSERT_TRUE(Succeeds(RunSql("eu", "INSERT INTO t VALUES(2)")));
  EXPECT_TRUE(Shows("eu", "3"));
  EXPECT_TRUE(
      Await([&] { return Run("cluster status").text.find("follows us") != std::string::npos; }));

  const std::string archive = root_ + "/archive", second = root_ + "/second";
  ASSERT_TRUE(Succeeds(In("us", Text("backup start --to ", archive))));
  ASSERT_TRUE(Succeeds(In("us", "backup stop")));
  const Ran restored = Sextant(Text("backup restore --from ", archive, " --dir ", second));
  EXPECT_TRUE(Succeeds(restored));
  EXPECT_THAT(restored.text, ::testing::Not(HasSubstr("does not say whether")));
  EXPECT_EQ(AsClient(second, second, login).text, "7\n") << "its users can log in at once";
  Sextant(Text("cluster kill all --dir ", second));

  // The backup has no users. The restored cluster still admits nobody, and the operator can add
  // one.
  ASSERT_TRUE(Succeeds(Sextant(Text("backup restore --from ", root_, "/backups --dir ", restored_),
                               Text("SEXTANT_LOGIN=", login, " "))));
  EXPECT_TRUE(LoadState(restored_)->is_secure);
  EXPECT_NE(AsClient(restored_, restored_, "").exit_code, kExitOk);
  EXPECT_TRUE(Succeeds(Sextant(Text("user add bob --role reader --dir ", restored_))));
}

TEST_F(RegionAccessTest, ARegionFollowsADatabaseWithUsersAndWithoutTls) {
  ASSERT_TRUE(Succeeds(Run("cluster up", "--regions eu,us --readers 0")));
  const std::string login =
      Text("SEXTANT_LOGIN=ada:",
           nlohmann::json::parse(In("eu", "user add ada --role admin --output json").text)
               .value("password", ""),
           " ");
  ASSERT_TRUE(Succeeds(RunSql("eu", "CREATE TABLE t(x); INSERT INTO t VALUES(1)", "", login)));
  EXPECT_TRUE(Await([&] { return RunSql("us", "SELECT x FROM t", "", login).text == "1\n"; }));
  EXPECT_NE(RunSql("us", "SELECT x FROM t").exit_code, kExitOk);
}

TEST_F(RegionAccessTest, ReadsStayInTheRegion) {
  ASSERT_TRUE(Succeeds(Run("cluster up", "--regions eu,us --readers 0 --latency eu-us=100ms")));
  EXPECT_EQ(Sql("us", "CREATE TABLE t(x); INSERT INTO t VALUES(1); SELECT sum(x) FROM t"), "1\n")
      << "a session reads its own writes";
  EXPECT_THAT(Sql("us", "BEGIN; SELECT 1; COMMIT"), HasSubstr("reads in the primary region"));
  EXPECT_TRUE(
      Succeeds(In("us", "bench sql --workload read --rows 10 --seconds 0.000001 --warmup 0")));

  In("eu", "cluster pause all");
  EXPECT_EQ(Sql("us", "BEGIN READ ONLY; SELECT sum(x) FROM t; COMMIT"), "1\n");
  EXPECT_TRUE(Succeeds(In("us", "volume tail --no-follow --count 1")));
  EXPECT_TRUE(Succeeds(In("us", Text("volume export ", root_, "/us.db"))));
  In("eu", "cluster resume all");

  // Without its storage nodes the mirror does not open, but it still names the writer of eu.
  In("us", "cluster kill all");
  ASSERT_TRUE(Succeeds(In("us", "cluster start writer --no-wait")));
  ASSERT_TRUE(Await([&] { return RunSql("us", "INSERT INTO t VALUES(2)").exit_code == kExitOk; }));
  EXPECT_EQ(In("us", "volume tail --no-follow").exit_code, kExitUnavailable);
  for (const char* sql : {"SELECT sum(x) FROM t", "INSERT INTO t VALUES(3); SELECT x FROM t"}) {
    const Ran refused = In("us", Text("sql --patience-ms 2000 -e '", sql, "'"));
    EXPECT_EQ(refused.exit_code, kExitUnavailable) << sql;
    EXPECT_THAT(refused.text, HasSubstr("region us cannot serve reads")) << sql;
  }
}

TEST_F(RegionAccessTest, RegionsWithALatencyStartOneAfterTheOther) {
  const std::string up = "--regions eu,us --readers 0 --latency eu-us=2ms";
  ASSERT_TRUE(Succeeds(Run("cluster up", up)));
  ASSERT_TRUE(Succeeds(RunSql("eu", "CREATE TABLE t(x); INSERT INTO t VALUES(1)")));
  ASSERT_TRUE(Succeeds(Run("cluster down")));
  ASSERT_TRUE(Succeeds(In("us/", "cluster up")));  // with a slash, as a shell completes it
  EXPECT_THAT(In("eu", "cluster up --secure").text, HasSubstr("all regions or none must use TLS"));
  ASSERT_TRUE(Succeeds(Run("cluster up")));
  ASSERT_TRUE(Succeeds(RunSql("eu", "INSERT INTO t VALUES(2)")));
  EXPECT_TRUE(Shows("us", "3"));
  // A new relay listens where the running nodes expect it.
  ASSERT_TRUE(Succeeds(Run("cluster up", "--latency eu-us=4ms")));
  ASSERT_TRUE(Succeeds(RunSql("eu", "INSERT INTO t VALUES(3)")));
  EXPECT_TRUE(Shows("us", "6"));
}

}  // namespace
}  // namespace sextant::cli
