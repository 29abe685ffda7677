// A statement on which SQLite itself crashes costs its clients their sessions, not the database.
#include <gtest/gtest.h>

#include <cstdlib>

#include "local-cluster/cluster_state.h"
#include "tests/integration/cluster.h"
#include "tests/integration/sql_client.h"
#include "tests/support/await.h"
#include "tests/support/failover.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

// SQLite 3.40.1 ends with a segmentation fault here, unless its query flattener is off. The view
// hides the window function, for which the node would turn it off.
constexpr char kTables[] =
    "CREATE TABLE price(cents INT, shop INT); CREATE INDEX price_cents ON price(cents);"
    "INSERT INTO price VALUES (100,1),(250,2),(300,3);"
    "CREATE TABLE day(d INT); INSERT INTO day VALUES (1),(2);"
    "CREATE VIEW numbered AS SELECT p, (SELECT p + count(*) OVER ()) AS n FROM day "
    "LEFT JOIN (SELECT +cents AS p FROM price) AS v ON true GROUP BY p";
constexpr char kCrashes[] = "SELECT p, n FROM numbered";

class SqlCrashTest : public ::testing::Test {
 protected:
  const ScopedFailover failover_{Failover::kOff};  // however long it takes

  void SetUp() override {
    ASSERT_OK(cluster_->Up());
    ASSERT_OK(SqlClient(cluster_->sql_endpoint()).Execute(kTables).status());
  }
  void TearDown() override {
    cluster_.reset();
    if (HasFailure()) folder_.Keep();
  }

  // It is served again by the same process, on the same port, and no longer crashes.
  static void ExpectAnsweredAfterACrash(const std::string& endpoint) {
    // A reader that lacks the view would refuse the first query, and crash on the second.
    ASSERT_TRUE(Await([&] {
      return SqlClient(endpoint)
          .QueryOne("SELECT 1 FROM sqlite_schema WHERE name = 'numbered'")
          .ok();
    }));
    const auto crashed = SqlClient(endpoint).Execute(kCrashes);
    ASSERT_FALSE(crashed.ok() && crashed->rows.size() != 3);
    ASSERT_TRUE(Await([&] { return SqlClient(endpoint).QueryOne("SELECT 1").ok(); }));
    const auto reply = SqlClient(endpoint).Execute(kCrashes);
    ASSERT_OK(reply);
    EXPECT_EQ(reply->rows, (std::vector<TextRow>{{"100", "101"}, {"250", "251"}, {"300", "301"}}));
  }

  TemporaryFolder folder_;
  const std::string directory_ = folder_.path() + "/cluster";
  std::unique_ptr<Cluster> cluster_ = MakeProcessCluster({.directory = directory_, .readers = 1});
};

TEST_F(SqlCrashTest, TheWriterGoesOnWriting) {
  ExpectAnsweredAfterACrash(cluster_->sql_endpoint());
  SqlClient client(cluster_->sql_endpoint());
  EXPECT_OK(client.Execute("INSERT INTO day VALUES (3)").status());
  EXPECT_EQ(*client.QueryOne("SELECT count(*) FROM day"), "3");
}

TEST_F(SqlCrashTest, AReaderGoesOnReading) {
  const auto state = cli::LoadState(directory_);
  ASSERT_OK(state);
  for (const cli::NodeState& node : state->nodes) {
    if (node.name == "reader-1") ExpectAnsweredAfterACrash(node.listen);
  }
}

}  // namespace
}  // namespace sextant::testing
