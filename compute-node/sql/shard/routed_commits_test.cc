// Routers on writers that really lock, yield and prepare: a rule across shards holds at the commit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>

#include "absl/synchronization/notification.h"
#include "client/shards/cluster_shards.h"
#include "frontend/dialect/translate.h"
#include "sql/shard/slot.h"
#include "tests/support/sql/local_shards.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

using ::testing::HasSubstr;

// A client of MySQL at READ COMMITTED.
class Client {
 public:
  explicit Client(sql::LocalShards& local) : shards_(&local.directory()) {}

  std::string Run(std::string_view text) {
    const mysql::Plan plan = mysql::Translate(&text).value();
    return Send({.sql = plan.sql.sql,
                 .mysql = sql::MysqlMode{.isolation = sql::Isolation::kReadCommitted,
                                         .source = plan.source,
                                         .is_definition = plan.is_definition}});
  }
  std::string Send(sql::Statement statement) {
    return TextOf(session_.Execute({.statements = {std::move(statement)}}));
  }

 private:
  client::ClusterShards shards_;
  ShardRouter router_;
  RouterSession session_{&router_, &shards_};
};

class RoutedCommitsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const ShardNumber shard : local_.map().numbers()) {
      for (const std::string& sql : StoreMapSql(local_.map())) ASSERT_EQ(On(shard, sql), "");
    }
    ASSERT_EQ(admin_.Send({"ALTER DATABASE SET mysql_semantics = on, mysql_isolation = on, "
                           "concurrent_transactions = on"}),
              "");
  }

  std::string On(ShardNumber shard, const std::string& sql) {
    client::ClusterShards shards(&local_.directory());
    shards.UseMap(local_.map());
    return TextOf(shards.Run(Scope::kAlone, {{shard, {{sql}}}})[0]);
  }
  int64_t KeyOn(uint32_t shard) const {
    int64_t key = 1;
    while (local_.map().OwnerOf(SlotOf(key, sql::Collation()).value()) != ShardNumber(shard)) ++key;
    return key;
  }
  void CreateSales() {
    ASSERT_EQ(admin_.Run("CREATE TABLE customer(id INT PRIMARY KEY, total INT)"), "");
    ASSERT_EQ(admin_.Run("CREATE TABLE sale(id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                         "customer INT NOT NULL, amount INT)"),
              "");
    ASSERT_EQ(admin_.Send({"PRAGMA shard_key('customer.id, sale.customer')"}), "");
    ASSERT_EQ(admin_.Run(Text("INSERT INTO customer VALUES (", here_, ", 0)")), "");
  }

  // A transaction runs `first`, and then yields its write locks to wait for a row. Meanwhile
  // another client runs `second`. Returns the errors of both.
  std::string RunAroundAWait(const std::string& first, const std::string& second) {
    const std::string update = Text("UPDATE customer SET total = total + 1 WHERE id = ", here_);
    Client holder(local_), waiter(local_);
    EXPECT_EQ(holder.Send({"BEGIN"}), "");
    EXPECT_EQ(holder.Run(update), "");
    EXPECT_EQ(waiter.Send({"BEGIN"}), "");
    EXPECT_EQ(waiter.Run(first), "");
    absl::Notification has_yielded;
    local_.SetFilter([&](const Step& step) {
      if (step.kind == Step::kAwait) has_yielded.Notify();
      return true;
    });
    auto waiting = std::async(std::launch::async, [&] { return waiter.Run(update); });
    has_yielded.WaitForNotification();
    local_.SetFilter(nullptr);
    std::string errors = admin_.Run(second);
    EXPECT_EQ(holder.Send({"COMMIT"}), "");
    errors += waiting.get();
    return errors + waiter.Send({"COMMIT"});
  }

  sql::LocalShards local_{2};
  Client admin_{local_};
  const int64_t here_ = KeyOn(0), there_ = KeyOn(1);
};

TEST_F(RoutedCommitsTest, NoIdIsStoredTwiceAfterATransactionHasYielded) {
  CreateSales();
  const auto drawn = [](int64_t key, int count) {
    std::string sql = Text("INSERT INTO sale(customer) VALUES (", key, ")");
    for (int i = 1; i < count; ++i) sql += Text(", (", key, ")");
    return sql;
  };
  const auto given = [](int64_t key, int64_t after, int count) {
    std::string sql = "INSERT INTO sale(id, customer) VALUES ";
    for (int i = 1; i <= count; ++i) sql += Text(i > 1 ? ", (" : "(", after + i, ", ", key, ")");
    return sql;
  };
  int64_t highest = 0;
  for (const int first : {0, 1, 2}) {
    for (const bool is_second_given : {false, true}) {
      SCOPED_TRACE(Text(first, " ", is_second_given));
      highest += 1000;
      ASSERT_EQ(admin_.Run(given(here_, highest - 1, 1)), "");
      EXPECT_THAT(RunAroundAWait(first == 0 ? given(here_, highest, 1) : drawn(here_, first),
                                 is_second_given ? given(there_, highest, 50) : drawn(there_, 50)),
                  HasSubstr("retry"));
      EXPECT_EQ(admin_.Send({"PRAGMA shard_check"}), "ok;");
    }
  }
}

TEST_F(RoutedCommitsTest, ADrawnIdThatNobodyElseTakesOutlastsAWait) {
  CreateSales();
  EXPECT_EQ(RunAroundAWait(Text("INSERT INTO sale(customer) VALUES (", here_, ")"),
                           Text("INSERT INTO sale(customer) VALUES (", there_, ")")),
            "");
  EXPECT_EQ(admin_.Run("SELECT COUNT(*) FROM sale"), "2;");
}

TEST_F(RoutedCommitsTest, TheCheckNamesIdsThatAreStoredTwiceAndTheGuideRepairsThem) {
  CreateSales();
  // The shards have several pages of ids each, and only two of them in common.
  const auto fill = [&](uint32_t shard, int first, int step) {
    return On(ShardNumber(shard), Text("WITH n(i) AS (VALUES(", first, ") UNION ALL SELECT i + ",
                                       step, " FROM n WHERE i < 75000) INSERT INTO sale SELECT i, ",
                                       KeyOn(shard), ", 5 FROM n"));
  };
  ASSERT_EQ(fill(0, 2, 2) + fill(1, 1, 6), "");
  ASSERT_EQ(admin_.Send({"PRAGMA shard_check"}), "ok;");
  for (const int id : {20'000, 70'002})
    ASSERT_EQ(On(ShardNumber(1), Text("INSERT INTO sale VALUES(", id, ", ", there_, ", 7)")), "");
  EXPECT_THAT(admin_.Send({"PRAGMA shard_check"}),
              ::testing::AllOf(HasSubstr("sale stores 2 ids twice; id 20000 has customer = "),
                               HasSubstr("; id 70002 has customer = ")));
  for (const int id : {20'000, 70'002}) {
    const std::string row = Text(" FROM sale WHERE id = ", id, " AND customer = ", there_);
    EXPECT_EQ(admin_.Send({"BEGIN"}), "");
    EXPECT_EQ(admin_.Run("INSERT INTO sale(customer, amount) SELECT customer, amount" + row), "");
    EXPECT_EQ(admin_.Run("DELETE" + row), "");
    EXPECT_EQ(admin_.Send({"COMMIT"}), "");
  }
  EXPECT_EQ(admin_.Send({"PRAGMA shard_check"}), "ok;");
  EXPECT_EQ(admin_.Run("SELECT COUNT(*) FROM sale WHERE amount = 7"), "2;");
}

TEST_F(RoutedCommitsTest, ASettingHoldsOnAShardThatHasNotAppliedItsCommitYet) {
  local_.SetFilter([](const Step& step) { return step.kind != Step::kApply; });
  ASSERT_EQ(admin_.Send({"ALTER DATABASE SET mysql_binary_collation = on"}), "");
  local_.SetFilter(nullptr);
  ASSERT_EQ(admin_.Run("CREATE TABLE exact(s VARCHAR(5))"), "");
  ASSERT_EQ(admin_.Run("INSERT INTO exact VALUES ('a')"), "");
  for (const ShardNumber shard : local_.map().numbers())
    EXPECT_EQ(On(shard, "SELECT s = 'A' FROM exact"), "0;") << "shard " << shard;
}

// The row locks of a prepared commit are released by such a wait.
TEST_F(RoutedCommitsTest, TheWaitsForAnOutcomeEndBeforeTheWriteLockPassesOn) {
  std::atomic<bool> has_ended = false;
  absl::Notification granted;
  local_.SetFilter([&](const Step& step) {
    if (step.kind != Step::kApply) return true;
    const auto writer = local_.writer(step.shard.value());
    writer->engine.WhenFinished(step.promise.id, absl::InfiniteDuration(),
                                [&](const auto&) { has_ended = true; });
    writer->lock.Acquire(absl::Minutes(1), [&](const auto&) {
      EXPECT_TRUE(has_ended);
      granted.Notify();
    });
    return true;
  });
  EXPECT_EQ(admin_.Run("CREATE TABLE t(v INT)"), "");
  granted.WaitForNotification();
  local_.SetFilter(nullptr);
}

}  // namespace
}  // namespace sextant::shard
