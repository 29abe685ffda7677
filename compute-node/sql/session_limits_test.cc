// What one session may take from the others: idle transactions, numbers, sizes; and clients that
// stall.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class ShortLimits : public SessionTest {
 protected:
  ShortLimits()
      : SessionTest({.max_sessions = 2,
                     .idle_write_limit = absl::Milliseconds(30),
                     .max_buffered_bytes = 100'000}) {}
};

TEST_F(ShortLimits, IdleWriteTransactionsAreRolledBack) {
  SqlClient a(*executor_), b(*executor_);
  a.Script("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
  EXPECT_TRUE(b.Run("INSERT INTO t VALUES(2)").ok()) << "waits for the idle limit";
  const Answer told = a.Run("COMMIT");
  ASSERT_FALSE(told.ok());
  EXPECT_EQ(told.error->code, absl::StatusCode::kAborted);
  EXPECT_THAT(told.message(), HasSubstr("rolled back"));
  EXPECT_FALSE(told.in_transaction);
  EXPECT_EQ(a.Run("SELECT a FROM t").rows(), "2;");
}

TEST_F(ShortLimits, SessionsAreCounted) {
  SqlClient a(*executor_), b(*executor_);
  EXPECT_EQ(executor_->OpenSession().status().code(), absl::StatusCode::kResourceExhausted);
}

TEST_F(ShortLimits, ResultsThatCannotBeSentInPartsAreBounded) {
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(a)");
  const Answer answer = client.Run(
      "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < "
      "20000)"
      "SELECT i FROM n RETURNING a");
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error->code, absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "0;");
}

// Takes no part of a result, only its end.
class StallingSink : public ResponseSink {
 public:
  void Send(Response response, std::function<void(bool)> sent) override {
    if (response.is_last) return sent(true);
    {
      std::lock_guard lock(mutex_);
      if (!is_aborted_) {
        sent_ = std::move(sent);
        return;
      }
    }
    sent(false);
  }
  bool is_one_shot() const override { return false; }
  void Abort() override {
    std::function<void(bool)> sent;
    {
      std::lock_guard lock(mutex_);
      is_aborted_ = true;
      sent = std::exchange(sent_, nullptr);
    }
    if (sent) sent(false);
  }

 private:
  std::mutex mutex_;
  std::function<void(bool)> sent_;
  bool is_aborted_ = false;  // it may be before anything is sent
};

TEST_F(ShortLimits, ClientsThatTakeNoRowsLoseTheTicket) {
  SqlClient stalled(*executor_), other(*executor_);
  stalled.Script("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
  Request large =
      MakeRequest({"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) "
                   "SELECT i FROM n"});
  std::promise<void> finished;
  stalled.session().Execute(large, std::make_shared<StallingSink>(), [&] { finished.set_value(); });
  finished.get_future().wait();
  stalled.session().Close();
  EXPECT_TRUE(other.Run("INSERT INTO t VALUES(2)").ok());
  EXPECT_EQ(other.Run("SELECT a FROM t").rows(), "2;");
}

TEST_F(ShortLimits, PrivateTemporaryDatabasesAreAllowed) {
  SqlClient client(*executor_);
  const Answer answer = client.Script(
      "ATTACH '' AS scratch; CREATE TABLE scratch.s(a); INSERT INTO scratch.s VALUES(3);"
      "CREATE TABLE t(a); INSERT INTO t SELECT a FROM scratch.s; SELECT a FROM t; DETACH scratch");
  EXPECT_TRUE(answer.ok()) << answer.message();
  EXPECT_EQ(answer.rows(), "3;");
}

class TwoSessions : public SessionTest {
 protected:
  TwoSessions() : SessionTest({.max_sessions = 2}) {}
};

TEST_F(TwoSessions, WhoLeavesWhileItWaitsMakesRoomAtOnce) {
  SqlClient holding(*executor_);
  holding.Script("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
  {
    SqlClient leaving(*executor_);
    auto waiting = leaving.Start("INSERT INTO t VALUES(2)");
    ASSERT_TRUE(Eventually([&] { return write_lock_.waiting() == 1; }));
    leaving.session().Cancel();
    EXPECT_EQ(waiting.get().error->code, absl::StatusCode::kCancelled);
  }
  ASSERT_TRUE(Eventually([&] { return executor_->open_sessions() == 1; }));
  std::promise<Response> done;
  const auto cancel = executor_->Batch(MakeRequest({"INSERT INTO t VALUES(3)"}),
                                       [&](Response r) { done.set_value(std::move(r)); });
  ASSERT_TRUE(Eventually([&] { return write_lock_.waiting() == 2; }));
  cancel();
  EXPECT_EQ(done.get_future().get().error->code, absl::StatusCode::kCancelled);
  ASSERT_TRUE(Eventually([&] { return executor_->open_sessions() == 1; }));
  EXPECT_TRUE(holding.Run("COMMIT").ok());
  EXPECT_TRUE(holding.Run("INSERT INTO t VALUES(4)").ok()) << "nobody who left keeps the ticket";
  EXPECT_EQ(holding.Run("SELECT group_concat(a) FROM t").rows(), "1,4;");
}

TEST_F(TwoSessions, WhoLeavesBeforeItsCommitIsDurableMakesRoomToo) {
  SqlClient other(*executor_);
  other.Run("CREATE TABLE t(a)");
  volume_.SetAutomatic(false);
  {
    SqlClient leaving(*executor_);
    auto commit = leaving.Start("INSERT INTO t VALUES(1)");
    ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
    leaving.session().Cancel();
    EXPECT_EQ(commit.get().error->outcome, Outcome::kUnknown);
  }
  EXPECT_TRUE(Eventually([&] { return executor_->open_sessions() == 1; }));
  volume_.SetAutomatic(true);
  EXPECT_EQ(other.Run("SELECT a FROM t").rows(), "1;");
}

TEST_F(TwoSessions, WaitingWritersLeaveRoomForAReader) {
  SqlClient holding(*executor_);
  holding.Script("CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES(1)");
  Request insert = MakeRequest({"INSERT INTO t VALUES(2)"});
  insert.timeout = absl::Minutes(5);
  std::vector<std::unique_ptr<SqlClient>> writers;
  std::vector<std::future<Answer>> answers;
  while (writers.size() < 2) {
    answers.push_back(writers.emplace_back(std::make_unique<SqlClient>(*executor_))->Start(insert));
    ASSERT_TRUE(Eventually([&] { return write_lock_.waiting() == writers.size(); }));
  }
  SqlClient reader(*executor_);
  EXPECT_EQ(reader.Run("SELECT count(*) FROM t").rows(), "0;");
  EXPECT_THAT(reader.Run(insert).message(), HasSubstr("too many SQL sessions wait"));
  EXPECT_FALSE(executor_->OpenSession().ok());
  EXPECT_TRUE(holding.Run("COMMIT").ok());
  for (auto& answer : answers) EXPECT_EQ(answer.get().message(), "");
}

TEST_F(TwoSessions, WaitersForARowLeaveRoomForAReader) {
  SqlClient holding(*executor_);
  holding.Script("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES(1, 0)");
  Request update = MakeRequest({"BEGIN CONCURRENT", "UPDATE t SET a = a + 1 WHERE id = 1"});
  update.timeout = absl::Minutes(5);
  ASSERT_TRUE(holding.Run(update).ok());
  std::vector<std::unique_ptr<SqlClient>> writers;
  std::vector<std::future<Answer>> answers;
  while (writers.size() < 2) {
    answers.push_back(writers.emplace_back(std::make_unique<SqlClient>(*executor_))->Start(update));
    ASSERT_TRUE(Eventually([&] { return executor_->lock_waiters().of_rows == writers.size(); }));
  }
  SqlClient reader(*executor_);
  EXPECT_EQ(reader.Run("SELECT a FROM t").rows(), "0;");
  EXPECT_THAT(reader.Run(update).message(), HasSubstr("a row lock"));
  EXPECT_TRUE(holding.Run("ROLLBACK").ok());
  for (size_t i = 0; i < writers.size(); ++i) {
    EXPECT_EQ(answers[i].get().message(), "");
    EXPECT_TRUE(writers[i]->Run("ROLLBACK").ok());
  }
}

class BehindAHolder : public SessionTest {
 protected:
  static constexpr absl::Duration kDefault = absl::Milliseconds(100);
  static constexpr const char* kUpdate = "UPDATE t SET a = a + 1 WHERE id = 1";

  BehindAHolder() : SessionTest({.default_timeout = kDefault}) {
    other_.Run(Timed({"CREATE TABLE t(id INTEGER PRIMARY KEY, a)", "INSERT INTO t VALUES(1, 0)"}));
  }
  static Request Timed(std::vector<std::string> sqls, absl::Duration timeout = absl::Minutes(5)) {
    Request request = MakeRequest(std::move(sqls));
    request.timeout = timeout;
    return request;
  }
  // Returns an update that has outlasted a longer explicit timeout. The caller holds the write
  // lock. On a stalled machine the update can time out before the first work is reported.
  std::future<Answer> OutlastExplicitTimeout() {
    for (int attempt = 0;; ++attempt) {
      auto patient = waiter_.Start(kUpdate);
      SqlClient hasty(*executor_);
      auto late = hasty.Start(Timed({kUpdate}, 3 * kDefault));
      EXPECT_TRUE(Eventually([&] {
        write_lock_.progress().BeginHold(run::Now() + absl::Minutes(-1));
        write_lock_.progress().Advance();
        return IsReady(late);
      }));
      EXPECT_EQ(late.get().error.value().code, absl::StatusCode::kDeadlineExceeded);
      const SqlExecutor::LockWaiters& waiters = executor_->lock_waiters();
      if (waiters.of_write_lock + waiters.of_rows > 0 || attempt == 20) return patient;
    }
  }

  SqlClient waiter_{*executor_}, other_{*executor_};
};

TEST_F(BehindAHolder, ADefaultTimeoutRunsOnlyWhileTheHolderDoesNoWork) {
  auto guard = write_lock_.AcquireBlocking(absl::Minutes(5));
  EXPECT_THAT(waiter_.RunInTime(MakeRequest({kUpdate})).message(), HasSubstr("the write lock"));
  auto patient = OutlastExplicitTimeout();
  guard->Release();
  EXPECT_EQ(patient.get().message(), "");
}

TEST_F(BehindAHolder, TheSameHoldsForARowLock) {
  ASSERT_TRUE(other_.Run(Timed({"BEGIN CONCURRENT", kUpdate})).ok());
  ASSERT_TRUE(waiter_.Run(Timed({"BEGIN CONCURRENT"})).ok());
  auto guard = write_lock_.AcquireBlocking(absl::Minutes(5));
  EXPECT_THAT(waiter_.RunInTime(MakeRequest({kUpdate})).message(), HasSubstr("a row lock"));
  auto patient = OutlastExplicitTimeout();
  guard->Release();
  EXPECT_TRUE(other_.Run(Timed({"COMMIT"})).ok());
  EXPECT_EQ(patient.get().message(), "");
}

TEST_F(BehindAHolder, AStatementThatOnlyComputesIsWork) {
  const absl::Duration before = write_lock_.progress().working_time();
  auto endless =
      other_.Start(Timed({"INSERT INTO t(a) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL "
                          "SELECT i + 1 FROM n) SELECT max(i) FROM n"}));
  EXPECT_TRUE(Eventually([&] { return write_lock_.progress().working_time() > before; }));
  other_.session().Cancel();
  EXPECT_FALSE(endless.get().ok());
}

TEST(CommitTimeout, IsFreshUnlessItIsExplicitOrTheQuorumWasAlreadyMissing) {
  struct LateVolume : MemoryVolume {
    void WhenDurable(Lsn /*lsn*/, absl::Duration timeout, DurableCallback done) override {
      given = timeout;
      done(absl::DeadlineExceededError("late"));
    }
    absl::Duration given;
  } volume;
  compute::WriteLock lock;
  SqlExecutor executor(&volume, &lock, {.threads = 1, .default_timeout = absl::Hours(1)});
  SqlClient client(executor);
  client.Run("CREATE TABLE t(a)");
  volume.SetAutomatic(false);
  const auto time_for_commit = [&](absl::Duration timeout) {
    Request request = MakeRequest({"INSERT INTO t VALUES(1)"});
    request.timeout = timeout;
    request.waits_since = run::Now() + absl::Seconds(-1);
    volume.given = absl::InfiniteDuration();
    client.Run(request);
    return volume.given;
  };
  EXPECT_EQ(time_for_commit(absl::ZeroDuration()), absl::Hours(1));
  EXPECT_LT(time_for_commit(absl::ZeroDuration()), absl::Hours(1));
  volume.AdvanceVdl(volume.head());
  EXPECT_LT(time_for_commit(absl::Hours(1)), absl::Hours(1));
}

class BusyNode : public SessionTest {
 protected:
  static constexpr const char* kForEver =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
};

TEST_F(BusyNode, StatementsThatComputeKeepNobodyWaiting) {
  std::vector<std::unique_ptr<SqlClient>> computing;
  std::vector<std::future<Answer>> never;
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(a)");
  for (int i = 0; i < 8; ++i) {
    computing.push_back(std::make_unique<SqlClient>(*executor_));
    never.push_back(computing.back()->Start(kForEver));
  }
  for (const char* sql : {"INSERT INTO t VALUES(1)", "SELECT a FROM t"}) {
    auto answer = client.Start(sql);
    EXPECT_TRUE(Eventually([&] { return IsReady(answer); })) << sql;
  }
  for (const auto& busy : computing) busy->session().Cancel();
  for (auto& answer : never) {
    EXPECT_EQ(answer.get().error->code, absl::StatusCode::kCancelled);
  }
}

TEST_F(BusyNode, WhatComesToItsTurnTooLateIsNotBegun) {
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(a)");
  const auto late = [](const char* sql) {
    Request request = MakeRequest({sql});
    request.timeout = absl::Seconds(1);
    request.waits_since = run::Now() + absl::Seconds(-2);
    return request;
  };
  for (const char* sql : {"INSERT INTO t VALUES(1)", "SELECT 1", "BEGIN"}) {
    const Answer refused = client.Run(late(sql));
    ASSERT_FALSE(refused.ok()) << sql;
    EXPECT_EQ(refused.error->code, absl::StatusCode::kDeadlineExceeded);
    EXPECT_EQ(refused.error->outcome, Outcome::kNotCommitted);
    EXPECT_TRUE(refused.error->is_retriable);
  }
  EXPECT_EQ(client.Run("SELECT 1").error->code, absl::StatusCode::kAborted)
      << "it was to be part of the transaction that was not begun";
  EXPECT_TRUE(client.Run(late("ROLLBACK")).ok());
  client.Script("BEGIN; INSERT INTO t VALUES(2)");
  const Answer commit = client.Run(late("COMMIT"));
  EXPECT_EQ(commit.error->outcome, Outcome::kNotCommitted);
  EXPECT_TRUE(commit.in_transaction) << "COMMIT can be said again";
  EXPECT_TRUE(client.Run("COMMIT").ok());
  EXPECT_EQ(client.Run("SELECT a FROM t").rows(), "2;");
}

class LongTransaction : public SessionTest {};

TEST_F(LongTransaction, LeavesNoTimerBehindForEachRequest) {
  SqlClient client(*executor_);
  client.Run("BEGIN READ ONLY");
  for (int i = 0; i < 100; ++i) client.Run("SELECT count(*) FROM sqlite_schema");
  EXPECT_LE(executor_->pool().delayed(), 2u);
  EXPECT_TRUE(client.Run("COMMIT").ok());
}

class LongReads : public SessionTest {};

TEST_F(LongReads, ATransactionThatReadForTooLongIsToldAndEnds) {
  SqlClient reader(*executor_), writer(*executor_);
  const Lsn before = writer.Script("CREATE TABLE t(a); INSERT INTO t VALUES(1)").position;
  ASSERT_EQ(reader.Script("BEGIN READ ONLY; SELECT a FROM t").rows(), "1;");
  writer.Run("INSERT INTO t VALUES(2)");
  volume_.EndViewsBelow(before + 1);
  const Answer told = reader.Run("SELECT a FROM t");
  ASSERT_FALSE(told.ok());
  EXPECT_EQ(told.error->code, absl::StatusCode::kOutOfRange);
  EXPECT_THAT(told.message(), ::testing::StartsWith("snapshot too old"));
  EXPECT_TRUE(told.is_rolled_back) << "what follows is not read as of another time";
  EXPECT_EQ(reader.Run("SELECT a FROM t").error->code, absl::StatusCode::kAborted);
  EXPECT_TRUE(reader.Run("ROLLBACK").ok());
  EXPECT_EQ(reader.Run("SELECT a FROM t").rows(), "1;2;");
}

TEST_F(LongReads, OnlyTakingManyRowsIsProgress) {
  SqlClient client(*executor_);
  client.Run(
      "CREATE TABLE t AS WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT 5000) "
      "SELECT i FROM n");
  client.Run("BEGIN READ ONLY");
  for (const char* ping : {"SELECT 1", "SELECT count(*) FROM t", "SELECT i FROM t LIMIT 100"}) {
    ASSERT_TRUE(client.Run(ping).ok());
  }
  EXPECT_EQ(volume_.renewals(), 0);
  ASSERT_TRUE(client.Run("SELECT i FROM t LIMIT 200").ok());
  EXPECT_EQ(volume_.renewals(), 1);
  client.Run("COMMIT");
  ASSERT_TRUE(client.Run("SELECT i FROM t").ok());
  EXPECT_GT(volume_.renewals(), 2) << "each part of a result counts, without a transaction too";
}

TEST_F(LongReads, ATransactionThatReadForTooLongMayJustEnd) {
  for (const char* end : {"COMMIT", "END", "ROLLBACK"}) {
    SqlClient reader(*executor_), writer(*executor_);
    const Lsn before = writer.Run("CREATE TABLE IF NOT EXISTS t(a)").position;
    reader.Script("BEGIN READ ONLY; SELECT a FROM t");
    writer.Run("INSERT INTO t VALUES(2)");
    volume_.EndViewsBelow(before + 1);
    EXPECT_TRUE(reader.Run(end).ok()) << end;
  }
}

TEST_F(LongReads, AreNamed) {
  auto named = executor_->OpenSession("10.0.0.1:4711");
  ASSERT_TRUE(named.ok());
  EXPECT_TRUE(executor_->SnapshotHolds().empty());
  const auto run = [&](const std::string& sql) {
    auto sink = std::make_shared<CollectingSink>();
    std::promise<void> finished;
    (*named)->Execute(MakeRequest({sql}), sink, [&] { finished.set_value(); });
    finished.get_future().wait();
    return sink->future().get();
  };
  run("BEGIN READ ONLY");
  run("SELECT count(*) FROM sqlite_schema");
  const std::vector<SnapshotHold> holds = executor_->SnapshotHolds();
  ASSERT_EQ(holds.size(), 1u);
  EXPECT_EQ(holds[0].client, "10.0.0.1:4711");
  EXPECT_EQ(holds[0].statement, "SELECT count(*) FROM sqlite_schema");
  EXPECT_FALSE(holds[0].is_running);
  EXPECT_EQ(holds[0].read_point, volume_.vdl());
  run("SELECT 'secret', \"secret\" /* secret */, '" + std::string(300, 'x') + "'");
  EXPECT_EQ(executor_->SnapshotHolds().at(0).statement, "SELECT ?, ? , ?");
  run("COMMIT");
  EXPECT_TRUE(executor_->SnapshotHolds().empty());
  run("SELECT '" + std::string(300, 'x') + "'");
  (*named)->Close();
}

class ReaderNode : public SessionTest {
 protected:
  ReaderNode() : SessionTest({.is_read_only = true, .find_writer = [this] { return writer_; }}) {}
  std::optional<NodeAddress> writer_;
};

TEST_F(ReaderNode, RefusesWritesAndNamesTheWriter) {
  SqlClient client(*executor_);
  EXPECT_EQ(client.Run("SELECT 1").rows(), "1;");
  Answer refused = client.Run("CREATE TABLE t(a)");
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error->code, absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(refused.message(), HasSubstr("no writer"));
  EXPECT_FALSE(refused.error->writer.has_value());
  writer_ = NodeAddress{"reader-1", "10.0.0.1:7010"};
  refused = client.Run("CREATE TABLE t(a)");
  EXPECT_THAT(refused.message(), HasSubstr("reader-1 (10.0.0.1:7010)"));
  ASSERT_TRUE(refused.error->writer.has_value());
  EXPECT_EQ(refused.error->writer->address, "10.0.0.1:7010");
}

TEST_F(ReaderNode, APlainBeginReads) {
  SqlClient client(*executor_);
  EXPECT_TRUE(client.Run("BEGIN").ok());
  EXPECT_EQ(client.Run("SELECT count(*) FROM sqlite_schema").rows(), "0;");
  EXPECT_FALSE(client.Run("CREATE TABLE t(a)").ok());
  EXPECT_TRUE(client.Run("COMMIT").ok());
}

// SQLite ignores the PRAGMA, and the rows of `line` would be gone without a word.
TEST_F(SessionTest, ForeignKeysThatStayInForceAreWarnedOf) {
  SqlClient client(*executor_);
  const auto warning = [&](const std::string& sql) {
    const Answer answer = client.Run(sql);
    return answer.results.empty() ? answer.message() : std::string(answer.results[0].warning);
  };
  EXPECT_EQ(warning("PRAGMA foreign_keys=ON"), "");
  client.Run("BEGIN");
  EXPECT_THAT(warning("PRAGMA foreign_keys = off"), HasSubstr("Run it before BEGIN"));
  EXPECT_EQ(warning("SELECT 1"), "");
  EXPECT_EQ(warning("PRAGMA foreign_keys=1"), "") << "so it is";
  EXPECT_EQ(warning("PRAGMA foreign_keys"), "");
  client.Run("COMMIT");
  EXPECT_EQ(warning("PRAGMA foreign_keys=OFF"), "");
  client.Run("BEGIN");
  EXPECT_THAT(warning("PRAGMA foreign_keys=ON"), HasSubstr("not enforced"));
}

TEST_F(SessionTest, FunctionsOfLaterReleasesAreThereOrNamed) {
  SqlClient client(*executor_);
  EXPECT_EQ(client.Run("SELECT concat('a', 1), unistr('\\0041')").rows(), "a1|A;");
  EXPECT_EQ(client.Run("SELECT 'a1' REGEXP '[0-9]', time(0, 'subsec')").rows(), "1|12:00:00.000;");
  if (sqlite3_libversion_number() >= 3046000) return;
  EXPECT_THAT(client.Run("SELECT json_pretty('{}')").message(), HasSubstr("added in SQLite 3.46"));
}

TEST_F(SessionTest, AStatementThatNamesAFileIsToldWhyItIsRefused) {
  SqlClient client(*executor_);
  for (const char* sql : {"ATTACH '/tmp/x.db' AS x", "VACUUM INTO '/tmp/x.db'"}) {
    EXPECT_THAT(client.Run(sql).message(), HasSubstr("can access only the volume")) << sql;
  }
  EXPECT_THAT(client.Run("SELECT * FROM nowhere").message(), HasSubstr("no such table"));
}

}  // namespace
}  // namespace sextant::sql
