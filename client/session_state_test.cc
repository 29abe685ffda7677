// What a session must not lose track of: the transaction that its caller is in, what a lost request
// may have committed, and where its settings and temporary tables are.
#include <gmock/gmock.h>

#include <thread>

#include "client/convert.h"
#include "client/sql_calls.h"
#include "tests/support/await.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::client {
namespace {

using ::testing::HasSubstr;

class SessionState : public SessionTest {
 protected:
  SessionState() { EXPECT_TRUE(session_->Execute("CREATE TABLE t(a)").ok()); }
  absl::Status Run(const std::string& sql) { return session_->Execute(sql).status(); }
  std::string Rows() { return One(*client_.NewSession(), "SELECT group_concat(a) FROM t"); }

  std::unique_ptr<Session> session_ = client_.NewSession();
};

TEST_P(SessionState, NoHalfOfALostTransactionCommits) {
  ASSERT_TRUE(Run("BEGIN").ok());
  ASSERT_TRUE(Run("INSERT INTO t VALUES(1)").ok());
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  EXPECT_EQ(Run("INSERT INTO t VALUES(2)").code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(session_->in_transaction()) << "until the caller has ended it";
  const absl::Status refused = Run("INSERT INTO t VALUES(3)");
  EXPECT_EQ(refused.code(), absl::StatusCode::kAborted);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("ROLLBACK"));
  EXPECT_EQ(Run("COMMIT").code(), absl::StatusCode::kAborted);
  EXPECT_FALSE(session_->in_transaction());
  EXPECT_TRUE(Run("INSERT INTO t VALUES(4)").ok());
  EXPECT_EQ(Rows(), "4");
}

TEST_P(SessionState, AfterATimeoutOnlyAHigherEpochMovesTheSession) {
  const auto time_out = [this] {
    Request endless{.max_execution_time = absl::Milliseconds(20)};
    endless.statements.push_back(
        {"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"});
    return session_->Execute(endless).status().code();
  };
  ASSERT_OK(Run("CREATE TEMP TABLE own(a)"));
  ASSERT_EQ(time_out(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_OK(Run("SELECT * FROM own"));
  b_.Become("writer", 2);
  // A poll that is late leaves the session where it is, until the next timeout.
  absl::StatusCode code = time_out();
  for (int i = 0; i < 50 && code == absl::StatusCode::kDeadlineExceeded; ++i) code = time_out();
  EXPECT_EQ(code, absl::StatusCode::kAborted) << "the temporary table is lost";
  EXPECT_OK(Run("SELECT 1"));
  EXPECT_EQ(session_->address(), b_.address());
}

TEST_P(SessionState, ALostTransactionCanBeRolledBackWithoutANode) {
  ASSERT_TRUE(Run("BEGIN").ok());
  a_.Kill();
  EXPECT_EQ(Run("INSERT INTO t VALUES(2)").code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(Run("ROLLBACK").ok());
  EXPECT_FALSE(session_->in_transaction());
}

TEST_P(SessionState, WhatFollowsTheRollbackOfALostTransactionIsRun) {
  ASSERT_TRUE(Run("BEGIN").ok());
  a_.Become("writer", 2);
  ASSERT_EQ(Run("INSERT INTO t VALUES(1)").code(), absl::StatusCode::kAborted);
  const Request again{.statements = {{.sql = "ROLLBACK; BEGIN", .is_script = true}}};
  ASSERT_OK(session_->Execute(again));
  ASSERT_TRUE(Run("INSERT INTO t VALUES(2)").ok());
  EXPECT_TRUE(Run("ROLLBACK").ok());
  EXPECT_EQ(Rows(), "NULL");
}

TEST_P(SessionState, AScriptThatCommittedBeforeItsBeginIsInDoubt) {
  Request request;
  request.statements = {{"SELECT 1"},
                        {.sql = "INSERT INTO t VALUES(1); BEGIN; WITH RECURSIVE n(i) AS (SELECT 1 "
                                "UNION ALL SELECT i + 1 FROM n) SELECT i FROM n",
                         .is_script = true}};
  std::unique_ptr<SqlCalls> calls = client_.NewCalls();
  calls->Start(ToProto(request));
  v1::SqlResponse response;
  ASSERT_TRUE(calls->Receive(&response).ok());
  a_.Kill();
  absl::Status lost;
  while (lost.ok()) lost = calls->Receive(&response);
  EXPECT_TRUE(IsOutcomeUnknown(lost)) << lost;
}

TEST_P(SessionState, ABeginThatFoundNobodyIsNotForgotten) {
  a_.Become("", 1);
  auto session = client_.NewSession({.connect_patience = absl::Seconds(1)});
  EXPECT_FALSE(session->Execute("BEGIN").ok());
  a_.Become("writer", 2);
  absl::Status lost;
  EXPECT_TRUE(sextant::testing::Await([&] {
    lost = session->Execute("INSERT INTO t VALUES(1)").status();
    return !absl::IsUnavailable(lost);  // the node was not found in this second
  }));
  EXPECT_EQ(lost.code(), absl::StatusCode::kAborted) << lost;
  EXPECT_TRUE(session->Execute("ROLLBACK").ok());
  EXPECT_TRUE(session->Execute("INSERT INTO t VALUES(2)").ok());
  EXPECT_EQ(Rows(), "2");
}

// The node dies with the last statement under way.
TEST_P(SessionState, WhatFollowsARollbackMayHaveCommitted) {
  ASSERT_TRUE(Run("BEGIN").ok());
  Request request;
  request.statements = {{"ROLLBACK"},
                        {"INSERT INTO t VALUES(1)"},
                        {"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT "
                         "count(*) FROM n"}};
  std::thread killing([&] {
    EXPECT_TRUE(sextant::testing::Await([&] { return Rows() == "1"; }));
    a_.Kill();
  });
  const absl::Status lost = session_->Execute(request).status();
  killing.join();
  EXPECT_TRUE(IsOutcomeUnknown(lost)) << lost;
}

TEST_P(SessionState, WhatWasAnsweredInPartIsNotInDoubt) {
  Request request;
  request.statements = {{"INSERT INTO t VALUES(1)"},
                        {"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i "
                         "FROM n"}};
  std::unique_ptr<SqlCalls> calls = client_.NewCalls();
  calls->Start(ToProto(request));
  v1::SqlResponse response;
  ASSERT_TRUE(calls->Receive(&response).ok());
  EXPECT_EQ(response.statements_done(), 1u);
  a_.Kill();
  absl::Status lost;
  while (lost.ok()) lost = calls->Receive(&response);
  EXPECT_FALSE(IsOutcomeUnknown(lost)) << lost;
  EXPECT_EQ(InfoOf(lost).statement_index, 1u);
  EXPECT_FALSE(InfoOf(lost).is_retriable) << "the INSERT would be done twice";
}

class ReadingElsewhere : public SessionState {
 protected:
  ReadingElsewhere() {
    EXPECT_TRUE(sextant::testing::Await([&] {
      session_ = client_.NewSession({.preference = Preference::kReader});
      Ask("SELECT 1");
      return session_->address() == b_.address();
    }));
  }
  std::string Ask(const std::string& sql) { return One(*session_, sql); }
};

TEST_P(ReadingElsewhere, WhatItsWritesDidIsAskedWhereTheyWereMade) {
  ASSERT_TRUE(Run("INSERT INTO t VALUES(1), (2), (3)").ok());
  EXPECT_EQ(Ask("SELECT last_insert_rowid()"), "3");
  EXPECT_EQ(Ask("SELECT Changes()"), "3");
  EXPECT_EQ(Ask("SELECT count(*) FROM t"), "3");
  EXPECT_EQ(session_->address(), b_.address()) << "everything else is still read on the reader";
}

TEST_P(ReadingElsewhere, TemporaryTablesAndSettingsAreFound) {
  ASSERT_TRUE(Run("CREATE TEMP TABLE mine(a)").ok());
  ASSERT_TRUE(Run("INSERT INTO mine VALUES(7)").ok());
  EXPECT_EQ(Ask("SELECT a FROM mine"), "7");
  session_ = client_.NewSession({.preference = Preference::kReader});
  ASSERT_TRUE(Run("PRAGMA case_sensitive_like(1)").ok());
  EXPECT_EQ(Ask("SELECT 'a' LIKE 'A'"), "0");
}

TEST_P(ReadingElsewhere, ASavepointMayWrite) {
  ASSERT_TRUE(Run("SAVEPOINT s").ok());
  EXPECT_TRUE(Run("INSERT INTO t VALUES(1)").ok());
  EXPECT_TRUE(Run("RELEASE s").ok());
  EXPECT_EQ(Ask("SELECT a FROM t"), "1");
}

TEST_P(ReadingElsewhere, ATokenObservedInATransactionIsHeeded) {
  ASSERT_TRUE(Run("BEGIN READ ONLY").ok());
  EXPECT_EQ(Ask("SELECT count(*) FROM t"), "0");
  const auto writing = client_.NewSession();
  ASSERT_TRUE(writing->Execute("INSERT INTO t VALUES(1)").ok());
  session_->Observe(writing->token());
  const absl::Status old = Run("SELECT count(*) FROM t");
  EXPECT_EQ(old.code(), absl::StatusCode::kAborted);
  EXPECT_THAT(std::string(old.message()), HasSubstr("older than LSN"));
  ASSERT_TRUE(Run("COMMIT").ok());
  EXPECT_EQ(Ask("SELECT count(*) FROM t"), "1");
}

TEST_P(SessionState, TooManySessionsIsSaidAsSuch) {
  a_.Become("writer", 2, /*max_sessions=*/1);
  ASSERT_TRUE(Run("SELECT 1").ok());
  auto second = client_.NewSession({.connect_patience = absl::Seconds(1)});
  absl::Status refused;
  EXPECT_TRUE(sextant::testing::Await([&] {
    refused = second->Execute("SELECT 1").status();
    return !absl::IsUnavailable(refused);
  }));
  EXPECT_EQ(refused.code(), absl::StatusCode::kResourceExhausted) << refused;
}

INSTANTIATE_TEST_SUITE_P(Ways, SessionState, kWays, NameOf);
INSTANTIATE_TEST_SUITE_P(Ways, ReadingElsewhere, kWays, NameOf);

}  // namespace
}  // namespace sextant::client
