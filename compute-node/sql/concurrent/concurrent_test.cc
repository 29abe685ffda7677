// Tests of concurrent and deferred transactions: replays, conflicts, ids and limits.
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

TEST_F(ConcurrentTest, WritersOfOnePageAndOfOneCounterBothCommit) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1", "UPDATE t SET v = 11 WHERE id = 1",
          "UPDATE t SET v = v + 1 WHERE id = 3"});
  Do(b_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2", "UPDATE t SET v = 21 WHERE id = 2"});
  auto waiting = StartWaiting(b_, "UPDATE t SET v = v + 1 WHERE id = 3");
  EXPECT_FALSE(HasWriteLock(a_) || HasWriteLock(b_));
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(Do(b_, {"COMMIT", "SELECT v FROM t"}), "11;21;32;");
  EXPECT_EQ(totals().replays, 1);
}

TEST_F(ConcurrentTest, AChangedResultIsAConflictThatNamesItsStatement) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT count(*) FROM t WHERE v > 15", "DELETE FROM t WHERE id = 1"});
  Do(b_, {"INSERT INTO t(v) VALUES(40)"});
  const Answer answer = a_.Run("COMMIT");
  EXPECT_TRUE(IsConflict(answer));
  EXPECT_FALSE(answer.in_transaction);
  EXPECT_THAT(answer.message(), HasSubstr("SELECT count(*) FROM t WHERE v > ?"));
  EXPECT_EQ(Do(a_, {"SELECT count(*) FROM t"}), "4;");
  EXPECT_EQ(executor_->contention().Statements(run::Now()).at(0).conflicts, 1);
}

TEST_F(ConcurrentTest, CountsErrorsAndTheSchemaAreResultsToo) {
  const std::pair<std::string, std::string> cases[] = {
      {"UPDATE t SET v = 0 WHERE id > 3", "INSERT INTO t VALUES(4, 0)"},
      {"INSERT INTO t VALUES(2, 0)", "DELETE FROM t WHERE id = 2"},
      {"SELECT * FROM t WHERE id = 9", "ALTER TABLE t ADD w"},
      {"SELECT * FROM u", "CREATE TABLE u(a)"},
      {"SELECT * FROM pragma_user_version", "PRAGMA user_version = 5"}};
  for (const auto& [shown, change] : cases) {
    Do(a_, {"BEGIN CONCURRENT"});
    a_.Run(shown);
    Do(a_, {"UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(b_, {change});
    EXPECT_TRUE(IsConflict(a_.Run("COMMIT"))) << shown;
  }
}

TEST_F(ConcurrentTest, AReadThatWasStoppedIsValidatedAsFarAsItCame) {
  Request stopped = MakeRequest({"SELECT v, zeroblob((id - 1) * 2000000) FROM t"});
  stopped.max_rows_per_response = 1;
  stopped.max_row_bytes = 1000;
  for (const int changed : {3, 1}) {
    Do(a_, {"BEGIN CONCURRENT"});
    EXPECT_THAT(a_.Run(stopped).message(), HasSubstr("a row is larger"));
    Do(a_, {"INSERT INTO t(v) VALUES(0)"});
    Do(b_, {Text("UPDATE t SET v = 0 WHERE id = ", changed)});
    EXPECT_EQ(IsConflict(a_.Run("COMMIT")), changed == 1);
  }
}

TEST_F(ConcurrentTest, AFullTextSearchIsValidated) {
  Do(a_, {"CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f VALUES('one')", "BEGIN CONCURRENT",
          "SELECT count(*) FROM f('two')", "DELETE FROM t"});
  Do(b_, {"INSERT INTO f VALUES('two')"});
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
}

TEST_F(ConcurrentTest, ATransactionThatOnlyReadNeverFails) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"BEGIN", "UPDATE t SET v = 0"});
  EXPECT_EQ(Do(a_, {"SELECT sum(v) FROM t"}), "60;");
  Do(a_, {"COMMIT"});
}

TEST_F(ConcurrentTest, AReplaySeesTheSameChanceTimeAndLastRowid) {
  Do(a_, {"CREATE TABLE u(r DEFAULT (hex(randomblob(40))), at DEFAULT (julianday()), last)",
          "INSERT INTO t(v) VALUES(0)", "BEGIN CONCURRENT"});
  const std::string shown =
      Do(a_, {"INSERT INTO u(last) VALUES(last_insert_rowid()) RETURNING *", "SELECT * FROM u"});
  EXPECT_NE(Do(a_, {"SELECT random()"}), Do(a_, {"SELECT random()"}));
  const std::string then = Do(b_, {"SELECT julianday() || ''"});
  ASSERT_TRUE(Eventually([&] { return Do(b_, {"SELECT julianday() || ''"}) != then; }));
  Do(b_, {"DELETE FROM t"});
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT * FROM u"}), shown);
}

TEST_F(ConcurrentTest, NewRowsGetIdsOfTheirOwn) {
  for (const std::string columns :
       {"v", "id INTEGER PRIMARY KEY, v", "rowid TEXT, v",
        "id INTEGER PRIMARY KEY AUTOINCREMENT, v, w AS (v)", "id INTEGER PRIMARY KEY DESC, v"}) {
    Do(a_, {"DROP TABLE IF EXISTS u", "CREATE TABLE u(" + columns + ")",
            "CREATE TRIGGER g BEFORE INSERT ON u BEGIN SELECT 1; END", "BEGIN CONCURRENT",
            "INSERT INTO u(v) VALUES('a'), ('a')"});
    Do(b_, {"INSERT INTO u(v) VALUES('single')", "BEGIN CONCURRENT", "INSERT INTO u DEFAULT VALUES",
            "COMMIT"});
    EXPECT_EQ(Do(a_, {"COMMIT", "SELECT oid, v FROM u ORDER BY 1"}), "1|a;2|a;3|single;4|NULL;")
        << columns;
  }
}

TEST_F(ConcurrentTest, IdsAvoidThoseOfAnOpenPlainTransactionAndOfTheSequence) {
  Do(b_, {"CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT)", "INSERT INTO s VALUES(50)",
          "DELETE FROM s", "BEGIN", "INSERT INTO t(v) VALUES(40)"});
  EXPECT_EQ(Do(a_, {"BEGIN CONCURRENT", "INSERT INTO t(v) VALUES(50) RETURNING id"}), "5;");
  EXPECT_EQ(Do(a_, {"INSERT INTO s VALUES(NULL), (70), (NULL) RETURNING id"}), "51;70;71;");
  Do(b_, {"COMMIT"});
  Do(a_, {"COMMIT", "DELETE FROM t"});
  EXPECT_EQ(Do(a_, {"INSERT INTO t(v) VALUES(1) RETURNING id"}), "1;");
}

TEST_F(ConcurrentTest, AReplayedReplaceDoesNotOverwriteAnothersRow) {
  Do(b_, {"CREATE TABLE u(v)",
          "CREATE TRIGGER g AFTER INSERT ON u BEGIN INSERT INTO t(v) VALUES('c'); END"});
  Do(a_, {"BEGIN CONCURRENT", "REPLACE INTO t(v) VALUES('a')"});
  Do(b_, {"INSERT INTO t(v) SELECT 'b'", "DELETE FROM t WHERE id = 5"});
  auto waiting = StartWaiting(b_, "INSERT INTO u VALUES(1)");  // its trigger chooses the id 4
  Do(a_, {"COMMIT"});
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(Do(a_, {"SELECT v FROM t WHERE id > 3"}), "a;c;");
}

TEST_F(ConcurrentTest, TheRowsOfAQueryGetIdsInItsOrder) {
  Do(a_, {"BEGIN CONCURRENT", "INSERT INTO t(v) SELECT v + 1 FROM t WHERE id < 4 ORDER BY v DESC"});
  Do(b_, {"INSERT INTO t SELECT NULL, 'b'"});
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT * FROM t WHERE id > 3"}), "4|31;5|21;6|11;7|b;");
}

std::string CountTo(int rows) {
  return Text("WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT ", rows,
              ") SELECT count(*) FROM n");
}

TEST_F(ConcurrentTest, OnlyWhatCannotBeReplayedTakesTheWriteLock) {
  Do(b_, {"CREATE TABLE own(v)",
          "CREATE TRIGGER g BEFORE INSERT ON own WHEN new.v BEGIN INSERT INTO own VALUES(0); END"});
  const std::pair<std::string, bool> cases[] = {
      {"CREATE INDEX i ON own(v)", true},
      {"PRAGMA user_version = 1", true},
      {"INSERT INTO own VALUES(1)", true},
      {"UPDATE t SET v = length('" + std::string(TransactionRecord::kMaxBytes, 'x') +
           "') WHERE id = 3",
       true},
      {"UPDATE t SET v = (" + CountTo(200'000) + ") WHERE id = 3", false},
      {"INSERT INTO t(v) SELECT zeroblob(10000000)", false},
      {"CREATE TEMP TABLE scratch AS SELECT 1", false}};
  int64_t expected = 10;
  for (const auto& [sql, takes_lock] : cases) {
    Do(a_, {"BEGIN CONCURRENT", "SAVEPOINT s", "UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 2"});
    Do(a_, {sql});
    EXPECT_EQ(HasWriteLock(a_), takes_lock) << sql.substr(0, 40);
    ++expected;
    EXPECT_EQ(Do(a_, {"RELEASE s", "COMMIT", "SELECT v FROM t WHERE id < 3"}),
              Text(expected, ";", expected + 10, ";"));
  }
  EXPECT_EQ(Do(a_, {"SELECT * FROM scratch"}), "1;");
}

TEST_F(ConcurrentTest, ALongTransactionIsReplayedOnceAndDelaysNoWriter) {
  Do(a_, {"BEGIN CONCURRENT"});
  for (int i = 0; i < 300; ++i) {
    Do(a_, {"SELECT v FROM t WHERE id = 1", "INSERT INTO t(v) VALUES(0)"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 2"});
  }
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT count(*) FROM t"}), "303;");
  EXPECT_EQ(totals().replays, 1);
}

TEST_F(ConcurrentTest, ASlowQueryIsNeverReplayedUnderTheWriteLock) {
  const std::string slow = CountTo(1'000'000) + ", (SELECT 1 FROM t WHERE id = 1)";
  Do(b_, {"CREATE TABLE u(v)"});
  for (const std::string other : {"u", "t"}) {
    Do(a_, {"BEGIN CONCURRENT", slow, "INSERT INTO u VALUES(1)"});
    Do(b_, {"BEGIN", "INSERT INTO " + other + "(v) VALUES(2)"});
    auto commit = a_.Start("COMMIT");
    ASSERT_TRUE(Eventually([&] { return write_lock_.waiting() == 1; }));
    Do(b_, {"COMMIT"});
    EXPECT_EQ(commit.get().message().find("too slow") != std::string::npos, other == "t");
  }
  Do(a_, {"BEGIN CONCURRENT", slow, "INSERT INTO u VALUES(1)"});
  Do(b_, {"INSERT INTO t(v) VALUES(2)"});
  Do(a_, {"COMMIT"});  // it has caught up without the lock
}

TEST_F(ConcurrentTest, AfterAConflictMidwayNothingRunsUntilRollback) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"UPDATE t SET v = 0"});
  EXPECT_TRUE(IsConflict(a_.Run("CREATE TABLE u(a)")));
  EXPECT_TRUE(a_.Run("DELETE FROM t").is_rolled_back);
  EXPECT_FALSE(HasWriteLock(a_));
  EXPECT_EQ(Do(a_, {"ROLLBACK", "SELECT count(*) FROM t"}), "3;");
}

TEST_F(ConcurrentTest, ACommitThatGetsNoWriteLockRollsBack) {
  Do(a_, {"BEGIN CONCURRENT", "DELETE FROM t"});
  Do(b_, {"BEGIN"});
  Request commit = MakeRequest({"COMMIT"});
  commit.timeout = absl::Milliseconds(50);
  const Answer answer = a_.RunInTime(commit);
  EXPECT_THAT(answer.message(), HasSubstr("the transaction is rolled back"));
  EXPECT_FALSE(answer.in_transaction);
}

TEST_F(ConcurrentTest, ACommitThatViolatesADeferredKeyRollsBack) {
  Do(a_, {"ALTER DATABASE SET foreign_keys = on",
          "CREATE TABLE child(parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)",
          "BEGIN CONCURRENT", "INSERT INTO child VALUES(1)"});
  Do(b_, {"DELETE FROM t"});
  const Answer answer = a_.Run("COMMIT");
  EXPECT_THAT(answer.message(), HasSubstr("FOREIGN KEY"));
  EXPECT_FALSE(answer.in_transaction || HasWriteLock(a_));
}

TEST_F(ConcurrentTest, ScriptsAndTemporaryTablesAreReplayed) {
  EXPECT_EQ(a_.Script("CREATE TEMP TABLE t2(v); BEGIN CONCURRENT; INSERT INTO t2 VALUES(1); "
                      "SELECT v FROM t WHERE id = 1 FOR UPDATE; INSERT INTO t(v) VALUES(4);")
                .message(),
            "");
  Do(b_, {"INSERT INTO t(v) VALUES(5)"});
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT v FROM t2 UNION ALL SELECT v FROM t WHERE id > 3"}),
            "1;4;5;");
}

TEST_F(ConcurrentTest, ADeferredTransactionFailsOnlyIfItsResultsHaveChanged) {
  for (const std::string begin : {"BEGIN DEFERRED", "SAVEPOINT s"}) {
    Do(a_, {begin, "SELECT v FROM t WHERE id = 1"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 2"});
    Do(a_, {"UPDATE t SET v = v + 1 WHERE id = 3"});
    EXPECT_TRUE(HasWriteLock(a_));
    Do(a_, {begin == "SAVEPOINT s" ? "RELEASE s" : "COMMIT"});
  }
  Do(a_, {"BEGIN DEFERRED", "SELECT v FROM t WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 0"});
  EXPECT_TRUE(IsConflict(a_.Run("DELETE FROM t")));
  EXPECT_EQ(Do(a_, {"SELECT v FROM t"}), "10;22;32;");  // it goes on at its snapshot
}

}  // namespace
}  // namespace sextant::sql
