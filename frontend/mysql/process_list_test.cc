// SHOW PROCESSLIST, KILL and the time limit at MySQL's port, on a volume in memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>

#include "common/auth/user_registry.h"
#include "common/base/text.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ProcessListTest : public FrontendTest {
 protected:
  using Client = std::unique_ptr<mysql::MysqlClient>;
  static constexpr char kEndless[] =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
  static constexpr char kEndlessInsert[] =
      "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
      "SELECT max(i) FROM n";

  ProcessListTest() {
    SetUsers(/*has_ann=*/true);
    sessions_.SetAuthenticator(&users_);
    Listen(MysqlOptions{.sessions = &sessions_, .authenticator = &users_});
    Open(options_);
    ada_ = Connect("ada");
    ann_ = Connect("ann");
    ann_id_ = *ann_->Query("SELECT CONNECTION_ID()").rows.at(0).at(0);
    EXPECT_EQ(ann_->Query("CREATE TABLE t(a)").text(), "");
  }

  void SetUsers(bool has_ann) {
    const auth::SecretHashes secret = auth::HashSecret("secret");
    users_.SetUsers({{"ada", auth::Role::kAdmin, secret},
                     {"bob", auth::Role::kWriter, secret},
                     {has_ann ? "ann" : "eve", auth::Role::kWriter, secret}});
  }
  void Reopen() {
    Close();
    Open(options_);
  }
  Client Connect(const std::string& user) const {
    auto client = std::make_unique<mysql::MysqlClient>(server_->address(), kPatience);
    EXPECT_EQ(client->LogIn({.user = user, .password = "secret"}).text(), "");
    return client;
  }
  // Returns when the list shows that the statement runs.
  std::future<mysql::Reply> StartAsAnn(const std::string& sql) {
    EXPECT_TRUE(sql::Eventually([&] { return AnnsCommand() == "Sleep"; }));
    auto reply = std::async(std::launch::async, [this, sql] { return ann_->Query(sql); });
    EXPECT_TRUE(sql::Eventually([&] { return AnnsCommand() == "Query"; }));
    return reply;
  }
  std::string AnnsCommand() {
    for (const auto& row : ada_->Query("SHOW PROCESSLIST").rows) {
      if (row.at(0) == ann_id_) return *row.at(4);
    }
    return "";
  }
  bool IsLockHeld() {
    return ada_->Query("SHOW PROCESSLIST").text().find("write lock") != std::string::npos;
  }

  // No limit of the server ends anything within a test.
  sql::SqlOptions options_{.threads = 1,
                           .default_timeout = absl::Hours(1),
                           .idle_write_limit = absl::Hours(1),
                           .idle_read_limit = absl::Hours(1)};
  auth::UserRegistry users_{/*needs_login=*/false, [] { return Instant(); }};
  Client ada_, ann_;
  std::string ann_id_;
};

TEST_F(ProcessListTest, AUserSeesAndKillsOnlyTheirOwnSessions) {
  ann_->Query("BEGIN");
  ann_->Query("INSERT INTO t VALUES('private')");
  const std::string all = ada_->Query("SHOW FULL PROCESSLIST").text();
  EXPECT_THAT(all, HasSubstr(ann_id_ + "|ann|127.0.0.1:"));
  EXPECT_THAT(all, ::testing::ContainsRegex(
                       R"(holds the write lock for [0-9]+ s\|INSERT INTO t VALUES \(\?\);)"));
  EXPECT_THAT(all, Not(HasSubstr("private")));
  const Client bob = Connect("bob"), also_ann = Connect("ann");
  EXPECT_EQ(bob->Query("SHOW PROCESSLIST").rows.size(), 1u);
  EXPECT_THAT(also_ann->Query("SHOW PROCESSLIST").text(), HasSubstr("VALUES ('private')"));
  EXPECT_EQ(bob->Query("KILL " + ann_id_).error, 1095);
  EXPECT_EQ(bob->Query("KILL QUERY " + ann_id_).error, 1095);
  EXPECT_EQ(ada_->Query("KILL 0").error, 1094);
  EXPECT_EQ(ada_->Query(Text("KILL ", std::stoull(ann_id_) + (1ull << 32))).error, 1094);
  EXPECT_EQ(ada_->Query("KILL ann").error, 1064);
  EXPECT_EQ(ann_->Query("SELECT count(*) FROM t").text(), "1;");

  std::string id;
  mysql::AppendInteger(std::stoull(ann_id_), 4, &id);
  EXPECT_EQ(also_ann->Command(/*COM_PROCESS_KILL*/ '\x0c', id).text(), "");
  EXPECT_EQ(ann_->Query("COMMIT").text(), "1927 the session was killed by the user ann");
  EXPECT_TRUE(ann_->IsClosed());
  EXPECT_EQ(
      bob->Query("INSERT INTO t VALUES(2) RETURNING (SELECT count(*) FROM t WHERE a <> 2)").text(),
      "0;");
  EXPECT_EQ(bob->Query("KILL CONNECTION_ID()").error, 1927);
}

TEST_F(ProcessListTest, KillQueryKeepsTheTransactionWhenAllSessionsAreTaken) {
  options_.max_sessions = 1;
  Reopen();
  ann_->Query("BEGIN");
  ann_->Query("INSERT INTO t VALUES(1)");
  auto running = StartAsAnn(kEndless);
  EXPECT_THAT(Connect("bob")->Query("SELECT 1").message, HasSubstr("too many SQL sessions"));
  EXPECT_EQ(Connect("ann")->Query("KILL QUERY " + ann_id_).text(), "");
  EXPECT_EQ(running.get().text(), "1317 the statement was killed by the user ann");
  ASSERT_TRUE(sql::Eventually([&] { return AnnsCommand() == "Sleep"; }));
  EXPECT_EQ(ada_->Query("KILL QUERY " + ann_id_).text(), "") << "nothing runs, nothing is stopped";
  EXPECT_EQ(ann_->Query("COMMIT").text(), "");
  EXPECT_EQ(ann_->Query("SELECT a FROM t").text(), "1;");
}

TEST_F(ProcessListTest, KillQueryEndsAWaitForTheWriteLock) {
  const Client bob = Connect("bob");
  bob->Query("BEGIN");
  auto waiting = StartAsAnn("INSERT INTO t VALUES(1)");
  ASSERT_TRUE(sql::Eventually([&] { return write_lock_.waiting() == 1; }));
  const std::string holder = *bob->Query("SELECT CONNECTION_ID()").rows.at(0).at(0);
  EXPECT_THAT(ada_->Query("SHOW PROCESSLIST").text(),
              HasSubstr("waits for the write lock of " + holder));
  write_lock_.progress().SetPhase(compute::WriteProgress::Phase::kStaging, 4 << 20);
  write_lock_.progress().Advance(1 << 20);
  EXPECT_TRUE(sql::Eventually([&] {
    return service_.sessions().DescribeLongHold().ends_with(
        " s (committing 1 MiB of 4 MiB), idle, 1 waiting");
  }));
  EXPECT_THAT(service_.sessions().DescribeLongHold(), HasSubstr("session " + holder + " holds"));
  ada_->Query("KILL QUERY " + ann_id_);
  EXPECT_EQ(waiting.get().error, 1317);
  bob->Query("COMMIT");
  EXPECT_EQ(ann_->Query("SELECT count(*) FROM t").text(), "0;");
}

TEST_F(ProcessListTest, AKilledCommitIsNeverReportedAsRolledBack) {
  for (const std::string kill : {"KILL QUERY ", "KILL "}) {
    ann_->Query("BEGIN");
    ann_->Query("INSERT INTO t VALUES(1)");
    volume_.SetAutomatic(false);
    auto commit = StartAsAnn("COMMIT");
    ASSERT_TRUE(sql::Eventually([&] { return volume_.waits() > 0; }));
    EXPECT_EQ(ada_->Query(kill + ann_id_).text(), "");
    if (kill == "KILL ") commit.wait();
    volume_.SetAutomatic(true);
    EXPECT_EQ(commit.get().error, kill == "KILL " ? 1180 : 0);
  }
  EXPECT_EQ(ada_->Query("SELECT count(*) FROM t").text(), "2;");
}

TEST_F(ProcessListTest, TheRunningStatementOfARemovedUserIsDenied) {
  auto running = StartAsAnn(kEndlessInsert);
  SetUsers(/*has_ann=*/false);
  sessions_.EndRevoked();
  const mysql::Reply denied = running.get();
  EXPECT_EQ(denied.error, 1045);
  EXPECT_THAT(denied.message, HasSubstr("the user ann was removed"));
}

TEST_F(ProcessListTest, AKilledClientThatTakesNoRowsLosesTheWriteLock) {
  ann_->Query("BEGIN");
  ann_->Write(
      "\x03WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
      "SELECT zeroblob(30000000) FROM n",
      0);
  ann_->Read();  // the first row is being sent, and no socket buffer holds it
  ada_->Query("KILL " + ann_id_);
  EXPECT_EQ(ada_->Query("INSERT INTO t VALUES(1)").text(), "");
}

// TLS sends close_notify before it closes, and MySQL's clients send COM_QUIT.
TEST_F(ProcessListTest, AClientThatLeavesWithUnreadBytesEndsItsStatement) {
  ann_->Write(Text("\x03", kEndlessInsert), 0);
  ASSERT_TRUE(sql::Eventually([&] { return IsLockHeld(); }));
  ann_->Write("\x01", 0);
  ann_.reset();
  EXPECT_EQ(ada_->Query("INSERT INTO t VALUES(1)").text(), "");
}

TEST_F(ProcessListTest, ALockTimeoutNamesTheHolder) {
  options_.default_timeout = absl::Milliseconds(500);
  Reopen();
  ASSERT_TRUE(sql::Eventually([&] { return ann_->Query("SELECT 1").error == 0; }));
  ASSERT_EQ(ann_->Query("BEGIN").text(), "");
  const mysql::Reply late = ada_->Query("INSERT INTO t VALUES(1)");
  EXPECT_EQ(late.error, 1205);
  EXPECT_THAT(late.message, HasSubstr(Text("session ", ann_id_, " of user ann has held")));
  EXPECT_THAT(late.message, HasSubstr("sextant session kill " + ann_id_));
}

TEST_F(ProcessListTest, ABeginThatTimesOutKeepsItsConnection) {
  options_.default_timeout = absl::Milliseconds(500);
  Reopen();
  ASSERT_TRUE(sql::Eventually([&] { return ann_->Query("BEGIN").error == 0; }));
  EXPECT_EQ(ada_->Query("BEGIN").error, 1205);
  ASSERT_TRUE(sql::Eventually([&] { return ann_->Query("ROLLBACK").error == 0; }));
  EXPECT_EQ(ada_->Query("INSERT INTO t VALUES(1)").error, 1213);  // it must not commit alone
  EXPECT_EQ(ada_->Query("ROLLBACK").text(), "");
  EXPECT_TRUE(
      sql::Eventually([&] { return ada_->Query("SELECT count(*) FROM t").text() == "0;"; }));
}

TEST_F(ProcessListTest, ATimeLimitStopsReadsAndWrites) {
  EXPECT_EQ(ann_->Query("SET max_execution_time = 20").text(), "");
  EXPECT_EQ(ann_->Query(kEndless).error, 3024);
  EXPECT_EQ(ann_->Query(kEndlessInsert).error, 3024);
  EXPECT_EQ(ann_->Query("SET SESSION max_statement_time = 0.03").text(), "");
  EXPECT_THAT(ann_->Query(kEndless).message, HasSubstr("after 30ms"));
  EXPECT_EQ(ann_->Query("SELECT @@max_execution_time, count(*) FROM t").text(), "30|0;");
  EXPECT_EQ(ada_->Query("PRAGMA max_execution_time").text(), "0;");
  EXPECT_EQ(ann_->Query("SET max_execution_time = -1").error, 1231);
  EXPECT_EQ(ann_->Query("SET GLOBAL max_execution_time = 1").error, 1235);
}

TEST_F(ProcessListTest, ASessionOverridesTheTimeLimitOfItsNode) {
  options_.max_execution_time = absl::Milliseconds(20);
  Reopen();
  const Client bob = Connect("bob");
  EXPECT_EQ(bob->Query("SELECT @@max_execution_time").text(), "20;");
  EXPECT_EQ(bob->Query(kEndless).error, 3024);
  bob->Query("SET max_execution_time = 0");
  EXPECT_EQ(bob->Query("PRAGMA max_execution_time").text(), "0;");
  bob->Query("SET max_execution_time = DEFAULT");
  EXPECT_EQ(bob->Query("PRAGMA max_execution_time").text(), "20;");
}

}  // namespace
}  // namespace sextant::frontend
