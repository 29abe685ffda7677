// Tests of row locks between sessions, and of the database settings.
#include <array>
#include <thread>

#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class RowLockTest : public ConcurrentTest {
 protected:
  // Whether another transaction could lock all these rows of the table at once.
  bool IsFree(const std::string& rows, const char* clause = "FOR UPDATE") {
    const Answer answer = c_.Run(Text("SELECT 1 FROM ", rows, " ", clause, " NOWAIT"));
    EXPECT_TRUE(answer.ok() || answer.error->mysql_number == 3572) << answer.message();
    return answer.ok();
  }
  static Request Named(LockCall::Function function) {
    return {.statements = {
                LockCall{.function = function, .name = "n", .timeout_ms = -1}.ToStatement()}};
  }

  SqlClient c_{*executor_};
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

TEST_F(RowLockTest, AWriteWaitsForRowsAndUniqueValuesAndThenRunsAgain) {
  Do(a_, {"CREATE TABLE u(k TEXT COLLATE NOCASE, g AS (1), n, UNIQUE(n, k))",
          "CREATE TABLE w(v, k PRIMARY KEY) WITHOUT ROWID",
          "CREATE TABLE x(k TEXT COLLATE sextant_uca_400 UNIQUE)"});
  const std::array<std::string, 3> cases[] = {
      {"INSERT INTO x VALUES('Maße')", "INSERT INTO x VALUES('masse ')",
       "UNIQUE constraint failed: x.k"},
      {"INSERT INTO u VALUES('a', 1)", "INSERT INTO u VALUES('A', 1.0)",
       "UNIQUE constraint failed: u.n, u.k"},
      {"INSERT INTO t VALUES(7, 0)",
       "INSERT INTO t VALUES(7, 0) ON CONFLICT DO UPDATE SET v = 5 RETURNING v", "5;"},
      {"INSERT INTO w VALUES(1, 'k')", "INSERT OR IGNORE INTO w VALUES(2, 'k') RETURNING v", ""},
      {"UPDATE w SET v = v + 1", "UPDATE w SET v = v * 10 RETURNING v", "20;"},
      {"REPLACE INTO t VALUES(1, 50)", "UPDATE t SET v = 0 WHERE v = 10 RETURNING id", ""},
      {"DELETE FROM t", "UPDATE t SET v = 0 WHERE id = 2 RETURNING id", ""}};
  for (const auto& [first, second, shown] : cases) {
    Do(a_, {"BEGIN CONCURRENT", first});
    Do(b_, {"BEGIN CONCURRENT"});
    auto waiting = StartWaiting(b_, second);
    Do(a_, {"COMMIT"});
    const Answer answer = waiting.get();
    EXPECT_EQ(answer.message() + answer.rows(), shown) << second;
    Do(b_, {"COMMIT"});
  }
}

TEST_F(RowLockTest, AStatementWorksOnRowsThatWereCommittedAfterTheSnapshot) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 3"});
  Do(b_, {"UPDATE t SET v = 15 WHERE id = 1"});
  EXPECT_EQ(Do(a_, {"UPDATE t SET v = v + 1 WHERE id = 1 RETURNING v"}), "16;");
  Do(b_, {"INSERT INTO t VALUES(4, 40)"});
  EXPECT_EQ(Do(a_, {"SELECT v FROM t WHERE id = 4 FOR UPDATE"}), "40;");
  Do(b_, {"INSERT INTO t VALUES(5, 50)"});
  EXPECT_EQ(Do(a_, {"DELETE FROM t WHERE id = 5 RETURNING v"}), "50;");
  Do(b_, {"DELETE FROM t WHERE id = 2"});
  Do(a_, {"INSERT INTO t VALUES(2, 0)", "COMMIT"});
}

TEST_F(RowLockTest, AWaitThatTimesOutUndoesOnlyItsStatement) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 3 FOR UPDATE"});
  Do(b_, {"BEGIN CONCURRENT", "UPDATE t SET v = 11 WHERE id = 1"});
  Request all = MakeRequest({"UPDATE t SET v = 0"});
  all.timeout = absl::Milliseconds(50);
  const Answer answer = b_.RunInTime(all);
  EXPECT_THAT(answer.message(), HasSubstr("waiting for a row lock"));
  EXPECT_EQ(Do(b_, {"COMMIT", "SELECT v FROM t"}), "11;20;30;");
  EXPECT_FALSE(IsFree("t WHERE id = 3"));
}

TEST_F(RowLockTest, ADeadlockFailsAtOnceAlsoThroughANamedLock) {
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE id = 1"});
  Do(b_, {"BEGIN CONCURRENT", "UPDATE t SET v = 1 WHERE id = 2"});
  auto waiting = StartWaiting(a_, "UPDATE t SET v = v + 1 WHERE id = 2");
  EXPECT_TRUE(IsConflict(b_.Run("DELETE FROM t WHERE id = 1")));
  EXPECT_EQ(waiting.get().message(), "");
  Do(b_, {"ROLLBACK"});
  EXPECT_EQ(b_.Run(Named(LockCall::kGet)).rows(), "1;");
  waiting = StartWaiting(b_, "UPDATE t SET v = 5 WHERE id = 1");
  EXPECT_TRUE(IsConflict(a_.Run(Named(LockCall::kGet))));
  EXPECT_EQ(waiting.get().message(), "");
  Do(a_, {"ROLLBACK", "BEGIN"});
  waiting = StartWaiting(a_, Named(LockCall::kGet));  // with the write lock
  const Answer answer = b_.Run("DELETE FROM t");
  EXPECT_TRUE(IsConflict(answer));
  EXPECT_FALSE(answer.in_transaction);
  b_.Run(Named(LockCall::kRelease));
  EXPECT_EQ(waiting.get().rows(), "1;");
  a_.Run(Named(LockCall::kRelease));
}

TEST_F(RowLockTest, ALockingReadLocksTheRowsOfItsQuery) {
  Do(a_, {"CREATE TABLE w(k TEXT PRIMARY KEY, t) WITHOUT ROWID",
          "INSERT INTO w VALUES('a', 1), ('b', 2)", "CREATE VIEW all_t AS SELECT * FROM t",
          "BEGIN CONCURRENT",
          "SELECT count(*) FROM w JOIN t x ON x.id = w.t WHERE x.v = 10 FOR UPDATE"});
  EXPECT_FALSE(IsFree("t WHERE id = 1", "FOR SHARE") || IsFree("w WHERE k = 'a'"));
  EXPECT_TRUE(IsFree("t WHERE id > 1") && IsFree("w WHERE k = 'b'"));
  Do(a_, {"SELECT k FROM w WHERE t = (SELECT id FROM t WHERE v = 20 FOR SHARE)"});
  EXPECT_TRUE(IsFree("t WHERE id = 2", "FOR SHARE") && IsFree("w WHERE k = 'b'"));
  EXPECT_FALSE(IsFree("t WHERE id = 2"));
  Do(a_, {"SELECT * FROM all_t WHERE id = 3 FOR UPDATE"});
  EXPECT_FALSE(IsFree("all_t WHERE id = 3"));
}

TEST_F(RowLockTest, AClauseThatNamesNoTableOfItsQueryIsRefused) {
  for (const char* sql :
       {"SELECT 1 FROM t FOR UPDATE OF u", "SELECT 1 FROM t x FOR UPDATE OF x, t"})
    EXPECT_THAT(a_.Run(sql).message(), HasSubstr("which is no table or alias of its query"));
}

TEST_F(RowLockTest, SkipLockedGivesEachWorkerItsOwnJob) {
  const std::string next =
      "SELECT id FROM t WHERE v > 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED";
  EXPECT_EQ(Do(a_, {"BEGIN CONCURRENT", next}), "1;");
  EXPECT_EQ(
      Do(b_, {"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE id = (" + next + ") RETURNING id"}),
      "2;");
  EXPECT_EQ(Do(c_, {"DELETE FROM t WHERE id = (" + next + ") RETURNING id"}), "3;");
  EXPECT_EQ(Do(c_, {next}), "");
  Do(a_, {"ROLLBACK"});
  EXPECT_EQ(Do(b_, {"COMMIT", "SELECT * FROM t"}), "1|10;2|0;");
}

TEST_F(RowLockTest, TheClauseDoesNotMakeAQuerySortAndLockAllRows) {
  Do(a_, {"CREATE TABLE jobs(id INT NOT NULL PRIMARY KEY, state)",
          "INSERT INTO jobs VALUES(1, 7), (2, 7)"});
  const std::string next =
      "SELECT id FROM jobs WHERE state = 7 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED";
  EXPECT_EQ(Do(a_, {"BEGIN CONCURRENT", next}), "1;");
  EXPECT_EQ(Do(b_, {"BEGIN CONCURRENT", next}), "2;");
}

TEST_F(RowLockTest, WorkersOfAQueueLeaveFinishedJobsUnlocked) {
  const std::string next = "SELECT id FROM t WHERE v > 0 ORDER BY id LIMIT 1 FOR UPDATE";
  Do(a_, {"BEGIN CONCURRENT", next, "UPDATE t SET v = 0 WHERE id = 1"});
  Do(b_, {"BEGIN CONCURRENT"});
  auto waiting = StartWaiting(b_, next);
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().rows(), "2;");
  EXPECT_TRUE(IsFree("t WHERE id = 1"));
}

TEST_F(RowLockTest, NoRowIsSentBeforeItIsLocked) {
  for (const std::string sql : {"SELECT v FROM t FOR UPDATE", "UPDATE t SET v = v RETURNING v"}) {
    Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 33 - v WHERE id = 3"});
    Request request = MakeRequest({"BEGIN CONCURRENT", sql});
    request.max_rows_per_response = 1;
    auto waiting = StartWaiting(b_, request);
    const std::string rows = Do(a_, {"COMMIT", "SELECT v FROM t"});
    EXPECT_EQ(waiting.get().rows(), rows);
    Do(b_, {"COMMIT"});
  }
}

TEST_F(RowLockTest, ATransactionWithinOneRequestGivesWay) {
  Request atomic = MakeRequest({"UPDATE t SET v = v + 1 WHERE id = 2 RETURNING v",
                                "UPDATE t SET v = v * 2 WHERE id = 1 RETURNING v"});
  Request script = MakeRequest(
      {Text("BEGIN;", atomic.statements[0].sql, ";", atomic.statements[1].sql, "; COMMIT")},
      /*is_script=*/true);
  atomic.is_atomic = true;
  for (const Request& request : {atomic, script}) {
    Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 7 WHERE id = 1"});
    auto waiting = StartWaiting(b_, request);
    Do(a_, {"UPDATE t SET v = 100 WHERE id = 2", "COMMIT"});
    EXPECT_EQ(waiting.get().rows(), "101;14;");
  }
}

// Each of them could pass the row that it has waited for to a third, which another one needs next.
TEST_F(RowLockTest, TransactionsThatGiveWayToEachOtherAllEnd) {
  const std::string one = "UPDATE t SET v = v + 1 WHERE id = 1";
  const std::string two = "UPDATE t SET v = v + 1 WHERE id = 2";
  const auto whole = [](bool is_atomic, const std::string& first, const std::string& second) {
    Request request =
        is_atomic ? MakeRequest({first, second}) : MakeRequest({"BEGIN", first, second, "COMMIT"});
    request.is_atomic = is_atomic;
    return request;
  };
  SqlClient d(*executor_);
  for (const bool is_atomic : {true, false}) {
    Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE id IN (1, 2)"});
    std::array waiting = {StartWaiting(b_, whole(is_atomic, one, two)),
                          StartWaiting(c_, whole(is_atomic, two, one)),
                          StartWaiting(d, whole(is_atomic, one, two))};
    const auto waits_before = totals().lock_waits;
    Do(a_, {"COMMIT"});
    for (auto& answer : waiting) EXPECT_EQ(answer.get().message(), "");
    EXPECT_EQ(Do(a_, {"SELECT v FROM t WHERE id IN (1, 2)"}), "3;3;");
    // Each waits for its first row, and at most once more for both. The opposite orders can meet in
    // one deadlock, whose victim waits again.
    EXPECT_LE(totals().lock_waits - waits_before, 3 * (1 + 2) + 1);
  }
}

// Each needs the row that the next one takes first.
TEST_F(RowLockTest, TransactionsThatGiveWayInARingAllEnd) {
  const auto add = [](int id) { return Text("UPDATE t SET v = v + 1 WHERE id = ", id); };
  const auto whole = [&add](int first, int second, int third) {
    return MakeRequest({"BEGIN", add(first), add(second), add(third), "COMMIT"});
  };
  SqlClient d(*executor_);
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 0"});
  std::array waiting = {StartWaiting(b_, whole(1, 2, 3)), StartWaiting(c_, whole(2, 3, 1)),
                        StartWaiting(d, whole(3, 1, 2))};
  Do(a_, {"COMMIT"});
  for (auto& answer : waiting) EXPECT_EQ(answer.get().message(), "");
  EXPECT_EQ(Do(a_, {"SELECT v FROM t"}), "3;3;3;");
}

// Both have given way, and take their rows in opposite orders. The older one closes the cycle.
TEST_F(RowLockTest, TheTransactionThatGaveWayFirstWinsADeadlock) {
  const auto append = [](int digit, const char* order) {
    return Text("WITH ids(id) AS (VALUES ", order, ") INSERT INTO t SELECT id, 0 FROM ids WHERE 1 ",
                "ON CONFLICT DO UPDATE SET v = v * 10 + ", digit);
  };
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2 FOR UPDATE"});
  auto older = StartWaiting(b_, append(1, "(1), (2), (3)"));
  auto younger = StartWaiting(c_, append(2, "(3), (1)"));
  Do(a_, {"COMMIT"});
  EXPECT_EQ(older.get().message() + younger.get().message(), "");
  EXPECT_EQ(Do(a_, {"SELECT v FROM t"}), "1012;201;3012;");
}

TEST_F(RowLockTest, AnOpenHolderOfTheWriteLockPassesNoRowLockAndKeepsItsOwn) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1 FOR UPDATE"});
  Do(b_, {"BEGIN", "UPDATE t SET v = 0 WHERE id = 2"});
  EXPECT_FALSE(IsFree("t WHERE id = 2"));
  auto waiting = StartWaiting(b_, "UPDATE t SET v = 0 WHERE id = 1");
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().message(), "");
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 1 WHERE id = 3"});
  waiting = StartWaiting(b_, "UPDATE t SET v = 0 WHERE id = 3");
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(Do(b_, {"COMMIT", "SELECT sum(v) FROM t"}), "0;");
}

TEST_F(RowLockTest, AWriteOfVeryManyRowsLocksItsTable) {
  Do(a_,
     {Text(
          "INSERT INTO t(v) WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT ",
          RowWatch::kMaxRowsOfTable + 10, ") SELECT 0 FROM n"),
      "BEGIN CONCURRENT", "SELECT v FROM t ORDER BY id DESC LIMIT 1 FOR UPDATE"});
  auto waiting = StartWaiting(b_, "UPDATE t SET v = v + 1");
  Do(a_, {"UPDATE t SET v = 5 WHERE id = (SELECT max(id) FROM t)", "COMMIT"});
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(Do(a_, {"SELECT v FROM t ORDER BY id DESC LIMIT 1"}), "6;");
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
  EXPECT_THAT(a_.Run(request).message(), HasSubstr("as an admin"));
  EXPECT_EQ(Do(a_, {kSelectSettingsOn}), "foreign_keys;");
}

}  // namespace
}  // namespace sextant::sql
