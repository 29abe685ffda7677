// Rows in parts, and the life signs of a transaction, with real shards and the client library.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "client/shards/cluster_shards.h"
#include "common/base/text.h"
#include "sql/shard/guard.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/await.h"
#include "tests/support/sql/local_shards.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::client {
namespace {

constexpr int64_t kManyRows = 7000;
constexpr char kEndless[] =
    "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n) SELECT i + (SELECT 0 * v FROM t) FROM "
    "n";

class ShardLinkTest : public ::testing::Test {
 protected:
  using Scope = shard::Scope;

  explicit ShardLinkTest(absl::Duration idle_write_limit = absl::Minutes(5))
      : shards_(2, idle_write_limit) {
    router_.UseMap(shards_.map());
    for (const shard::ShardNumber shard : shards_.map().numbers()) {
      shard::Call call{shard};
      for (std::string& sql : shard::StoreMapSql(shards_.map())) call.statements.push_back({sql});
      call.statements.push_back({"CREATE TABLE t AS SELECT 0 AS v"});
      EXPECT_FALSE(router_.Run(Scope::kAlone, {call})[0].error.has_value());
    }
  }

  // The first value, or the error.
  static std::string Ask(ClusterShards& router, Scope scope, uint32_t shard, std::string sql) {
    const shard::Reply reply =
        router.Run(scope, {{shard::ShardNumber(shard), {{std::move(sql)}}}})[0];
    if (reply.error.has_value()) return reply.error->message;
    return reply.results.at(0).rows.empty() ? "" : sql::CellText(reply.results[0].rows[0][0]);
  }

  // Of the numbers from 1, on shard 0.
  shard::Reply Open(Scope scope, std::string sql = Text(kEndless, " LIMIT ", kManyRows),
                    int64_t version = 0) {
    return router_.Run(scope,
                       {{.statements = {{std::move(sql)}}, .version = version, .more = &more_}})[0];
  }
  // How many there are, or the error.
  std::string CountOn(shard::Reply reply) {
    for (int64_t count = 0;; reply = more_->Next()) {
      if (reply.error.has_value()) return reply.error->message;
      for (const sql::Row& row : reply.results.at(0).rows) EXPECT_EQ(row, sql::Row{++count});
      if (!reply.has_more) return Text(count);
    }
  }

  sql::LocalShards shards_;
  ClusterShards router_{&shards_.directory()};
  std::unique_ptr<shard::MoreRows> more_;
};

TEST_F(ShardLinkTest, RowsComeInPartsInEveryScope) {
  for (const Scope scope : {Scope::kAlone, Scope::kCut, Scope::kTransaction}) {
    const shard::Reply first = Open(scope);
    EXPECT_TRUE(first.has_more);
    EXPECT_EQ(CountOn(first), Text(kManyRows));
    more_.reset();
    EXPECT_EQ(router_.Commit(), std::nullopt);
  }
}

TEST_F(ShardLinkTest, UnreadRowsWaitInATemporaryFileWithinItsLimit) {
  shard::Reply first = Open(Scope::kTransaction);
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, "UPDATE t SET v = 1 RETURNING v"), "1");
  EXPECT_GT(sql::TempBudget().used(), 0);
  EXPECT_EQ(CountOn(first), Text(kManyRows));
  EXPECT_EQ(sql::TempBudget().used(), 0);

  const absl::Cleanup restore = [] { sql::TempBudget().SetLimit(sql::kDefaultTempBytes); };
  sql::TempBudget().SetLimit(1000);
  first = Open(Scope::kTransaction);
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, "SELECT v FROM t"), "1");
  EXPECT_THAT(CountOn(first), ::testing::HasSubstr("--sql-temp-space"));
}

TEST_F(ShardLinkTest, RowsThatAreGivenUpSpareTheTransaction) {
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, "UPDATE t SET v = 1"), "");
  EXPECT_TRUE(Open(Scope::kTransaction).has_more);
  more_.reset();
  EXPECT_EQ(router_.Commit(), std::nullopt);
  EXPECT_EQ(Ask(router_, Scope::kAlone, 0, "SELECT v FROM t"), "1");
}

TEST_F(ShardLinkTest, AnEndlessQueryCanBeGivenUpOrInterrupted) {
  for (const Scope scope : {Scope::kAlone, Scope::kCut, Scope::kTransaction}) {
    EXPECT_TRUE(Open(scope, kEndless).has_more);
    more_.reset();
    router_.Rollback();
    const shard::Reply first = Open(scope, kEndless);
    router_.Interrupt(absl::CancelledError("killed"));
    EXPECT_EQ(CountOn(first), "killed");
    more_.reset();
    router_.Rollback();
    router_.Interrupt(absl::OkStatus());
    EXPECT_EQ(Ask(router_, Scope::kAlone, 0, "UPDATE t SET v = 2 RETURNING v"), "2");
  }
}

TEST_F(ShardLinkTest, TheVersionIsCheckedBeforeTheFirstRows) {
  const std::string query = Text(kEndless, " LIMIT ", kManyRows);
  const shard::Reply stale = Open(Scope::kAlone, query, shards_.map().version + 1);
  EXPECT_EQ(stale.error.value().sqlite_code, shard::kStaleCode);
  EXPECT_TRUE(stale.results.empty());

  const shard::Reply first = Open(Scope::kAlone, query, shards_.map().version);
  EXPECT_TRUE(first.has_more);
  ClusterShards other(&shards_.directory());
  EXPECT_EQ(Ask(other, Scope::kAlone, 0, "UPDATE sextant_shard_version SET version = 9"), "");
  EXPECT_EQ(CountOn(first), Text(kManyRows));
}

class IdleLinkTest : public ShardLinkTest {
 protected:
  IdleLinkTest() : ShardLinkTest(absl::Seconds(3)) {}
};

// The other transaction begins later, and so its end shows that the limit has passed.
TEST_F(IdleLinkTest, OnlyTheTransactionOfAnIdleClientIsRolledBack) {
  router_.BeginRequest({.timeout = absl::Minutes(2)});
  router_.NoteClient(/*is_idle=*/false);
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, "UPDATE t SET v = v + 1"), "");

  ClusterShards other(&shards_.directory());
  other.UseMap(shards_.map());
  other.NoteClient(/*is_idle=*/false);
  EXPECT_EQ(Ask(other, Scope::kTransaction, 1, "UPDATE t SET v = v + 10"), "");
  other.NoteClient(/*is_idle=*/true);

  EXPECT_EQ(Ask(router_, Scope::kTransaction, 1, "UPDATE t SET v = v + 1 RETURNING v"), "1");
  EXPECT_EQ(router_.Commit(), std::nullopt);
  EXPECT_NE(other.Commit(), std::nullopt);
}

TEST_F(IdleLinkTest, AShardThatIsNotReadIsToldOfProgress) {
  router_.NoteClient(/*is_idle=*/false);
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 1, "SELECT v FROM t"), "0");
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 1, "SELECT v FROM t"), "0");
  EXPECT_EQ(shards_.volume(1).renewals(), 0);
  router_.NoteProgress();
  EXPECT_TRUE(sextant::testing::Await([this] { return shards_.volume(1).renewals() > 0; }));
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 1, "SELECT v FROM t"), "0");
  EXPECT_EQ(shards_.volume(1).renewals(), 1) << "each progress is told once";
}

// Shard 0 works until its time limit. Meanwhile, the answer of shard 1 lies unread.
TEST_F(IdleLinkTest, AShardThatHasAnsweredWaitsForASlowerOne) {
  router_.BeginRequest({.max_execution_time = absl::Seconds(4)});
  router_.NoteClient(/*is_idle=*/false);
  const std::vector<shard::Reply> replies = router_.Run(
      Scope::kTransaction, {{shard::ShardNumber(0), {{Text(kEndless, " WHERE i < 0")}}},
                            {shard::ShardNumber(1), {{"UPDATE t SET v = 5 RETURNING v"}}}});
  EXPECT_EQ(replies[0].error.value().code, absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(replies[1].results.at(0).rows.size(), 1);
  EXPECT_EQ(router_.Commit(), std::nullopt);
}

}  // namespace
}  // namespace sextant::client
