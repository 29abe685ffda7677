// Statistics keep themselves, reach every connection, and disturb no transaction.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "compute-node/sql/statistics/statistics_keeper.h"
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr char kNewestPage[] =
    "EXPLAIN QUERY PLAN SELECT id FROM orders WHERE deleted IS NULL ORDER BY made DESC LIMIT 20";

class StatisticsTest : public ConcurrentTest {
 protected:
  StatisticsTest() {
    Do(b_, {"ALTER DATABASE SET auto_statistics = on",
            "CREATE TABLE orders(id INTEGER PRIMARY KEY, made, deleted)",
            "CREATE INDEX by_time ON orders(made)", "CREATE INDEX by_deletion ON orders(deleted)"});
  }
  ~StatisticsTest() override { keeper_.Stop(); }

  static std::string Insert(int rows, const std::string& table = "orders") {
    return Text("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < ", rows,
                ") INSERT INTO ", table, "(made) SELECT random() FROM n");
  }
  // Returns whether the keeper has committed.
  bool Renew() {
    const Lsn before = volume_.head();
    EXPECT_EQ(keeper_.Renew(), SQLITE_OK);
    return volume_.head() != before;
  }
  std::string Stored(const std::string& table = "orders") {
    return Do(b_,
              {Text("SELECT idx, stat FROM sqlite_stat1 WHERE tbl = '", table, "' ORDER BY 1")});
  }
  // Each client has a connection of its own meanwhile.
  static int CountSlowPlans(SqlExecutor& executor) {
    std::vector<std::unique_ptr<SqlClient>> clients;
    int slow = 0;
    for (int i = 0; i < 4; ++i) {
      SqlClient& client = *clients.emplace_back(std::make_unique<SqlClient>(executor));
      Do(client, {"BEGIN READ ONLY", "SELECT count(*) FROM orders WHERE id = 1"});
      slow += Do(client, {kNewestPage}).find("by_deletion") != std::string::npos ? 1 : 0;
    }
    for (const auto& client : clients) Do(*client, {"COMMIT"});
    return slow;
  }

  StatisticsKeeper keeper_{executor_.get()};
};

TEST_F(StatisticsTest, ALoadGetsStatisticsWithoutAChangeOfTheSchema) {
  EXPECT_FALSE(Renew());
  const std::string version = Do(b_, {Insert(5000), "PRAGMA schema_version"});
  EXPECT_EQ(CountSlowPlans(*executor_), 4);
  EXPECT_TRUE(Renew());
  EXPECT_EQ(Stored(), "by_deletion|5000 5000;by_time|5000 1;");
  EXPECT_EQ(Stored("t"), "NULL|1000;");
  EXPECT_EQ(CountSlowPlans(*executor_), 0);
  EXPECT_EQ(Do(b_, {"PRAGMA schema_version"}), version);
}

TEST_F(StatisticsTest, OnlyAChangeThatMattersIsStored) {
  Do(b_, {Insert(900)});
  EXPECT_FALSE(Renew()) << "all tables are small";
  Do(b_, {Insert(4100)});
  EXPECT_TRUE(Renew());
  Do(b_, {Insert(1000), "UPDATE orders SET made = random()"});
  EXPECT_FALSE(Renew());
  Do(b_, {"UPDATE orders SET deleted = id"});
  EXPECT_TRUE(Renew());
  EXPECT_EQ(Stored(), "by_deletion|6000 1;by_time|6000 1;");
}

TEST_F(StatisticsTest, AnIdleDatabaseIsNotRead) {
  Do(b_, {Insert(5000)});
  EXPECT_TRUE(Renew());
  Do(b_, {Insert(100)});
  volume_.FailReads(absl::UnavailableError("nobody may read"));
  EXPECT_FALSE(Renew());
  volume_.FailReads(absl::OkStatus());
}

TEST_F(StatisticsTest, NothingIsCountedWithoutTheSetting) {
  Do(b_, {Insert(5000), "ALTER DATABASE SET auto_statistics = off"});
  EXPECT_FALSE(Renew());
  Do(b_, {"ALTER DATABASE SET auto_statistics = on"});
  EXPECT_TRUE(Renew());
}

TEST_F(StatisticsTest, RowsCountWhenTheirTransactionEnds) {
  EXPECT_FALSE(Renew());
  Do(a_, {"BEGIN CONCURRENT", Insert(5000)});
  EXPECT_FALSE(Renew());
  Do(a_, {"COMMIT"});
  EXPECT_TRUE(Renew());
}

TEST_F(StatisticsTest, ANewIndexATriggersTableAndATableWithoutIndexesAreCounted) {
  Do(b_, {"CREATE TABLE audit(made)",
          "CREATE TRIGGER i AFTER INSERT ON orders BEGIN INSERT INTO audit VALUES(1); END"});
  EXPECT_FALSE(Renew());
  Do(b_, {Insert(5000)});
  EXPECT_TRUE(Renew());
  EXPECT_EQ(Stored("audit"), "NULL|5000;");
  Do(b_, {"CREATE INDEX by_made ON audit(made)"});
  EXPECT_TRUE(Renew());
  EXPECT_EQ(Stored("audit"), "by_made|5000 5000;");
}

TEST_F(StatisticsTest, TheNextWriterCountsOnlyWhatLacksStatistics) {
  Do(b_, {Insert(5000)});
  EXPECT_TRUE(Renew());
  Do(b_, {"CREATE TABLE other(made UNIQUE)", Insert(3000, "other")});
  executor_->table_changes().TakeRows();
  StatisticsKeeper next(executor_.get());
  EXPECT_EQ(next.Renew(), SQLITE_OK);
  EXPECT_EQ(Stored("other"), "sqlite_autoindex_other_1|3000 1;");
}

TEST_F(StatisticsTest, AConcurrentTransactionKeepsItsPlansAndCommits) {
  Do(b_, {Insert(5000)});
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = (SELECT count(*) FROM orders)"});
  EXPECT_TRUE(Renew());
  EXPECT_THAT(Do(a_, {kNewestPage}), HasSubstr("by_deletion"));
  EXPECT_THAT(Do(a_, {"COMMIT", kNewestPage}), Not(HasSubstr("by_deletion")));
}

TEST_F(StatisticsTest, TheCommitWaitsForATransactionThatItCouldFail) {
  Do(b_, {Insert(5000)});
  Do(a_, {"BEGIN DEFERRED", "SELECT count(*) FROM orders"});
  EXPECT_FALSE(Renew());
  // This query is too slow to be replayed.
  Do(a_, {"SELECT count(*) FROM orders a, orders b WHERE b.id < 1000 AND a.made + b.made <> 0",
          "UPDATE t SET v = 1", "COMMIT"});
  EXPECT_TRUE(Renew());
}

TEST_F(StatisticsTest, AnalyzeReachesTheConnectionsOfAnotherNode) {
  SqlExecutor reader(&volume_, &write_lock_, {.threads = 1, .is_read_only = true});
  Do(b_, {"ALTER DATABASE SET auto_statistics = off", Insert(2000),
          "UPDATE orders SET deleted = id", "ANALYZE", "UPDATE orders SET deleted = NULL"});
  EXPECT_EQ(CountSlowPlans(reader), 4);
  Do(b_, {"ANALYZE orders"});
  EXPECT_EQ(CountSlowPlans(reader), 0);
  Do(b_, {"DELETE FROM sqlite_stat1"});
  EXPECT_EQ(CountSlowPlans(reader), 4);
}

}  // namespace
}  // namespace sextant::sql
