// Tests of concurrent and deferred transactions: replays, conflicts, ids and limits.
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

TEST_F(ConcurrentTest, WritersOfOnePageAndOfOneCounterBothCommit) {
  Do(a_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1", "UPDATE t SET v = 11 WHERE id = 1",
          "UPDATE t SET v = v + 1 WHERE id = 3"});
  Do(b_, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2", "UPDATE t SET v = 21 WHERE id = 2",
          "UPDATE t SET v = v + 1 WHERE id = 3"});
  EXPECT_FALSE(HasWriteLock(a_) || HasWriteLock(b_));
  Do(b_, {"COMMIT"});
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT v FROM t"}), "11;21;32;");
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
      {"UPDATE t SET v = 0 WHERE id = 3", "DELETE FROM t WHERE id = 3"},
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
  Do(a_, {"BEGIN CONCURRENT", "REPLACE INTO t(v) VALUES('a')"});
  Do(b_, {"INSERT INTO t(v) SELECT 'b'"});
  EXPECT_TRUE(IsConflict(a_.Run("COMMIT")));
  EXPECT_EQ(Do(a_, {"SELECT v FROM t WHERE id > 3"}), "b;");
}

TEST_F(ConcurrentTest, WhatCannotBeReplayedCheaplyTakesTheWriteLock) {
  Do(b_, {"CREATE TABLE own(v)",
          "CREATE TRIGGER g BEFORE INSERT ON own WHEN new.v BEGIN INSERT INTO own VALUES(0); END"});
  const std::string many =
      "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n "
      "LIMIT 200000) SELECT count(*) FROM n";
  int64_t expected = 10;
  for (const std::string& sql : std::vector<std::string>{
           "CREATE INDEX i ON own(v)", "INSERT INTO own SELECT 0", "PRAGMA user_version = 1",
           "INSERT INTO own VALUES(1)", "UPDATE t SET v = (" + many + ") WHERE id = 3",
           "UPDATE t SET v = '" + std::string(1 << 20, 'x') + "' WHERE id = 3"}) {
    Do(a_, {"BEGIN CONCURRENT", "SAVEPOINT s", "UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(a_, {sql});
    EXPECT_TRUE(HasWriteLock(a_)) << sql.substr(0, 40);
    EXPECT_EQ(Do(a_, {"RELEASE s", "COMMIT", "SELECT v FROM t WHERE id = 1"}),
              Text(expected += 2, ";"));
  }
}

TEST_F(ConcurrentTest, ALongTransactionTakesTheWriteLockOnlyIfItWrites) {
  Do(a_, {"BEGIN CONCURRENT"});
  for (int i = 0; i < 300; ++i) Do(a_, {"SELECT v FROM t WHERE id = 1"});
  EXPECT_FALSE(HasWriteLock(a_));
  Do(b_, {"DELETE FROM t WHERE id = 2"});
  Do(a_, {"DELETE FROM t WHERE id = 3"});
  EXPECT_TRUE(HasWriteLock(a_));
  Do(a_, {"COMMIT"});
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
