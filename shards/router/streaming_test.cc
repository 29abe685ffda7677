// Results leave the router in parts, at the pace of their client.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "shards/router/delivery.h"
#include "sql/shard/result_parts.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

class StreamingTest : public ::testing::Test {
 protected:
  static constexpr size_t kRows = 12'000;

  void SetUp() override {
    ASSERT_EQ(
        client_.Script(Text(
            "CREATE TABLE t(k INT, n INT NOT NULL, v TEXT, PRIMARY KEY(k, n));"
            "PRAGMA shard_key('t.k');"
            "WITH s(i) AS (VALUES(0) UNION ALL SELECT i + 1 FROM s LIMIT ",
            kRows, ") INSERT INTO t SELECT i % 4, i, printf('%.500c', char(97 + i % 26)) FROM s")),
        "");
  }

  // The parts, joined again.
  std::string Streamed(const sql::Request& request) {
    std::vector<sql::StatementResult> results;
    const auto take = [&](sql::Response response) {
      size_t rows = 0;
      for (sql::StatementResult& part : response.results) {
        rows += part.rows.size();
        EXPECT_EQ(part.columns.empty(), part.is_continuation);
        JoinResult(std::move(part), &results);
      }
      EXPECT_LE(rows, 2 * kRowsOfPart);
      return absl::OkStatus();
    };
    client_.session().SendAhead(request);
    const sql::Response last = client_.session().Execute(request, take);
    take(last).IgnoreError();
    return TextOf(results, last.error);
  }

  TestDatabase<> database_{3};
  RoutedClient client_{database_.all()};
};

TEST_F(StreamingTest, EveryRouteGivesTheSameRowsInParts) {
  for (const char* begin : {"", "BEGIN"}) {
    ASSERT_EQ(client_.Script(begin), "");
    for (const char* sql :
         {"SELECT n FROM t WHERE k = 1", "SELECT n FROM t", "SELECT n FROM t ORDER BY v, n DESC",
          "SELECT n FROM t ORDER BY n LIMIT 9000 OFFSET 5",
          "SELECT n, count(*) FROM t GROUP BY n"}) {
      const std::string whole = client_.Ask(sql);
      EXPECT_GE(std::ranges::count(whole, ';'), 3000) << sql;
      EXPECT_EQ(Streamed({.statements = {{sql}}}), whole) << sql;
    }
    client_.Ask("COMMIT");
  }
  const sql::Request many{
      .statements = std::vector<sql::Statement>(5, {"SELECT v || v FROM t ORDER BY n LIMIT 600"})};
  EXPECT_EQ(Streamed(many), TextOf(client_.Execute(many)));
}

TEST_F(StreamingTest, AShardSortsAndSkipsItsRowsOnlyAFewTimes) {
  client_.shards().TakeCounts();
  client_.Ask("SELECT n FROM t ORDER BY v");
  EXPECT_EQ(client_.shards().TakeCounts().calls, 3);
  client_.Ask("SELECT n FROM t ORDER BY v LIMIT 1e6");
  EXPECT_LE(client_.shards().TakeCounts().calls, 3 * 4);
}

TEST_F(StreamingTest, OnlyWhatCannotBeMergedNeedsTemporarySpace) {
  const sql::Request sorted{.statements = {{"SELECT n, v FROM t ORDER BY -n"}}};
  EXPECT_THAT(Streamed(sorted), ::testing::StartsWith(Text(kRows - 1, "|")));
  EXPECT_EQ(sql::TempBudget().used(), 0);
  const absl::Cleanup restore = [] { sql::TempBudget().SetLimit(sql::kDefaultTempBytes); };
  sql::TempBudget().SetLimit(1000);
  EXPECT_THAT(Streamed(sorted), ::testing::HasSubstr("--sql-temp-space"));
  EXPECT_THAT(Streamed({.statements = {{"SELECT n, v FROM t ORDER BY n DESC"}}}),
              ::testing::StartsWith(Text(kRows - 1, "|")));
}

TEST_F(StreamingTest, ATableGetsTheKeyThatItsDumpNames) {
  EXPECT_EQ(client_.Script(
                "CREATE TABLE /*!99999 SHARD KEY(`B`) */ u(a, b PRIMARY KEY); PRAGMA shard_key"),
            "t|k;u|b;");
  EXPECT_THAT(client_.Ask("CREATE TABLE /*!99999 SHARD KEY(`c`) */ v(a PRIMARY KEY)"),
              ::testing::HasSubstr("there is no column c"));
}

TEST_F(StreamingTest, RowsOfAnAtomicWriteWaitForItsCommit) {
  const sql::Response response = client_.session().Execute(
      {.statements = {{"DELETE FROM t WHERE k = 1"}, {"SELECT n FROM t"}}, .is_atomic = true},
      [](const sql::Response&) { return absl::InternalError("too early"); });
  EXPECT_EQ(response.results.at(1).rows.size(), kRows / 4 * 3);
}

TEST_F(StreamingTest, AClientThatWantsNoMoreRowsKeepsItsTransaction) {
  ASSERT_EQ(client_.Script("BEGIN; DELETE FROM t WHERE k = 1"), "");
  const auto refuse = [](const sql::Response&) { return absl::CancelledError("enough"); };
  EXPECT_EQ(TextOf(client_.session().Execute({.statements = {{"SELECT n FROM t"}}}, refuse)),
            "error: enough");
  EXPECT_EQ(client_.Script("COMMIT; SELECT count(*) FROM t"), "9000;");
}

// Takes a response only when the test says so.
struct StalledClient final : sql::ResponseSink {
  void Send(sql::Response /*response*/, std::function<void(bool)> done) override {
    sent = std::move(done);
  }
  bool is_one_shot() const override { return false; }
  void Abort() override { std::exchange(sent, nullptr)(false); }

  std::function<void(bool)> sent;
};

class DeliveryTest : public ::testing::Test {
 protected:
  void SetUp() override {
    delivery_->Send({});
    EXPECT_EQ(delivery_->AwaitClient(absl::InfiniteDuration()), absl::OkStatus());
    delivery_->Send({});
  }

  run::WorkerPool pool_{"test", 1};
  const std::shared_ptr<StalledClient> client_ = std::make_shared<StalledClient>();
  int finished_ = 0;
  const std::shared_ptr<Delivery> delivery_ =
      std::make_shared<Delivery>(&pool_, sql::Request(), client_, [this] { ++finished_; });
};

TEST_F(DeliveryTest, AClientThatTakesNothingIsDisconnected) {
  EXPECT_TRUE(absl::IsCancelled(delivery_->AwaitClient(absl::ZeroDuration())));
  EXPECT_EQ(client_->sent, nullptr);
  EXPECT_EQ(finished_, 0);
  delivery_->Send({.is_last = true});
  EXPECT_EQ(finished_, 1);
}

TEST_F(DeliveryTest, AStopEndsTheWaitAndKeepsTheClient) {
  pool_.Post([this] { delivery_->Stop(absl::AbortedError("killed"), /*ends_session=*/false); });
  EXPECT_EQ(delivery_->AwaitClient(absl::InfiniteDuration()), absl::AbortedError("killed"));
  pool_.Stop();
  delivery_->Send({.is_last = true});
  EXPECT_EQ(finished_, 0);
  client_->Abort();
  EXPECT_EQ(finished_, 1);
}

}  // namespace
}  // namespace sextant::shard
