// What a reply says of commits, whatever words began and ended the transaction: nothing before it
// is durable, no token of what may be lost, and the truth about what took effect.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class OutcomeTest : public SessionTest {
 protected:
  OutcomeTest() {
    SqlClient(*executor_)
        .Script(
            "CREATE TABLE t(a INTEGER PRIMARY KEY);"
            "CREATE TABLE child(a REFERENCES t DEFERRABLE INITIALLY DEFERRED);"
            "CREATE TABLE guarded(a);"
            "CREATE TRIGGER guard BEFORE INSERT ON guarded BEGIN SELECT RAISE(ROLLBACK, 'no'); "
            "END");
  }
  std::string Rows() { return SqlClient(*executor_).Run("SELECT group_concat(a) FROM t").rows(); }
};

struct Way {
  const char* begin;
  const char* end;
};

TEST_F(OutcomeTest, NoEndOfATransactionIsAnsweredBeforeItIsDurable) {
  for (const Way way : {Way{"SAVEPOINT s", "RELEASE s"},
                        {"SAVEPOINT \"commit\"", "-- ends it\nrelease savepoint 'COMMIT'"},
                        {"SAVEPOINT s; SAVEPOINT s", "RELEASE s; RELEASE s"},
                        {"SAVEPOINT s; SAVEPOINT inner", "RELEASE s"},
                        {"SAVEPOINT s", "COMMIT"},
                        {"BEGIN", "; END TRANSACTION"},
                        {"BEGIN; SAVEPOINT s", "RELEASE s; COMMIT"},
                        {"SELECT 1", "SELECT 1"}}) {
    SCOPED_TRACE(way.end);
    SqlClient client(*executor_);
    ASSERT_TRUE(client.Script("DELETE FROM t").ok());
    volume_.SetAutomatic(false);
    const std::string all = Text(way.begin, "; INSERT INTO t VALUES(1); ", way.end);
    auto ended = client.Start(MakeRequest({all}, /*is_script=*/true));
    ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
    volume_.ExpireWaits();
    const Answer unknown = ended.get();
    ASSERT_FALSE(unknown.ok());
    EXPECT_EQ(unknown.error->outcome, Outcome::kUnknown);
    EXPECT_LE(unknown.position, volume_.vdl());
    EXPECT_EQ(Rows(), "NULL;");
    volume_.SetAutomatic(true);
    EXPECT_EQ(Rows(), "1;");
  }
}

TEST_F(OutcomeTest, APageThatDoesNotComeIsToldAsWhatItIs) {
  ASSERT_TRUE(SqlClient(*executor_).Script("INSERT INTO t VALUES(1), (2)").ok());
  for (const char* sql :
       {"SELECT * FROM t", "UPDATE t SET a = a + 10", "DELETE FROM t WHERE a = 1", "DROP TABLE t",
        "CREATE INDEX i ON t(a)", "INSERT INTO t VALUES(3)", "VACUUM",
        "BEGIN; UPDATE t SET a = a + 10", "CREATE TABLE u AS SELECT * FROM t"}) {
    SCOPED_TRACE(sql);
    SqlClient client(*executor_);  // has no page in its own cache
    volume_.FailReads(absl::DeadlineExceededError("waited 10s for page 2 from the storage nodes"));
    const Answer late = client.Script(sql);
    volume_.FailReads(absl::OkStatus());
    ASSERT_FALSE(late.ok());
    EXPECT_EQ(late.error->code, absl::StatusCode::kDeadlineExceeded);
    EXPECT_EQ(late.message(), "waited 10s for page 2 from the storage nodes");
    EXPECT_EQ(late.error->outcome, Outcome::kNotCommitted);
    EXPECT_TRUE(late.error->is_retriable);
    EXPECT_EQ(Rows(), "1,2;");
  }
}

TEST_F(OutcomeTest, ACommitThatLacksAPageCommitsNothing) {
  SqlClient client(*executor_);
  ASSERT_TRUE(client.Script("BEGIN; INSERT INTO t VALUES(1); CREATE TABLE u(a)").ok());
  volume_.FailReads(absl::DeadlineExceededError("waited 10s for page 9"));
  const Answer late = client.Run("COMMIT");
  volume_.FailReads(absl::OkStatus());
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.message(), "waited 10s for page 9");
  EXPECT_EQ(late.error->outcome, Outcome::kNotCommitted);
  EXPECT_FALSE(late.in_transaction);
  EXPECT_EQ(Rows(), "NULL;");
}

TEST_F(OutcomeTest, APageIsWaitedForAsLongAsTheRequestMayWait) {
  SqlClient client(*executor_);
  Request request = MakeRequest({"SELECT * FROM t"});
  request.timeout = absl::Milliseconds(70);
  volume_.HangReads(true);
  const Answer late = client.RunInTime(request);
  volume_.HangReads(false);
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error->code, absl::StatusCode::kDeadlineExceeded);
  EXPECT_THAT(late.message(), ::testing::ContainsRegex("waited [0-9.]+ms for page"));
  EXPECT_TRUE(client.Run("SELECT * FROM t").ok());
}

TEST_F(OutcomeTest, TheEndAloneWaitsToo) {
  for (const Way way : {Way{"SAVEPOINT s", "RELEASE s"}, {"BEGIN", "END"}, {"BEGIN", "COMMIT"}}) {
    SCOPED_TRACE(way.end);
    SqlClient client(*executor_);
    client.Script(Text(way.begin, "; REPLACE INTO t VALUES(1); INSERT INTO t VALUES(NULL)"));
    volume_.SetAutomatic(false);
    auto ended = client.Start(way.end);
    ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
    volume_.SetAutomatic(true);
    EXPECT_TRUE(ended.get().ok());
  }
}

TEST_F(OutcomeTest, WhatShowsNothingDoesNotWaitAndGivesNoTokenOfWhatMayBeLost) {
  SqlClient writer(*executor_), client(*executor_);
  volume_.SetAutomatic(false);
  auto pending = writer.Start("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
  ASSERT_GT(volume_.head(), volume_.vdl());
  for (const char* sql : {"BEGIN", "SAVEPOINT s", "RELEASE s", "SAVEPOINT s", "ROLLBACK TO s",
                          "ROLLBACK", "SAVEPOINT s", "ROLLBACK"}) {
    SCOPED_TRACE(sql);
    const Answer answer = client.Run(sql);
    EXPECT_TRUE(answer.ok()) << answer.message();
    EXPECT_LE(answer.position, volume_.vdl());
  }
  volume_.SetAutomatic(true);
  EXPECT_TRUE(pending.get().ok());
}

// Its own commit changed nothing; what it stands on may be lost all the same.
TEST_F(OutcomeTest, ACommitThatChangedNothingWaitsForWhatItStandsOn) {
  SqlClient writer(*executor_), client(*executor_);
  volume_.SetAutomatic(false);
  auto pending = writer.Start("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
  ASSERT_TRUE(client.Run("BEGIN").ok());
  auto none = client.Start("SELECT a FROM t");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 2; }));
  volume_.ExpireWaits();
  EXPECT_FALSE(none.get().ok());
  EXPECT_FALSE(pending.get().ok());
  auto ended = client.Start("COMMIT");
  ASSERT_TRUE(Eventually([&] { return volume_.waits() == 1; }));
  volume_.ExpireWaits();
  EXPECT_FALSE(ended.get().ok());
}

TEST_F(OutcomeTest, AnAtomicRequestHoldsNoEndOfItsOwn) {
  for (const char* sql : {"COMMIT", "END", "ROLLBACK", "BEGIN", "BEGIN READ ONLY",
                          "COMMIT; INSERT INTO t VALUES(2); BEGIN",
                          "SELECT 1; end; BEGIN; COMMIT; BEGIN", "ROLLBACK; BEGIN"}) {
    SCOPED_TRACE(sql);
    Request request = MakeRequest({"INSERT INTO t VALUES(1)", sql, "INSERT INTO t VALUES(3)"});
    request.is_atomic = request.statements[1].is_script = true;
    const Answer refused = SqlClient(*executor_).Run(request);
    ASSERT_FALSE(refused.ok());
    EXPECT_THAT(refused.message(), HasSubstr("leave BEGIN, COMMIT and ROLLBACK out"));
    EXPECT_EQ(refused.error->outcome, Outcome::kNotCommitted);
    EXPECT_EQ(refused.error->statement_index, 1u);
    EXPECT_FALSE(refused.in_transaction);
    EXPECT_EQ(Rows(), "NULL;");
  }
}

TEST_F(OutcomeTest, AnAtomicRequestIsAllOrNothingWhateverEndsIt) {
  const auto run = [this](std::vector<std::string> sqls) {
    SqlClient client(*executor_);
    client.Run("PRAGMA foreign_keys = ON");
    Request request = MakeRequest(std::move(sqls), /*is_script=*/true);
    request.is_atomic = true;
    return client.Run(request);
  };
  for (const char* sql :
       {"INSERT OR ROLLBACK INTO t VALUES(1)", "INSERT INTO guarded VALUES(1)",
        "INSERT INTO child VALUES(7)", "INSERT OR FAIL INTO t VALUES(5), (1), (6)", "VACUUM"}) {
    SCOPED_TRACE(sql);
    const Answer failed = run({"INSERT INTO t VALUES(1)", sql, "INSERT INTO t VALUES(3)"});
    ASSERT_FALSE(failed.ok());
    EXPECT_EQ(failed.error->outcome, Outcome::kNotCommitted);
    EXPECT_FALSE(failed.in_transaction);
    EXPECT_EQ(Rows(), "NULL;");
  }
  const Answer done =
      run({"SAVEPOINT s; INSERT INTO t VALUES(1); SAVEPOINT S; RELEASE s; RELEASE s",
           "EXPLAIN COMMIT", "INSERT INTO t VALUES(2)"});
  EXPECT_TRUE(done.ok()) << done.message();
  EXPECT_EQ(Rows(), "1,2;");
}

TEST_F(OutcomeTest, CommitsDoNotWaitForATransactionThatWaitsForItsClient) {
  SqlClient client(*executor_);
  const int before = volume_.ended_groups();
  client.Run("INSERT INTO t VALUES(1)");
  client.Script("BEGIN; INSERT INTO t VALUES(2); COMMIT");
  EXPECT_EQ(volume_.ended_groups(), before);
  client.Run("BEGIN");
  EXPECT_EQ(volume_.ended_groups(), before + 1);
}

TEST_F(OutcomeTest, CommitsDoNotWaitForAWriteThatHasFoundNoRow) {
  SqlClient client(*executor_);
  const int before = volume_.ended_groups();
  EXPECT_TRUE(client.Run("DELETE FROM t WHERE rowid = 99").ok());
  EXPECT_EQ(volume_.ended_groups(), before + 1);
}

TEST_F(OutcomeTest, ABeginThatHasWaitedThroughTheFirstSplitIsRepeatedAtARouter) {
  SqlClient splitter(*executor_);
  SqlClient client(*executor_);
  std::atomic<int> routed = 0;
  client.session().SetRoute([&](const Request& request, const std::shared_ptr<ResponseSink>& sink,
                                const std::function<void()>& finished) {
    ++routed;
    sink->Send({.id = request.id, .is_last = true}, [finished](bool) { finished(); });
  });
  ASSERT_TRUE(splitter.Run("BEGIN").ok());
  auto waiting = std::async(std::launch::async, [&] { return client.Run("BEGIN"); });
  while (write_lock_.waiting() == 0) std::this_thread::yield();
  executor_->NoteSharded();
  ASSERT_TRUE(splitter.Run("COMMIT").ok());
  EXPECT_THAT(waiting.get().message(), HasSubstr("split into shards"));
  ASSERT_TRUE(client.Run("BEGIN").ok());
  EXPECT_EQ(routed, 1);
}

TEST_F(OutcomeTest, AScriptWithANulByteEnds) {
  EXPECT_THAT(SqlClient(*executor_).Script(std::string("SELECT 1;\0SELECT 2", 18)).message(),
              HasSubstr("NUL"));
}

}  // namespace
}  // namespace sextant::sql
