// Commits and cuts across shards with real SQLite, real prepares and the client library.
#include "client/shards/cluster_shards.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/request/lock_call.h"
#include "sql/shard/guard.h"
#include "sql/shard/slot.h"
#include "tests/support/sql/local_shards.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::client {
namespace {

using shard::Scope;
using shard::ShardNumber;
using shard::Step;

constexpr size_t kShards = 3;
constexpr int kConflict = 517;
constexpr char kBalance[] = "SELECT sum(balance) FROM account";

class ClusterShardsTest : public ::testing::Test {
 protected:
  using Router = std::unique_ptr<ClusterShards>;

  explicit ClusterShardsTest(const sql::ConnectionOptions& connection = {})
      : shards_(kShards, sql::SqlOptions().idle_write_limit, connection) {
    for (const ShardNumber shard : shards_.map().numbers()) {
      shard::Call call{shard};
      for (std::string& sql : shard::StoreMapSql(shards_.map())) call.statements.push_back({sql});
      call.statements.push_back({"CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT)"});
      call.statements.push_back({"INSERT INTO account VALUES(1, 100), (2, 0)"});
      EXPECT_FALSE(router_->Run(Scope::kAlone, {call})[0].error.has_value());
    }
  }

  Router NewRouter() {
    auto router = std::make_unique<ClusterShards>(&shards_.directory());
    router->UseMap(shards_.map());
    return router;
  }

  // The first value, or the error.
  static std::string Ask(const Router& router, Scope scope, uint32_t shard, std::string sql) {
    const shard::Reply reply = router->Run(scope, {{ShardNumber(shard), {{std::move(sql)}}}})[0];
    if (reply.error.has_value())
      return Text("error ", reply.error->sqlite_code, ": ", reply.error->message);
    return reply.results.at(0).rows.empty() ? "" : sql::CellText(reply.results[0].rows[0][0]);
  }
  static std::string Add(const Router& router, uint32_t shard, int amount, int id = 1) {
    return Ask(router, Scope::kTransaction, shard,
               Text("UPDATE account SET balance = balance + ", amount, " WHERE id = ", id));
  }
  static std::string Commit(const Router& router) {
    const std::optional<sql::Error> error = router->Commit();
    return error.has_value() ? "error: " + error->message : "";
  }
  std::string OnEach(const std::string& sql, Scope scope = Scope::kAlone) {
    const Router router = NewRouter();
    std::string all;
    for (size_t shard = 0; shard < kShards; ++shard) all += Ask(router, scope, shard, sql) + " ";
    return all;
  }

  // Moves 10 from shard 0 to shard 2, and loses the steps of these kinds.
  std::optional<sql::Error> TransferWithout(const std::set<Step::Kind>& lost) {
    shards_.SetFilter([lost](const Step& step) { return !lost.contains(step.kind); });
    EXPECT_EQ(Add(router_, 0, -10), "");
    EXPECT_EQ(Add(router_, 2, 10), "");
    return router_->Commit();
  }

  // Makes `router` need shard 0, which another transaction has, after it has used shard 2.
  std::string CrossWith(const Router& router, int id_on_shard_2) {
    const Router other = NewRouter();
    EXPECT_EQ(Add(other, 0, -1), "");
    auto crossing = std::async(std::launch::async, [&] { return Add(router, 0, 5); });
    EXPECT_EQ(Add(other, 2, 1, id_on_shard_2), "");
    EXPECT_EQ(Commit(other), "");
    return crossing.get();
  }

  sql::LocalShards shards_;
  Router router_ = NewRouter();
};

TEST_F(ClusterShardsTest, CommitsDefinitionsAndManyPagesOnAllShards) {
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    EXPECT_EQ(Ask(router_, Scope::kTransaction, shard, "CREATE TABLE big(v)"), "");
    EXPECT_EQ(Ask(router_, Scope::kTransaction, shard,
                  "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
                  "INSERT INTO big SELECT randomblob(3000) FROM n"),
              "");
  }
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(OnEach("SELECT count(*) FROM big"), "500 500 500 ");
  EXPECT_EQ(OnEach("PRAGMA integrity_check"), "ok ok ok ");
}

class SpillingShardsTest : public ClusterShardsTest {
 protected:
  SpillingShardsTest()
      : ClusterShardsTest(
            {.transaction = {.spill_bytes = 64 << 10, .max_unstaged_bytes = 1 << 20}}) {}
};

TEST_F(SpillingShardsTest, OnlyATransactionOfOneShardIsStaged) {
  const auto appends = [this] { return shards_.volume(kShards - 1).counters().appends; };
  for (const char* sql :
       {"CREATE TABLE big AS WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n "
        "WHERE i < 200) SELECT i, 2 AS v, randomblob(3000) AS pad FROM n",
        "ALTER TABLE big DROP i"}) {
    const uint64_t before = appends();
    for (uint32_t shard = 0; shard < kShards; ++shard) {
      EXPECT_EQ(Ask(router_, Scope::kTransaction, shard, sql), "");
    }
    EXPECT_EQ(Commit(router_), "");
    EXPECT_EQ(appends(), before + 1) << sql;
  }
  EXPECT_EQ(Ask(router_, Scope::kAlone, kShards - 1, "INSERT INTO big SELECT * FROM big"), "");
  for (const Scope scope : {Scope::kAlone, Scope::kTransaction}) {
    const uint64_t before = appends();
    EXPECT_EQ(Ask(router_, scope, kShards - 1, "UPDATE big SET v = v + 1"), "");
    EXPECT_EQ(scope == Scope::kAlone ? "" : Commit(router_), "");
    EXPECT_GT(appends(), before + 2);
  }
  EXPECT_EQ(OnEach("SELECT sum(v) FROM big"), "400 400 1600 ");
  EXPECT_EQ(OnEach("PRAGMA integrity_check"), "ok ok ok ");
}

TEST_F(ClusterShardsTest, AShardChecksTheVersionOfASingleStatement) {
  const int64_t version = shards_.map().version;
  for (const char* sql : {kBalance, "UPDATE account SET balance = 0", "SELECT newer FROM account",
                          "DELETE FROM newer"}) {
    ASSERT_TRUE(router_->SendAhead({ShardNumber(1), {{sql}}, version + 1}));
    const shard::Reply reply = router_->ReceiveAhead();
    EXPECT_EQ(reply.error.value().sqlite_code, shard::kStaleCode) << sql;
    EXPECT_TRUE(reply.results.empty());
  }
  ASSERT_TRUE(router_->SendAhead({ShardNumber(1), {{kBalance}}, version}));
  EXPECT_EQ(router_->ReceiveAhead().results.at(0).rows, std::vector<sql::Row>{{int64_t{100}}});
}

TEST_F(ClusterShardsTest, ASingleWriteSeesTheVersionOfTheCommitThatItHasWaitedFor) {
  const Router other = NewRouter();
  EXPECT_EQ(Ask(other, Scope::kTransaction, 1, "UPDATE sextant_shard_version SET version = 9"), "");
  ASSERT_TRUE(router_->SendAhead(
      {ShardNumber(1), {{"UPDATE account SET balance = 0"}}, shards_.map().version}));
  while (shards_.writer(1)->lock.waiting() == 0) std::this_thread::yield();
  EXPECT_EQ(Commit(other), "");
  EXPECT_EQ(router_->ReceiveAhead().error.value().sqlite_code, shard::kStaleCode);
  EXPECT_EQ(OnEach(kBalance), "100 100 100 ");
}

TEST_F(ClusterShardsTest, TheGuardUndoesASingleWriteOfAForeignRow) {
  const shard::Slot own = shard::SlotOf(int64_t{1}).value();
  const auto clear = [&](const char* rows) {
    sql::Statement update{Text("UPDATE account SET balance = 1 WHERE ", rows, " RETURNING id")};
    shard::Orders{
        .mode = shard::Orders::kOwnRows, .slots = {{own, own}}, .tables = {{"account", 0, true}}}
        .AttachTo(&update);
    return router_->Run(Scope::kAlone, {{ShardNumber(1), {update}, shards_.map().version}})[0];
  };
  const shard::Reply refused = clear("id > 0");
  EXPECT_EQ(refused.error.value().sqlite_code, shard::kGuardCode);
  EXPECT_TRUE(refused.results.empty());
  EXPECT_EQ(OnEach(kBalance), "100 100 100 ");
  EXPECT_FALSE(clear("id = 1").error.has_value());
  EXPECT_EQ(OnEach(kBalance), "100 1 100 ");
}

TEST_F(ClusterShardsTest, APrepareAndADecisionDoNotWaitForOtherCommits) {
  EXPECT_EQ(Add(router_, 0, -10), "");
  EXPECT_EQ(Add(router_, 2, 10), "");
  const int prepared = shards_.volume(0).ended_groups();
  const int home = shards_.volume(2).ended_groups();
  EXPECT_EQ(Commit(router_), "");
  EXPECT_GT(shards_.volume(0).ended_groups(), prepared);
  EXPECT_GT(shards_.volume(2).ended_groups(), home);
}

TEST_F(ClusterShardsTest, NamedLocksLastAsLongAsTheirRouterAndTheWriterOfShardZero) {
  const auto take = [](const Router& router) {
    const shard::Reply reply = router->RunLockCall(sql::LockCall{.name = "x"}.ToStatement());
    return Text(reply.error.has_value() ? "error" : sql::CellText(reply.results[0].rows[0][0]),
                reply.has_state ? " held" : "");
  };
  const Router other = NewRouter();
  EXPECT_EQ(take(router_), "1 held");
  router_->UseSettings({{"PRAGMA foreign_keys = ON"}});
  EXPECT_EQ(Add(router_, 0, 1), "");
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(take(other), "0");
  shards_.FailOver(0);
  EXPECT_EQ(take(router_), "error");
  EXPECT_EQ(take(other), "1 held");
}

TEST_F(ClusterShardsTest, ADeferredViolationOnAnyShardUndoesAll) {
  router_->UseSettings({{"PRAGMA foreign_keys = ON"}});
  OnEach("CREATE TABLE card(account REFERENCES account DEFERRABLE INITIALLY DEFERRED)");
  for (uint32_t bad = 0; bad < kShards; ++bad) {
    EXPECT_EQ(Add(router_, 0, 1), "");
    EXPECT_EQ(Add(router_, 1, 1), "");
    EXPECT_EQ(Add(router_, 2, 1), "");
    EXPECT_EQ(Ask(router_, Scope::kTransaction, bad, "INSERT INTO card VALUES(9)"), "");
    const std::optional<sql::Error> error = router_->Commit();
    ASSERT_TRUE(error.has_value());
    EXPECT_EQ(error->sqlite_code, SQLITE_CONSTRAINT_FOREIGNKEY);
    EXPECT_EQ(error->outcome, sql::Outcome::kNotCommitted);
    EXPECT_EQ(OnEach(kBalance), "100 100 100 ");
  }
}

TEST_F(ClusterShardsTest, ARouterThatDiesBeforeTheDecisionLeavesNothing) {
  EXPECT_EQ(TransferWithout({Step::kDecide}).value().outcome, sql::Outcome::kUnknown);
  EXPECT_EQ(OnEach(kBalance), "100 100 100 ");
  EXPECT_EQ(shards_.writer(0)->engine.stats().resolved, 1u);
}

TEST_F(ClusterShardsTest, ARouterThatDiesAfterTheDecisionLeavesAll) {
  EXPECT_FALSE(TransferWithout({Step::kApply}).has_value());
  EXPECT_EQ(OnEach(kBalance), "90 100 110 ");
}

TEST_F(ClusterShardsTest, ANewWriterFinishesWhatTheLastOnePrepared) {
  EXPECT_FALSE(TransferWithout({Step::kApply, Step::kAsk}).has_value());
  shards_.FailOver(0);
  shards_.FailOver(2);
  const Router reader = NewRouter();
  reader->BeginRequest({.timeout = absl::Milliseconds(50)});
  EXPECT_TRUE(Ask(reader, Scope::kAlone, 0, kBalance).starts_with("error"));
  shards_.SetFilter(nullptr);
  EXPECT_EQ(OnEach(kBalance), "90 100 110 ");
  EXPECT_EQ(OnEach("PRAGMA integrity_check"), "ok ok ok ");
}

TEST_F(ClusterShardsTest, ACutIncludesTheOutcomeOfADecidedPrepare) {
  EXPECT_FALSE(TransferWithout({Step::kApply, Step::kAsk}).has_value());
  shards_.SetFilter([this](const Step& step) {
    if (step.kind == Step::kAdvance) shards_.SetFilter(nullptr);
    return step.kind != Step::kAsk;
  });
  EXPECT_EQ(OnEach(kBalance, Scope::kCut), "90 100 110 ");
}

TEST_F(ClusterShardsTest, ACutDoesNotWaitForAnUndecidedPrepare) {
  EXPECT_TRUE(TransferWithout({Step::kDecide, Step::kAsk}).has_value());
  EXPECT_EQ(OnEach(kBalance, Scope::kCut), "100 100 100 ");
  EXPECT_GT(shards_.writer(0)->engine.stats().prepared_for, absl::ZeroDuration());
}

TEST_F(ClusterShardsTest, ACopyOfAPreparedShardDropsThePrepare) {
  EXPECT_FALSE(TransferWithout({Step::kApply, Step::kAsk}).has_value());
  shards_.FailOver(0, VolumeId(7));
  EXPECT_NE(Ask(router_, Scope::kAlone, 0, kBalance).find("has volume 7"), std::string::npos);
  router_->UseMap({});
  EXPECT_EQ(Ask(router_, Scope::kAlone, 0, kBalance), "100");
}

TEST_F(ClusterShardsTest, AShardThatWasOnlyReadAndFailsOverStopsTheCommit) {
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, kBalance), "100");
  EXPECT_EQ(Add(router_, 1, 1), "");
  shards_.FailOver(0);
  const std::optional<sql::Error> error = router_->Commit();
  ASSERT_TRUE(error.has_value());
  EXPECT_TRUE(error->is_retriable);
  EXPECT_EQ(OnEach(kBalance), "100 100 100 ");
}

TEST_F(ClusterShardsTest, AFenceThatAShardMeetsInAReadIsNoFenceOfTheRouter) {
  OnEach("CREATE TABLE cold(v)");
  shards_.FailOver(0);
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 0, kBalance), "100");
  shards_.volume(0).FailReads(absl::FailedPreconditionError("fenced"));
  const shard::Reply reply =
      router_->Run(Scope::kTransaction, {{ShardNumber(0), {{"SELECT v FROM cold"}}}})[0];
  shards_.volume(0).FailReads(absl::OkStatus());
  ASSERT_TRUE(reply.error.has_value());
  EXPECT_EQ(reply.error->code, absl::StatusCode::kDeadlineExceeded);
  EXPECT_TRUE(reply.error->is_retriable);
}

TEST_F(ClusterShardsTest, CrossingTransactionsBothCommitByAReplay) {
  EXPECT_EQ(Add(router_, 2, -5), "");
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 2, "SAVEPOINT s"), "");
  EXPECT_EQ(Add(router_, 2, 1000), "");
  EXPECT_EQ(CrossWith(router_, /*id_on_shard_2=*/2), "");
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 2, "ROLLBACK TO s"), "");
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(OnEach(kBalance), "104 100 96 ");
}

TEST_F(ClusterShardsTest, OfTwoTransactionsThatCrossOnTheSameRowsOneFails) {
  const Router other = NewRouter();
  EXPECT_EQ(Add(router_, 2, -5), "");
  EXPECT_EQ(Add(other, 0, -5), "");
  const auto finish = [](const Router& router, uint32_t shard) {
    const std::string error = Add(router, shard, 5);
    if (!error.empty()) router->Rollback();
    return error.empty() ? Commit(router) : error;
  };
  auto crossing = std::async(std::launch::async, [&] { return finish(router_, 0); });
  const std::string of_other = finish(other, 2), of_router = crossing.get();
  EXPECT_NE(of_other.empty(), of_router.empty());
  EXPECT_NE((of_other + of_router).find("a deadlock"), std::string::npos) << of_other << of_router;
  EXPECT_EQ(OnEach(kBalance), of_router.empty() ? "105 100 95 " : "95 100 105 ");
}

TEST_F(ClusterShardsTest, AReplayFailsOnlyIfAResultHasChanged) {
  const std::string read = "SELECT balance FROM account WHERE id = 1";
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 2, read), "100");
  EXPECT_EQ(CrossWith(router_, /*id_on_shard_2=*/2), "");
  router_->Rollback();
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 2, read), "100");
  EXPECT_TRUE(CrossWith(router_, /*id_on_shard_2=*/1).starts_with(Text("error ", kConflict)));
  router_->Rollback();
  EXPECT_EQ(OnEach(kBalance), "98 100 102 ");
}

TEST_F(ClusterShardsTest, ATransactionThatCannotBeReplayedGivesWay) {
  EXPECT_EQ(Ask(router_, Scope::kTransaction, 2, "CREATE TABLE t(v)"), "");
  const Router other = NewRouter();
  EXPECT_EQ(Add(other, 0, -1), "");
  EXPECT_TRUE(Add(router_, 0, 1).starts_with(Text("error ", kConflict)));
  router_->Rollback();
  EXPECT_EQ(Add(other, 2, 1), "");
  EXPECT_EQ(Commit(other), "");
}

TEST_F(ClusterShardsTest, ACutKeepsItsMomentAndCanBecomeATransaction) {
  const Router other = NewRouter();
  EXPECT_EQ(Ask(router_, Scope::kCut, 1, kBalance), "100");
  EXPECT_EQ(Add(other, 0, -1), "");
  EXPECT_EQ(Add(other, 2, 1), "");
  EXPECT_EQ(Commit(other), "");
  EXPECT_EQ(Add(router_, 0, 7), "");
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(Ask(router_, Scope::kCut, 1, kBalance), "100");
  EXPECT_EQ(Add(other, 0, -1), "");
  EXPECT_EQ(Add(other, 2, 1), "");
  EXPECT_EQ(Commit(other), "");
  EXPECT_EQ(Ask(router_, Scope::kCut, 0, kBalance), "106");
  EXPECT_EQ(Ask(router_, Scope::kAlone, 0, kBalance), "105");
  EXPECT_TRUE(Add(router_, 1, 7).starts_with(Text("error ", kConflict)));
}

TEST_F(ClusterShardsTest, AConcurrentTransactionTakesNoWriteLockOnOneShard) {
  const Router other = NewRouter();
  router_->BeginConcurrent();
  EXPECT_EQ(Add(router_, 2, 5), "");
  EXPECT_EQ(Add(other, 2, 1, /*id=*/2), "");
  EXPECT_EQ(Commit(other), "");
  EXPECT_EQ(Add(router_, 0, -5), "");
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(OnEach(kBalance), "95 100 106 ");
}

TEST_F(ClusterShardsTest, APreparedCommitKeepsItsRowLocksUntilItsOutcome) {
  const std::string lock = "SELECT balance FROM account WHERE id = 1 FOR UPDATE NOWAIT";
  const Router other = NewRouter();
  other->BeginConcurrent();
  EXPECT_EQ(Ask(other, Scope::kTransaction, 2, "SELECT 1 FROM account"), "1");
  std::string meanwhile;
  EXPECT_EQ(Add(router_, 0, -10), "");
  EXPECT_EQ(Add(router_, 2, 10), "");
  shards_.SetFilter([&](const Step& step) {
    if (step.kind == Step::kDecide) meanwhile = Ask(other, Scope::kTransaction, 2, lock);
    return true;
  });
  EXPECT_EQ(Commit(router_), "");
  EXPECT_NE(meanwhile.find("NOWAIT"), std::string::npos) << meanwhile;
  EXPECT_EQ(OnEach(kBalance), "90 100 110 ");
  EXPECT_EQ(Ask(other, Scope::kTransaction, 2, lock), "110");
}

TEST_F(ClusterShardsTest, RepeatableReadChecksItsReadsOnlyIfItGoesOnToAnotherShard) {
  OnEach("ALTER DATABASE SET mysql_isolation = on");
  const auto read = [this](uint32_t shard, int id) {
    const shard::Reply reply = router_->Run(
        Scope::kTransaction,
        {{ShardNumber(shard),
          {{.sql = Text("SELECT balance FROM account WHERE id = ", id),
            .mysql = sql::MysqlMode{.isolation = sql::Isolation::kRepeatableRead}}}}})[0];
    return reply.error.has_value() ? Text("error ", reply.error->sqlite_code)
                                   : sql::CellText(reply.results.at(0).rows.at(0).at(0));
  };
  const Router other = NewRouter();
  const auto transfer = [&] {
    EXPECT_EQ(Add(other, 0, -10), "");
    EXPECT_EQ(Add(other, 2, 10), "");
    EXPECT_EQ(Commit(other), "");
  };
  for (const bool goes_on : {false, true}) {
    router_->BeginConcurrent();
    EXPECT_EQ(read(0, 2), goes_on ? "1" : "0");
    transfer();
    EXPECT_EQ(Add(router_, 0, 1, 2), "");
    EXPECT_EQ(read(0, 1), goes_on ? "90" : "100");
    EXPECT_EQ(goes_on ? read(2, 1) : Commit(router_), goes_on ? Text("error ", kConflict) : "");
    router_->Rollback();
  }
  router_->BeginConcurrent();
  EXPECT_EQ(read(0, 2), "1");
  transfer();
  EXPECT_EQ(read(2, 1), "130");
  EXPECT_EQ(read(0, 1), "70");
}

TEST_F(ClusterShardsTest, MoneyIsNeverSeenByHalvesThroughFailoversAndLostSteps) {
  constexpr int kTransfers = 150;
  std::atomic<int> steps = 0;
  std::atomic<int> transfers = 0;
  shards_.SetFilter([&](const Step&) { return ++steps % 53 != 0; });
  const auto work = [&](uint64_t seed) {
    Prng random(seed);
    const Router router = NewRouter();
    while (transfers < kTransfers) {
      if (random.OneIn(3)) router->BeginConcurrent();
      if (Add(router, random.Below(kShards), -3).empty() &&
          Add(router, random.Below(kShards), 3).empty() && Commit(router).empty()) {
        ++transfers;
      }
      router->Rollback();
      if (seed == 0 && random.OneIn(4)) shards_.FailOver(random.Below(kShards));
      int64_t total = 0;
      bool is_whole = true;
      for (const shard::Reply& reply : router->Run(Scope::kCut, {{ShardNumber(0), {{kBalance}}},
                                                                 {ShardNumber(1), {{kBalance}}},
                                                                 {ShardNumber(2), {{kBalance}}}})) {
        is_whole &= !reply.error.has_value();
        if (is_whole) total += std::get<int64_t>(reply.results[0].rows[0][0]);
      }
      router->EndCut();
      EXPECT_TRUE(!is_whole || total == 300) << total;
    }
  };
  std::vector<std::thread> threads;
  for (uint64_t seed = 0; seed < 4; ++seed) threads.emplace_back(work, seed);
  for (std::thread& thread : threads) thread.join();
  shards_.SetFilter(nullptr);
  EXPECT_EQ(OnEach("PRAGMA integrity_check"), "ok ok ok ");
}

TEST(EmptyShardsTest, TheFirstCommitCanBeRolledBackAndRepeated) {
  sql::LocalShards shards(2);
  ClusterShards router(&shards.directory());
  router.UseMap(shards.map());
  std::vector<sql::Statement> store;
  for (std::string& sql : shard::StoreMapSql(shards.map())) store.push_back({sql});
  for (const bool decides : {false, true}) {
    shards.SetFilter([decides](const Step& step) { return decides || step.kind != Step::kDecide; });
    for (const shard::Reply& reply :
         router.Run(Scope::kTransaction, {{ShardNumber(0), store}, {ShardNumber(1), store}})) {
      ASSERT_FALSE(reply.error.has_value()) << reply.error->message;
    }
    EXPECT_EQ(router.Commit().has_value(), !decides);
    const shard::Reply reply = router.Run(
        Scope::kAlone, {{ShardNumber(0), {{shard::kHasMap}, {"PRAGMA integrity_check"}}}})[0];
    ASSERT_FALSE(reply.error.has_value()) << reply.error->message;
    EXPECT_EQ(sql::CellText(reply.results[0].rows[0][0]), decides ? "1" : "0");
    EXPECT_EQ(sql::CellText(reply.results[1].rows[0][0]), "ok");
  }
}

TEST_F(ClusterShardsTest, ALowerShardThatIsPreparedMakesATransactionYield) {
  EXPECT_TRUE(TransferWithout({Step::kDecide, Step::kAsk}).has_value());
  EXPECT_EQ(Add(router_, 2, 1), "");
  shards_.SetFilter(nullptr);
  EXPECT_EQ(Add(router_, 0, -1), "");
  EXPECT_EQ(Commit(router_), "");
  EXPECT_EQ(OnEach(kBalance), "99 100 101 ");
}

}  // namespace
}  // namespace sextant::client
