// Tests of READ COMMITTED and REPEATABLE READ.
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

class IsolationTest : public ConcurrentTest {
 protected:
  IsolationTest() { Do(b_, {"ALTER DATABASE SET mysql_isolation = on, foreign_keys = on"}); }

  Answer Run(const std::string& sql) {
    return a_.Run(Request{.statements = {{.sql = sql, .mysql = MysqlMode{.isolation = level_}}}});
  }
  // The rows of the last statement.
  std::string At(std::initializer_list<std::string> statements) {
    std::string shown;
    for (const std::string& sql : statements) {
      const Answer answer = Run(sql);
      EXPECT_EQ(answer.message(), "") << sql;
      shown = answer.rows();
    }
    return shown;
  }

  Isolation level_ = Isolation::kRepeatableRead;
};

TEST_F(IsolationTest, OnlyWithTheSettingAPlainReadCausesNoConflict) {
  for (const bool is_on : {true, false}) {
    Do(b_, {Text("ALTER DATABASE SET mysql_isolation = ", is_on ? "on" : "off")});
    for (const Isolation level :
         {Isolation::kReadCommitted, Isolation::kRepeatableRead, Isolation::kSerializable}) {
      level_ = level;
      At({"BEGIN CONCURRENT", "UPDATE t SET v = v + 1 WHERE id = 1", "SELECT count(*) FROM t"});
      Do(b_, {"INSERT INTO t(v) VALUES(0)"});
      EXPECT_EQ(Run("COMMIT").ok(), is_on && level != Isolation::kSerializable);
    }
  }
}

TEST_F(IsolationTest, ReadCommittedShowsEachCommit) {
  level_ = Isolation::kReadCommitted;
  At({"BEGIN CONCURRENT", "UPDATE t SET v = 11 WHERE id = 1",
      "SELECT v FROM t WHERE id > 2 FOR UPDATE"});
  Do(b_, {"UPDATE t SET v = 21 WHERE id = 2", "INSERT INTO t(v) VALUES(40)"});
  EXPECT_EQ(At({"SELECT v FROM t"}), "11;21;30;40;");
  At({"COMMIT"});
}

TEST_F(IsolationTest, RepeatableReadShowsItsSnapshotWithItsOwnRows) {
  Do(b_, {"CREATE TABLE log(k TEXT PRIMARY KEY, t REFERENCES t ON DELETE CASCADE, twice AS (2 * "
          "t)) WITHOUT ROWID",
          "CREATE TRIGGER g AFTER UPDATE ON t BEGIN REPLACE INTO log VALUES('k' || new.id, "
          "new.id); END",
          "INSERT INTO log VALUES('old', 3)"});
  EXPECT_EQ(At({"BEGIN CONCURRENT", "SELECT sum(v) FROM t"}), "60;");
  Do(b_, {"UPDATE t SET v = v + 1", "INSERT INTO t(v) VALUES(40)"});
  EXPECT_EQ(At({"UPDATE t SET v = v + 100 WHERE id = 1", "SELECT v FROM t"}), "111;20;30;");
  EXPECT_EQ(At({"SELECT v FROM t WHERE id = 2 FOR UPDATE"}), "21;");
  EXPECT_EQ(At({"DELETE FROM t WHERE id = 3", "SELECT * FROM log"}), "k1|1|2;");
  Do(b_, {"INSERT INTO t(v) VALUES(50)"});
  EXPECT_EQ(At({"SAVEPOINT s", "INSERT INTO t VALUES(9, 90)", "SELECT v FROM t"}), "111;20;90;");
  EXPECT_EQ(At({"ROLLBACK TO s", "UPDATE t SET v = 41 WHERE id = 4", "SELECT v FROM t"}),
            "111;20;41;");
  EXPECT_EQ(At({"DELETE FROM log", "SELECT count(*) FROM log"}), "0;");
  EXPECT_EQ(At({"COMMIT", "SELECT v FROM t"}), "111;21;41;50;");
  EXPECT_EQ(Do(b_, {"UPDATE t SET v = 0 WHERE id = 1", "SELECT count(*) FROM log"}), "1;");
}

TEST_F(IsolationTest, ARowWhoseChangeIsUndoneIsShownAsInTheSnapshot) {
  At({"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"UPDATE t SET v = v + 1"});
  EXPECT_EQ(At({"SAVEPOINT s", "UPDATE t SET v = 0 WHERE id = 1", "SAVEPOINT `S`", "RELEASE s",
                "SAVEPOINT u", "UPDATE t SET v = 0 WHERE id = 2", "ROLLBACK TO SAVEPOINT u;",
                "SELECT v FROM t"}),
            "0;20;30;");
  Do(b_, {"INSERT INTO t(v) VALUES(40)"});
  EXPECT_EQ(At({"DELETE FROM t WHERE id = 3", "ROLLBACK TO s", "SELECT v FROM t"}), "10;20;30;");
  EXPECT_FALSE(Run("UPDATE t SET id = 9").ok());
  EXPECT_EQ(At({"SELECT v FROM t"}), "10;20;30;");
}

TEST_F(IsolationTest, AnOwnRowDoesNotHideTheRowThatHadItsRowid) {
  Do(b_, {"CREATE TABLE u(k TEXT PRIMARY KEY, v)", "INSERT INTO u VALUES('a', 1), ('b', 2)"});
  At({"BEGIN CONCURRENT", "SELECT * FROM u"});
  Do(b_, {"DELETE FROM u WHERE k = 'b'", "INSERT INTO u VALUES('z', 9)"});
  EXPECT_EQ(At({"UPDATE u SET v = 0", "SELECT * FROM u"}), "a|0;b|2;z|0;");
  EXPECT_EQ(At({"UPDATE u SET k = 'y' WHERE k = 'z'", "SELECT * FROM u"}), "a|0;b|2;y|0;");
}

TEST_F(IsolationTest, OnlyTheCommitReportsThatTheSourceOfAShownWriteHasChanged) {
  level_ = Isolation::kReadCommitted;
  const std::string read = "SELECT v FROM t WHERE id = 1";
  At({"BEGIN CONCURRENT", "UPDATE t SET v = (SELECT v FROM t WHERE id = 2) WHERE id = 1", read});
  Do(b_, {"UPDATE t SET v = 21 WHERE id = 2"});
  EXPECT_EQ(At({read}), "20;");
  EXPECT_FALSE(Run("COMMIT").ok());
}

TEST_F(IsolationTest, AReadThatHasLeftItsSnapshotSaysSo) {
  At({"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"CREATE TABLE u(v)", "INSERT INTO t(v) VALUES(40)"});
  At({"DELETE FROM t WHERE id = 1"});
  const Answer answer = Run("SELECT count(*) FROM t");
  EXPECT_EQ(answer.rows(), "3;");
  EXPECT_THAT(answer.results.at(0).warning,
              ::testing::HasSubstr("after the transaction's snapshot"));
}

// The replay would take the row that has come before it.
TEST_F(IsolationTest, NoOtherRowIsCommittedThanTheStatementHasWritten) {
  for (const bool is_shown : {true, false}) {
    At({"BEGIN CONCURRENT", "UPDATE t SET v = -1 WHERE id = (SELECT min(id) FROM t WHERE v > 0)"});
    if (is_shown) At({"SELECT id FROM t WHERE v = -1"});
    Do(b_, {"INSERT INTO t VALUES((SELECT min(id) FROM t) - 1, 5)"});
    EXPECT_TRUE(IsConflict(Run("COMMIT")));
  }
}

}  // namespace
}  // namespace sextant::sql
