// A transaction that is over before its client has ended it: no half of it takes effect.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class RolledBackTest : public SessionTest {
 protected:
  explicit RolledBackTest(SqlOptions options = {}) : SessionTest(std::move(options)) {
    SqlClient(*executor_).Script("CREATE TABLE t(a UNIQUE); CREATE TABLE other(a)");
  }
  std::string Rows() { return SqlClient(*executor_).Run("SELECT group_concat(a) FROM t").rows(); }

  // The client is in a transaction by its own account: all is refused until it ends that.
  void ExpectRefusal(SqlClient& client, const std::string& why) {
    for (const char* sql :
         {"INSERT INTO t VALUES(10)", "SELECT 1", "SELECT a FROM made_in_the_transaction",
          "SAVEPOINT s", "RELEASE s", "ROLLBACK TO s", "EXPLAIN COMMIT"}) {
      SCOPED_TRACE(sql);
      const Answer refused = client.Run(sql);
      ASSERT_FALSE(refused.ok());
      EXPECT_EQ(refused.error->code, absl::StatusCode::kAborted);
      EXPECT_EQ(refused.error->outcome, Outcome::kNotCommitted);
      EXPECT_THAT(refused.message(), HasSubstr(why));
      EXPECT_THAT(refused.message(), HasSubstr("run ROLLBACK"));
      EXPECT_TRUE(refused.in_transaction);
      EXPECT_TRUE(refused.is_rolled_back);
    }
    Request atomic = MakeRequest({"INSERT INTO t VALUES(11)"});
    atomic.is_atomic = true;
    EXPECT_THAT(client.Run(atomic).message(), HasSubstr(why));
  }
};

class ShortIdleLimit : public RolledBackTest {
 protected:
  ShortIdleLimit() : RolledBackTest({.idle_write_limit = absl::Milliseconds(20)}) {}
  // With a transaction that the server has rolled back.
  void Stall(SqlClient& client) {
    client.Script("BEGIN; INSERT INTO t VALUES(1)");
    SqlClient next(*executor_);
    ASSERT_TRUE(next.Run("DELETE FROM t").ok()) << "waits for the idle limit";
  }
};

TEST_F(ShortIdleLimit, TheSecondHalfDoesNotCommitByItself) {
  SqlClient client(*executor_);
  Stall(client);
  ExpectRefusal(client, "rolled back after 20ms");
  const Answer commit = client.Run("COMMIT");
  ASSERT_FALSE(commit.ok());
  EXPECT_EQ(commit.error->code, absl::StatusCode::kAborted);
  EXPECT_THAT(commit.message(), HasSubstr("nothing was committed"));
  EXPECT_FALSE(commit.in_transaction);
  EXPECT_TRUE(client.Run("INSERT INTO t VALUES(2)").ok());
  EXPECT_EQ(Rows(), "2;");
}

TEST_F(ShortIdleLimit, RollbackEndsItAndBeginStartsOver) {
  SqlClient client(*executor_);
  Stall(client);
  const Answer rollback = client.Run("ROLLBACK");
  EXPECT_TRUE(rollback.ok()) << rollback.message();
  EXPECT_FALSE(rollback.in_transaction);
  Stall(client);
  EXPECT_TRUE(client.Script("BEGIN; INSERT INTO t VALUES(3); COMMIT").ok());
  Stall(client);
  EXPECT_TRUE(client.Run(MakeRequest({"ROLLBACK", "INSERT INTO t VALUES(4)"})).ok());
  EXPECT_EQ(Rows(), "4;");
}

TEST_F(RolledBackTest, WhatWasToFollowABeginThatFailedIsRefused) {
  SqlClient holding(*executor_), client(*executor_);
  holding.Run("BEGIN");
  for (const bool is_script : {false, true}) {
    Request begin = MakeRequest({"BEGIN"}, is_script);
    begin.timeout = absl::Milliseconds(100);
    const Answer late = client.RunInTime(begin);
    ASSERT_FALSE(late.ok());
    EXPECT_EQ(late.error->code, absl::StatusCode::kDeadlineExceeded);
    EXPECT_TRUE(late.in_transaction);
    EXPECT_TRUE(late.is_rolled_back);
    ExpectRefusal(client, "could not begin (timed out waiting for the write lock");
  }
  holding.Run("ROLLBACK");
  EXPECT_TRUE(client.Run("BEGIN").ok());
  EXPECT_TRUE(client.Run("ROLLBACK").ok());
}

TEST_F(RolledBackTest, SoIsItWhereTheNodeWasTooFarBehindToBegin) {
  for (const char* sql : {"BEGIN READ ONLY", "SAVEPOINT s"}) {
    SqlClient client(*executor_);
    Request begin = MakeRequest({sql});
    begin.min_lsn = volume_.head() + 100;
    auto late = client.Start(begin);
    ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
    volume_.ExpireWaits();
    EXPECT_TRUE(late.get().is_rolled_back);
    ExpectRefusal(client, "has not reached LSN");
    Request end = MakeRequest({"ROLLBACK"});
    end.min_lsn = begin.min_lsn;
    EXPECT_TRUE(client.Run(end).ok()) << "it waits for nothing";
  }
}

TEST_F(RolledBackTest, ANodeThatNoLongerWritesIsLeftAtOnce) {
  SqlClient client(*executor_);
  volume_.FailChecks(absl::FailedPreconditionError("fenced by epoch 9"));
  EXPECT_FALSE(client.Run("BEGIN").in_transaction) << "client libraries go elsewhere then";
  volume_.FailChecks(absl::OkStatus());
}

TEST_F(RolledBackTest, AFailureThatTakesTheTransactionAlong) {
  SqlClient client(*executor_);
  client.Script("BEGIN; INSERT INTO t VALUES(1)");
  volume_.FailReads(absl::UnavailableError("no segment answers"));
  EXPECT_TRUE(client.Run("SELECT a FROM other").is_rolled_back);
  volume_.FailReads(absl::OkStatus());
  ExpectRefusal(client, "because a statement failed");
  EXPECT_TRUE(client.Run("ROLLBACK").ok());
  EXPECT_EQ(Rows(), "NULL;");
}

TEST_F(RolledBackTest, NothingIsLeftOpenWhereTheRequestWasTheTransaction) {
  SqlClient client(*executor_);
  const auto batch = [this](std::vector<std::string> sqls) {
    std::promise<Response> done;
    executor_->Batch(MakeRequest(std::move(sqls)),
                     [&](Response response) { done.set_value(std::move(response)); });
    return done.get_future().get();
  };
  EXPECT_FALSE(batch({"SELECT 1"}).error.has_value()) << "leaves an open connection";
  volume_.FailReads(absl::UnavailableError("no segment answers"));
  Request atomic = MakeRequest({"INSERT INTO t VALUES(1)", "SELECT a FROM other"});
  atomic.is_atomic = true;
  const Answer failed = client.Run(atomic);
  EXPECT_FALSE(failed.ok());
  EXPECT_FALSE(failed.in_transaction);
  const Response left = batch({"BEGIN", "INSERT INTO t VALUES(2)", "SELECT a FROM other"});
  EXPECT_TRUE(left.error.has_value());
  EXPECT_FALSE(left.in_transaction);
  volume_.FailReads(absl::OkStatus());
  EXPECT_TRUE(client.Run("INSERT INTO t VALUES(3)").ok());
  EXPECT_EQ(Rows(), "3;");
}

TEST_F(RolledBackTest, OrRollbackIsTheClientsOwnEnd) {
  SqlClient client(*executor_);
  client.Script("INSERT INTO t VALUES(1); BEGIN; INSERT INTO t VALUES(2)");
  EXPECT_FALSE(client.Run("INSERT OR ROLLBACK INTO t VALUES(1)").in_transaction);
  EXPECT_TRUE(client.Run("INSERT INTO t VALUES(3)").ok());
  EXPECT_EQ(Rows(), "1,3;");
}

TEST_F(RolledBackTest, OrFailKeepsTheFirstHalfAndSaysSo) {
  SqlClient client(*executor_);
  client.Run("INSERT INTO t VALUES(1)");
  Answer failed = client.Run("INSERT OR FAIL INTO t VALUES(2), (1), (3)");
  ASSERT_FALSE(failed.ok());
  EXPECT_EQ(failed.error->outcome, Outcome::kPartlyCommitted);
  EXPECT_EQ(Rows(), "1,2;");
  failed = client.Run("INSERT INTO t VALUES(4), (1)");
  EXPECT_EQ(failed.error->outcome, Outcome::kNotCommitted);
}

// The client would say it again, and the transaction do it twice.
TEST_F(RolledBackTest, AChangeThatCannotBeShownTakesTheTransactionAlong) {
  SqlClient writer(*executor_), client(*executor_);
  volume_.SetAutomatic(false);
  auto pending = writer.Start("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
  ASSERT_TRUE(client.Run("BEGIN").ok());
  auto change = client.Start("INSERT INTO t VALUES(2)");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 2; }));
  volume_.ExpireWaits();
  const Answer unshown = change.get();
  ASSERT_FALSE(unshown.ok());
  EXPECT_TRUE(unshown.is_rolled_back);
  EXPECT_FALSE(unshown.error->is_retriable);
  volume_.SetAutomatic(true);
  ExpectRefusal(client, "could not be returned");
  EXPECT_FALSE(client.Run("COMMIT").ok());
  pending.wait();
  EXPECT_EQ(Rows(), "1;");
}

TEST_F(RolledBackTest, ATransactionThatWasLostWithAnotherSession) {
  SqlClient client(*executor_);
  Request request = MakeRequest({"INSERT INTO t VALUES(1)"});
  request.has_lost_transaction = true;
  EXPECT_TRUE(client.Run(request).is_rolled_back);
  ExpectRefusal(client, "was lost with");
  request = MakeRequest({"BEGIN", "INSERT INTO t VALUES(2)", "COMMIT"});
  request.has_lost_transaction = true;
  EXPECT_TRUE(client.Run(request).ok());
  EXPECT_EQ(Rows(), "2;");
}

}  // namespace
}  // namespace sextant::sql
