// Listing and killing sessions, and the time limit, as a client of gRPC or the SQL channel.
#include "client/session_admin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>

#include "tests/support/sql/sql_client.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::client {
namespace {

class SessionAdminTest : public SessionTest {
 protected:
  static constexpr char kEndless[] =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";

  SessionAdminTest() { EXPECT_OK(session_->Execute("CREATE TABLE t(a)").status()); }

  // Waits until the one session is in that state.
  v1::SessionInfo Await(const std::string& state) {
    v1::SessionInfo info;
    EXPECT_TRUE(sql::Eventually([&] {
      const auto list = ListSessions(a_.address(), absl::Minutes(1));
      if (list.ok() && list->sessions_size() == 1) info = list->sessions(0);
      return info.state() == state;
    })) << info.DebugString();
    return info;
  }
  absl::Status Kill(uint32_t id, bool only_statement = false) {
    v1::KillSessionRequest request;
    request.set_id(id);
    request.set_only_statement(only_statement);
    return KillSession(a_.address(), request, absl::Minutes(1)).status();
  }
  std::future<absl::Status> Start(const char* sql) {
    return std::async(std::launch::async, [this, sql] { return session_->Execute(sql).status(); });
  }

  const std::unique_ptr<Session> session_ = client_.NewSession();
};

TEST_P(SessionAdminTest, AKilledTransactionIsRolledBack) {
  ASSERT_OK(session_->Execute("BEGIN").status());
  ASSERT_OK(session_->Execute("INSERT INTO t VALUES('private')").status());
  const v1::SessionInfo info = Await("idle in transaction");
  EXPECT_EQ(info.protocol(), has_channel_ ? "channel" : "grpc");
  EXPECT_EQ(info.statement(), "INSERT INTO t VALUES(?)");
  EXPECT_TRUE(info.has_write_lock_seconds());
  EXPECT_TRUE(absl::IsNotFound(Kill(info.id() + 1000)));
  EXPECT_OK(Kill(info.id()));
  EXPECT_OK(client_.NewSession()->Execute("INSERT INTO t VALUES(2)").status());
  const absl::Status lost = session_->Execute("COMMIT").status();
  EXPECT_THAT(std::string(lost.message()), ::testing::HasSubstr("the session was killed"));
  EXPECT_EQ(One(*session_, "SELECT group_concat(a) FROM t"), "2");
}

TEST_P(SessionAdminTest, AKilledStatementSaysSoAndIsNotRepeated) {
  for (const bool only_statement : {true, false}) {
    Await("idle");
    auto running = Start(kEndless);
    EXPECT_OK(Kill(Await("running").id(), only_statement));
    EXPECT_EQ(running.get().message(), only_statement ? "the statement was killed by an admin"
                                                      : "the session was killed by an admin");
    EXPECT_EQ(One(*session_, "SELECT 1"), "1");
  }
}

TEST_P(SessionAdminTest, TheOutcomeOfAKilledCommitIsUnknown) {
  volume_.SetAutomatic(false);
  auto commit = Start("INSERT INTO t VALUES(1)");
  EXPECT_TRUE(sql::Eventually([&] { return volume_.waits() > 0; }));
  EXPECT_OK(Kill(Await("running").id()));
  EXPECT_TRUE(IsOutcomeUnknown(commit.get()));
  volume_.SetAutomatic(true);
  EXPECT_EQ(One(*session_, "SELECT count(*) FROM t"), "1");
}

TEST_P(SessionAdminTest, ATimeLimitBelongsToARequestOrASession) {
  const Request limited{.statements = {{kEndless}}, .max_execution_time = absl::Microseconds(10)};
  EXPECT_TRUE(absl::IsDeadlineExceeded(session_->Execute(limited).status()));
  EXPECT_EQ(One(*session_, "PRAGMA max_execution_time"), "0");
  const Request script{
      .statements = {{.sql = std::string("pragma main.MAX_EXECUTION_TIME(20);") + kEndless,
                      .is_script = true}}};
  EXPECT_TRUE(absl::IsDeadlineExceeded(session_->Execute(script).status()));
  EXPECT_EQ(One(*session_, "PRAGMA max_execution_time"), "20");
  EXPECT_EQ(One(*client_.NewSession(), "PRAGMA max_execution_time"), "0");
  for (const std::string value : {"-1", "soon", "1 2", "4294967296"}) {
    const auto set = session_->Execute("PRAGMA max_execution_time = " + value);
    EXPECT_TRUE(absl::IsInvalidArgument(set.status())) << value;
  }
}

INSTANTIATE_TEST_SUITE_P(All, SessionAdminTest, kWays, NameOf);

}  // namespace
}  // namespace sextant::client
