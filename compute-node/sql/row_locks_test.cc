// Tests of row locks between sessions, and of the database settings.
#include <thread>

#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class RowLockTest : public ConcurrentTest {
 protected:
  // Starts the statement, and returns when some transaction waits for a row lock, or has done so.
  std::future<Answer> StartWaiting(SqlClient& client, const std::string& sql) {
    const uint64_t waits = totals().lock_waits;
    std::future<Answer> answer = client.Start(sql);
    EXPECT_TRUE(Eventually([&] {
      const auto machines = executor_->coordinator().access();
      for (uint64_t id = 1; id < 100; ++id) {
        if (machines->locks.IsWaiting(TransactionId(id))) return true;
      }
      return totals().lock_waits > waits;
    }));
    return answer;
  }
};

TEST_F(RowLockTest, ForUpdateWaitsAndThenShowsTheNewRow) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1 FOR UPDATE",
          "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2 FOR UPDATE"});
  auto waiting = StartWaiting(b_, "SELECT v FROM t WHERE id = 1 FOR UPDATE");
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().rows(), "11;");
  Do(b_, {"UPDATE t SET v = 12 WHERE id = 1", "COMMIT"});
}

TEST_F(RowLockTest, ASingleStatementWaitsOnlyForItsOwnRows) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1 FOR UPDATE",
          "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 0 WHERE id = 2"});
  EXPECT_EQ(totals().lock_waits, 0);
  auto waiting = StartWaiting(b_, "UPDATE t SET v = v * 2 WHERE id = 1 RETURNING v");
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().rows(), "22;");
}

TEST_F(RowLockTest, AnIdleHolderLosesItsLocksAndThenConflicts) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t FOR UPDATE", "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 0 WHERE id = 1", "UPDATE t SET v = 0 WHERE id = 2"});
  EXPECT_EQ(totals().lock_waits, 1);
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
}

TEST_F(RowLockTest, AStatementThatCausedAConflictLocksItsRow) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1", "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 0 WHERE id = 1"});
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2", "UPDATE t SET v = 21 WHERE id = 2",
          "COMMIT", "BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 3",
          "UPDATE t SET v = 31 WHERE id = 3"});
  Do(b_, {"BEGIN CONCURRENT"});
  auto waiting = StartWaiting(b_, "SELECT v FROM t WHERE id = 3");
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().rows(), "31;");
}

TEST_F(RowLockTest, AReaderWithLearnedLocksKeepsItsSnapshot) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1", "DELETE FROM t"});
  Do(b_, {"UPDATE t SET v = v + 1"});
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
  Do(a_, {"BEGIN CONCURRENT", "SELECT sum(v) FROM t"});
  Do(b_, {"UPDATE t SET v = v + 1"});
  EXPECT_EQ(Do(a_, {"SELECT v FROM t WHERE id = 2"}), "21;");
  Do(a_, {"COMMIT"});
}

TEST_F(RowLockTest, WithTheSettingThreadsThatChangeTheirOwnRowsSeeNoError) {
  Do(a_, {"ALTER DATABASE SET concurrent_transactions = on", "DELETE FROM t", "BEGIN DEFERRED",
          "INSERT INTO t VALUES(99, 0)"});  // stays open
  std::vector<std::thread> threads;
  for (int id = 0; id < 10; ++id) {
    threads.emplace_back([this, id] {
      SqlClient client(*executor_);
      Do(client, {Text("INSERT INTO t VALUES(", id, ", 0)")});
      for (int round = 1; round <= 30; ++round) {
        Do(client,
           {id % 2 == 0 ? "BEGIN" : "BEGIN DEFERRED", Text("SELECT v FROM t WHERE id = ", id),
            Text("UPDATE t SET v = ", round, " WHERE id = ", id), "COMMIT"});
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT sum(v) FROM t"}), "300;");
}

using SettingsTest = ConcurrentTest;

TEST_F(SettingsTest, OnlyTheSettingMakesAPlainBeginConcurrent) {
  for (const bool is_on : {false, true, false}) {
    Do(b_, {Text("ALTER DATABASE SET concurrent_transactions = ", is_on ? "ON" : "off")});
    Do(a_, {"BEGIN IMMEDIATE"});
    EXPECT_EQ(HasWriteLock(a_), !is_on);
    Do(a_, {"COMMIT", "BEGIN EXCLUSIVE"});
    EXPECT_TRUE(HasWriteLock(a_));
    Do(a_, {"COMMIT"});
    EXPECT_TRUE(a_.Run(MakeRequest({"BEGIN", "DELETE FROM t", "COMMIT"})).ok());
  }
  EXPECT_EQ(totals().concurrent, 1);
}

TEST_F(SettingsTest, ForeignKeysAreCheckedUnlessASessionSaysOtherwise) {
  Do(a_, {"CREATE TABLE child(parent REFERENCES t)", "CREATE TEMP TABLE keeps_connection(a)",
          "INSERT INTO child VALUES(9)"});
  Do(b_, {"ALTER DATABASE SET foreign_keys = on", "VACUUM"});
  EXPECT_THAT(a_.Run("INSERT INTO child VALUES(9)").message(), HasSubstr("FOREIGN KEY"));
  Do(a_, {"PRAGMA foreign_keys = OFF", "CREATE TABLE other(a)", "INSERT INTO child VALUES(9)"});
  EXPECT_EQ(Do(b_, {"PRAGMA foreign_keys"}), "1;");
  EXPECT_EQ(Do(b_, {"PRAGMA integrity_check"}), "ok;");
}

TEST_F(SettingsTest, NothingElseChangesThem) {
  Do(a_, {"ALTER DATABASE SET foreign_keys = on"});
  for (const char* sql :
       {"DELETE FROM sqlite_sextant_settings", "DROP TABLE sqlite_sextant_settings",
        "ALTER DATABASE SET foreign_keys = maybe", "ALTER DATABASE SET x = on",
        "CREATE TABLE sqlite_other(a)"}) {
    EXPECT_FALSE(a_.Run(sql).ok()) << sql;
  }
  Request request = MakeRequest({"ALTER DATABASE SET foreign_keys = off"});
  request.role = auth::Role::kWriter;
  EXPECT_THAT(a_.Run(request).message(), HasSubstr("only an admin"));
  EXPECT_EQ(Do(a_, {kSelectSettingsOn}), "foreign_keys;");
}

}  // namespace
}  // namespace sextant::sql
