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

TEST_F(IsolationTest, ReadCommittedCommitsAWriteWhoseSourceHasChanged) {
  level_ = Isolation::kReadCommitted;
  const std::string read = "SELECT v FROM t WHERE id = 1";
  At({"BEGIN CONCURRENT", "UPDATE t SET v = (SELECT v FROM t WHERE id = 2) WHERE id = 1", read});
  Do(b_, {"UPDATE t SET v = 21 WHERE id = 2"});
  EXPECT_EQ(At({read}), "20;");
  EXPECT_EQ(At({"COMMIT", read}), "20;");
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

// The statement would now take the row that has come before it.
TEST_F(IsolationTest, NoOtherRowIsCommittedThanTheStatementHasWritten) {
  for (const bool is_shown : {true, false}) {
    At({"BEGIN CONCURRENT", "UPDATE t SET v = -1 WHERE id = (SELECT min(id) FROM t WHERE v > 0)"});
    if (is_shown) At({"SELECT id FROM t WHERE v = -1"});
    Do(b_, {"INSERT INTO t VALUES((SELECT min(id) FROM t) - 1, 5)"});
    EXPECT_TRUE(IsConflict(Run("COMMIT")));
  }
}

TEST_F(IsolationTest, ReadCommittedDeletesTheRowsThatItHadLocked) {
  level_ = Isolation::kReadCommitted;
  EXPECT_EQ(At({"BEGIN CONCURRENT", "SELECT id FROM t ORDER BY id LIMIT 2 FOR UPDATE"}), "1;2;");
  At({"DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY id LIMIT 2)"});
  Do(b_, {"INSERT INTO t VALUES(0, 0)"});
  EXPECT_EQ(At({"COMMIT", "SELECT id FROM t"}), "0;3;");
}

TEST_F(IsolationTest, RepeatableReadChecksItsRangesAtTheCommitEvenAfterACatchUp) {
  for (const char* range : {"DELETE FROM t WHERE v = 7", "UPDATE t SET v = 0 WHERE id = 7",
                            "SELECT v FROM t WHERE id = 7 FOR UPDATE"}) {
    At({"BEGIN CONCURRENT", range});
    Do(b_, {"INSERT INTO t VALUES(7, 7)"});
    At({"UPDATE t SET v = v + 1 WHERE v BETWEEN 10 AND 19"});
    EXPECT_TRUE(IsConflict(Run("COMMIT"))) << range;
    Do(b_, {"DELETE FROM t WHERE id = 7"});
  }
}

TEST_F(IsolationTest, ReadCommittedShowsEachCommitInALongTransaction) {
  level_ = Isolation::kReadCommitted;
  At({"BEGIN CONCURRENT",
      "UPDATE t SET v = (WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n "
      "LIMIT 100000) SELECT count(*) FROM n) WHERE id = 1",
      "INSERT INTO t WITH RECURSIVE n(i) AS (VALUES(9000) UNION ALL SELECT i + 1 FROM n "
      "LIMIT 1100) SELECT i, 0 FROM n"});
  for (int id = 100; id < 160; ++id) {
    Do(b_, {Text("UPDATE t SET v = ", id, " WHERE id = 2")});
    EXPECT_EQ(At({"SELECT v FROM t WHERE id = 2"}), Text(id, ";"));
    for (const std::string column : {"id", "v"}) {
      const int row = column == "id" ? id : -id;
      Do(b_, {Text("INSERT INTO t VALUES(", row, ", ", row, ")")});
      EXPECT_EQ(At({Text("DELETE FROM t WHERE ", column, " = ", row, " RETURNING v")}),
                Text(row, ";"));
    }
  }
  EXPECT_EQ(At({"COMMIT", "SELECT count(*) FROM t"}), "1103;");
}

TEST_F(IsolationTest, ADeferredTransactionShowsEachCommitAtReadCommitted) {
  level_ = Isolation::kReadCommitted;
  At({"BEGIN DEFERRED", "SELECT v FROM t"});
  Do(b_, {"DELETE FROM t WHERE id > 1"});
  EXPECT_EQ(At({"SELECT v FROM t"}), "10;");
}

TEST_F(IsolationTest, WritesByKeyCatchUpOnlyToCommit) {
  level_ = Isolation::kReadCommitted;
  At({"BEGIN CONCURRENT"});
  for (int i = 0; i < 5; ++i) {
    At({"SELECT v FROM t WHERE id = 1 FOR UPDATE", "UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 2"});
  }
  EXPECT_EQ(At({"COMMIT", "SELECT v FROM t"}), "15;25;30;");
  EXPECT_EQ(totals().replays, 1);
}

TEST_F(IsolationTest, ADroppedTemporaryTableGivesTheLevelBack) {
  level_ = Isolation::kReadCommitted;
  for (const bool is_dropped : {true, false}) {
    At({"CREATE TEMP TABLE scratch(id INTEGER PRIMARY KEY AUTOINCREMENT)"});
    if (is_dropped) At({"DROP TABLE scratch"});
    At({"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE id = 1", "SELECT v FROM t"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 2"});
    EXPECT_EQ(Run("COMMIT").ok(), is_dropped);
  }
}

TEST_F(IsolationTest, OnlyAProgramThatLocksAllThatItReadsSkipsTheCatchUp) {
  level_ = Isolation::kReadCommitted;
  Do(b_, {"CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT, k, u UNIQUE)",
          "CREATE INDEX i ON s(k)", "INSERT INTO s VALUES(1, 1, 1), (2, 2, 2)",
          "CREATE TABLE c(t REFERENCES t)", "CREATE TABLE q(k UNIQUE ON CONFLICT IGNORE)"});
  const std::pair<std::string, bool> cases[] = {
      {"UPDATE s SET k = k + 1 WHERE id = 1", true},
      {"UPDATE s SET u = 7 WHERE 1 = u AND (k = 1 OR k = 2)", true},
      {"UPDATE s SET k = CASE WHEN k IN (1, 2, 3) OR k IS TRUE THEN -k * 1.5 / 2 % 7 ELSE "
       "coalesce(CAST(~k & 1 | 2 << k AS TEXT) || x'00', k > 9999999999) END WHERE id = 1",
       true},
      {"DELETE FROM s WHERE id = 1", true},
      {"DELETE FROM s WHERE u = 1 RETURNING k", true},
      {"SELECT k FROM s WHERE u = 1 LIMIT 1 FOR UPDATE", true},
      {"INSERT INTO s VALUES(3, 3, 3), (4, 4, 4)", true},
      {"REPLACE INTO s VALUES(1, 1, 2)", true},
      {"INSERT INTO s(u) VALUES(1) ON CONFLICT DO UPDATE SET k = 5", true},
      {"INSERT INTO c VALUES(1)", true},
      {"INSERT INTO t VALUES(8, 0), (9, 0)", true},
      {"INSERT INTO s VALUES(9, 0, 1) ON CONFLICT DO UPDATE SET k = 5", false},
      {"INSERT INTO s(u) VALUES(1), (2) ON CONFLICT DO UPDATE SET k = 5 WHERE k = 1", false},
      {"INSERT INTO q VALUES(1), (2)", false},
      {"INSERT INTO c SELECT id FROM t WHERE id = 1", false},
      {"UPDATE OR IGNORE s SET u = 7 WHERE id = 1", false},
      {"UPDATE s SET k = (SELECT k FROM s WHERE id = 2) WHERE id = 1", false},
      {"UPDATE s SET k = k IN q WHERE id = 1", false},
      {"UPDATE s SET k = v FROM t WHERE s.id = 1", false},
      {"DELETE FROM s WHERE id IN (1, 9)", false},
      {"DELETE FROM s WHERE id = 1 OR u = 9", false},
      {"DELETE FROM s WHERE k = 1", false},
      {"DELETE FROM s WHERE u = 1 COLLATE NOCASE", false},
      {"DELETE FROM t WHERE id = 1", false},
      {"SELECT 1 FROM s a, s b WHERE a.id = 1 FOR UPDATE", false}};
  for (const auto& [sql, is_by_key] : cases) {
    At({"BEGIN CONCURRENT", "SELECT v FROM t"});
    Do(b_, {"UPDATE t SET v = v + 1 WHERE id = 3"});
    const auto before = totals().replays;
    At({sql, "ROLLBACK"});
    EXPECT_EQ(totals().replays == before, is_by_key) << sql;
  }
}

TEST_F(IsolationTest, RepeatableReadChecksTheRangeOfATrigger) {
  Do(b_, {"CREATE TABLE cart(t, v)", "INSERT INTO cart VALUES(1, 10)",
          "CREATE TRIGGER g AFTER UPDATE ON t BEGIN UPDATE cart SET v = new.v; END"});
  At({"BEGIN CONCURRENT", "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"INSERT INTO cart VALUES(1, 10)"});
  EXPECT_TRUE(IsConflict(Run("COMMIT")));
}

// What both levels guarantee.
class BothLevelsTest : public IsolationTest, public ::testing::WithParamInterface<Isolation> {
 protected:
  BothLevelsTest() {
    level_ = GetParam();
    Do(b_, {"CREATE TABLE other(v)"});
  }
  // So that the next commit or catch-up is a replay.
  void CommitElsewhere() { Do(b_, {"INSERT INTO other VALUES(0)"}); }
  Request AsMysql(const std::string& sql) const {
    return {.statements = {{.sql = sql, .mysql = MysqlMode{.isolation = level_}}}};
  }
};
INSTANTIATE_TEST_SUITE_P(, BothLevelsTest,
                         ::testing::Values(Isolation::kReadCommitted, Isolation::kRepeatableRead));

TEST_P(BothLevelsTest, TheRowOfATriggerKeepsItsIdAndDelaysNobody) {
  Do(b_,
     {"CREATE TABLE profile(id INTEGER PRIMARY KEY AUTOINCREMENT, owner, note)",
      "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO profile(owner) VALUES(new.v); END"});
  EXPECT_EQ(At({"BEGIN CONCURRENT", "INSERT INTO t(v) VALUES('ann')", "SELECT id FROM profile"}),
            "1;");
  for (const char* sql : {"INSERT INTO t(v) VALUES('bob')", "BEGIN CONCURRENT",
                          "INSERT INTO t(v) VALUES('cid')", "COMMIT"}) {
    EXPECT_EQ(b_.Run(AsMysql(sql)).message(), "") << sql;
  }
  EXPECT_EQ(
      At({"UPDATE profile SET note = 'hers' WHERE id = 1", "COMMIT", "SELECT * FROM profile"}),
      "1|ann|hers;2|bob|NULL;3|cid|NULL;");
}

TEST_P(BothLevelsTest, TheHiddenRowidOfATriggersRowGivesWay) {
  Do(b_, {"CREATE TABLE log(who, n)",
          "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO log VALUES(new.id, 0); END"});
  At({"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE v = 10"});
  for (int i = 0; i < 2; ++i) {
    Do(b_, {"UPDATE t SET v = 0 WHERE id = 2"});
    At({"UPDATE log SET n = n + 1 WHERE who = 1"});
  }
  CommitElsewhere();
  EXPECT_EQ(At({"COMMIT", "SELECT * FROM log ORDER BY who"}), "1|2;2|0;2|0;");
}

TEST_P(BothLevelsTest, HiddenRowidsCauseNeitherAWaitNorAConflict) {
  Do(b_, {"CREATE TABLE w(t, v, PRIMARY KEY(t, v))",
          "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT INTO w VALUES(new.id, new.v); END"});
  At({"BEGIN CONCURRENT", "UPDATE t SET v = 5 WHERE id = 1", "INSERT INTO w VALUES(1, 6)",
      "INSERT OR IGNORE INTO w VALUES(1, 7)", "UPDATE w SET v = 8 WHERE t = 1 AND v = 6"});
  Do(b_, {"UPDATE t SET v = 0 WHERE id > 1"});
  EXPECT_EQ(At({"COMMIT", "SELECT * FROM w ORDER BY t, v"}), "1|5;1|7;1|8;2|0;3|0;");
}

TEST_P(BothLevelsTest, ATriggerSeesWhatWasCommittedBeforeItsRowWasLocked) {
  const std::string update = "UPDATE t SET v = v + 1 WHERE id = 1";
  At({"BEGIN CONCURRENT", update, "COMMIT"});  // Without the trigger, it is by key.
  Do(b_, {"CREATE TABLE q(k PRIMARY KEY)", "INSERT INTO q VALUES(1)",
          "CREATE TRIGGER g AFTER UPDATE ON t BEGIN INSERT OR IGNORE INTO q VALUES(new.id); END"});
  At({"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"DELETE FROM q WHERE k = 1"});
  EXPECT_EQ(At({update, "COMMIT", "SELECT k FROM q"}), "1;");

  SqlClient holder(*executor_);
  Do(holder, {"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 1 FOR UPDATE"});
  At({"BEGIN CONCURRENT"});
  auto waiting = StartWaiting(a_, AsMysql(update));
  Do(b_, {"DELETE FROM q WHERE k = 1"});
  Do(holder, {"ROLLBACK"});
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(At({"COMMIT", "SELECT k FROM q"}), "1;");
}

TEST_P(BothLevelsTest, TheChildOfASessionWithoutChecksKeepsItsParent) {
  Do(b_, {"CREATE TABLE c(t REFERENCES t)", "PRAGMA foreign_keys = OFF"});
  At({"BEGIN CONCURRENT", "SELECT v FROM t"});
  Do(b_, {"INSERT INTO c VALUES(1)", "BEGIN CONCURRENT", "INSERT INTO c VALUES(2)"});
  EXPECT_THAT(Run("DELETE FROM t WHERE id = 1").message(), ::testing::HasSubstr("FOREIGN KEY"));
  auto waiting = StartWaiting(a_, AsMysql("DELETE FROM t WHERE id = 2"));
  Do(b_, {"COMMIT"});
  EXPECT_THAT(waiting.get().message(), ::testing::HasSubstr("FOREIGN KEY"));
}

TEST_P(BothLevelsTest, ADeleteThatATriggerIgnoresDeletesNothing) {
  Do(b_, {"CREATE TRIGGER g BEFORE DELETE ON t BEGIN SELECT RAISE(IGNORE); END"});
  At({"BEGIN CONCURRENT", "DELETE FROM t"});
  CommitElsewhere();
  EXPECT_EQ(At({"COMMIT", "SELECT count(*) FROM t"}), "3;");
}

TEST_P(BothLevelsTest, AKeyThatIsStillAbsentCausesNoReplay) {
  At({"BEGIN CONCURRENT", "UPDATE t SET v = 0 WHERE id = 1"});
  Do(b_, {"INSERT INTO t VALUES(4, 40)"});
  At({"SELECT v FROM t WHERE id = 9 FOR UPDATE", "UPDATE t SET v = 0 WHERE id = 9",
      "DELETE FROM t WHERE id = 9", "INSERT INTO t VALUES(9, 90)"});
  EXPECT_EQ(totals().replays, 0);
  EXPECT_EQ(At({"SELECT v FROM t WHERE id = 4 FOR UPDATE"}), "40;");
  Do(b_, {"INSERT INTO t VALUES(5, 50)"});
  EXPECT_EQ(At({"UPDATE t SET v = v + 1 WHERE id = 5", "COMMIT", "SELECT v FROM t"}),
            "0;20;30;40;51;90;");
}

TEST_P(BothLevelsTest, AnUpdateObeysItsOrder) {
  const std::string all = "SELECT v FROM t ORDER BY id";
  Do(b_, {"CREATE UNIQUE INDEX i ON t(v)"});
  EXPECT_EQ(At({"UPDATE t SET v = v + 10 ORDER BY v DESC LIMIT -1", "SELECT changes()"}), "3;");
  EXPECT_EQ(
      At({"BEGIN CONCURRENT", "UPDATE OR IGNORE t SET v = v + 10 ORDER BY v DESC LIMIT 2", all}),
      "20;40;50;");
  EXPECT_THAT(Run("UPDATE t SET v = v + 10 ORDER BY v LIMIT -1").message(),
              ::testing::HasSubstr("UNIQUE"));
  EXPECT_EQ(At({all}), "20;40;50;");
  At({"UPDATE t AS x SET id = id + 1 WHERE x.v > 20 ORDER BY id DESC LIMIT -1"});
  CommitElsewhere();
  EXPECT_EQ(At({"COMMIT", "SELECT * FROM t ORDER BY id"}), "1|20;3|40;4|50;");
}

TEST_P(BothLevelsTest, AnOrderedUpdateFiresItsTriggersInOrderOrNotAtAll) {
  Do(b_, {"CREATE TABLE seen(n INTEGER PRIMARY KEY AUTOINCREMENT, v CHECK (v < 40))",
          "CREATE TRIGGER sees AFTER UPDATE ON t BEGIN INSERT INTO seen(v) VALUES(new.v); END"});
  EXPECT_EQ(
      At({"UPDATE t SET v = v + 1 ORDER BY v DESC LIMIT -1", "SELECT * FROM sqlite_sequence"}),
      "seen|3;");
  At({"BEGIN IMMEDIATE"});
  EXPECT_THAT(Run("UPDATE t SET v = v + 10 ORDER BY v LIMIT -1").message(),
              ::testing::HasSubstr("CHECK"));
  EXPECT_EQ(At({"COMMIT", "SELECT v FROM seen ORDER BY n"}), "31;21;11;");
}

// The trigger takes some milliseconds for each row, so the clock moves meanwhile.
TEST_P(BothLevelsTest, AnOrderedUpdateEvaluatesTimesAndSubqueriesOnce) {
  Do(b_, {"ALTER TABLE t ADD at", "CREATE TABLE seen(at, work)"});
  for (const bool has_trigger : {false, true}) {
    if (has_trigger) {
      Do(b_, {"CREATE TRIGGER slow AFTER UPDATE ON t BEGIN INSERT INTO seen "
              "VALUES(julianday('now'), length(randomblob(9000000))); END"});
    }
    At({"UPDATE t SET v = (SELECT random()), at = julianday('now') ORDER BY id DESC LIMIT 3"});
    EXPECT_EQ(At({"SELECT count(DISTINCT v), count(DISTINCT at) FROM t"}), "1|1;");
  }
  EXPECT_EQ(At({"SELECT count(*) FROM seen WHERE at = (SELECT at FROM t)"}), "3;");
}

TEST_P(BothLevelsTest, AnOrderedUpdateReadsEachRowOnceAndAtItsTurn) {
  Do(b_, {"CREATE INDEX i ON t(v)",
          "CREATE TRIGGER g AFTER UPDATE ON t WHEN new.id = 1 BEGIN "
          "UPDATE t SET v = 21 WHERE id = 2; DELETE FROM t WHERE id = 3; END"});
  const Statement update{
      .sql =
          "WITH k(n) AS (SELECT ?) UPDATE t SET v = max(v, rowid) * ? + (SELECT n FROM k) "
          "WHERE v > ? ORDER BY v LIMIT 9",
      .parameters = {int64_t{1}, int64_t{100}, int64_t{5}},
      .mysql = MysqlMode{.isolation = level_}};
  At({"BEGIN CONCURRENT"});
  EXPECT_EQ(a_.Run(Request{.statements = {update}}).message(), "");
  CommitElsewhere();
  EXPECT_EQ(At({"COMMIT", "SELECT v FROM t ORDER BY id"}), "1001;2101;");
}

TEST_P(BothLevelsTest, AnOrderedUpdateMeetsNoRowTwiceWhereSqlitePrefersAnIndex) {
  Do(b_, {"ALTER TABLE t ADD pad TEXT", "CREATE UNIQUE INDEX i ON t(v)", "ANALYZE"});
  for (const char* target : {"t", "t AS x INDEXED BY i", "t NOT INDEXED"}) {
    At({Text("UPDATE ", target, " SET v = min(v + 10, 900) ORDER BY v DESC LIMIT -1")});
  }
  EXPECT_EQ(At({"SELECT v FROM t ORDER BY id"}), "40;50;60;");
}

TEST_F(IsolationTest, AChangeBehindAVirtualColumnCountsAsOne) {
  Do(b_, {"CREATE TABLE u(a, g AS (1), b)", "INSERT INTO u VALUES(1, 2), (1, 3)"});
  EXPECT_EQ(Run("UPDATE u SET b = 3").results.at(0).report.value_or(WriteReport()).unchanged, 1);
}

TEST_P(BothLevelsTest, ARowIsCommittedAsItWasReadOrNotAtAll) {
  At({"BEGIN CONCURRENT", "INSERT INTO t SELECT 4, v FROM t WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 99 WHERE id = 1"});
  EXPECT_EQ(At({"SELECT v FROM t WHERE id = 4 FOR UPDATE"}), "10;");
  const bool checks_source = level_ == Isolation::kRepeatableRead;
  EXPECT_EQ(IsConflict(Run("COMMIT")), checks_source);
  EXPECT_EQ(Do(b_, {"SELECT v FROM t WHERE id = 4"}), checks_source ? "" : "10;");
}

TEST_P(BothLevelsTest, AChildSharesTheLockOfItsParent) {
  Do(b_, {"CREATE TABLE p(k TEXT PRIMARY KEY COLLATE NOCASE, u UNIQUE) WITHOUT ROWID",
          "INSERT INTO p VALUES('a', 1), ('b', 2)",
          "CREATE TABLE c(t REFERENCES t ON DELETE CASCADE, k REFERENCES p, u REFERENCES p(u))",
          "INSERT INTO c VALUES(NULL, NULL, NULL)"});
  const std::pair<std::string, std::string> cases[] = {
      {"t WHERE id = 1", "INSERT INTO c(t) VALUES('1')"},
      {"p WHERE k = 'a'", "UPDATE c SET k = 'A'"},
      {"p WHERE k = 'b'", "INSERT INTO c(u) VALUES(2)"}};
  for (const auto& [parent, child] : cases) {
    At({"BEGIN CONCURRENT", "SELECT 1 FROM " + parent + " FOR UPDATE"});
    auto waiting = StartWaiting(b_, child);
    At({"DELETE FROM " + parent, "COMMIT"});
    EXPECT_THAT(waiting.get().message(), ::testing::HasSubstr("FOREIGN KEY")) << child;
  }
  At({"BEGIN CONCURRENT", "INSERT INTO c(t) VALUES(2)"});
  Do(b_, {"INSERT INTO c(t) VALUES(2)"});
  auto waiting = StartWaiting(b_, "DELETE FROM t WHERE id = 2");
  At({"COMMIT"});
  EXPECT_EQ(waiting.get().message(), "");
  EXPECT_EQ(At({"SELECT count(t) FROM c"}), "0;");
}

TEST_P(BothLevelsTest, ACaughtErrorLeavesOnlyWhatItKept) {
  Do(b_, {"CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO other VALUES(new.v); END"});
  At({"BEGIN CONCURRENT"});
  EXPECT_FALSE(Run("INSERT INTO t VALUES(4, 4), (1, 0)").ok());
  EXPECT_THAT(Run("INSERT OR FAIL INTO t VALUES(5, 5), (1, 0)").message(),
              ::testing::HasSubstr("UNIQUE"));
  At({"UPDATE t SET v = last_insert_rowid() WHERE v = 10"});
  CommitElsewhere();
  EXPECT_EQ(At({"COMMIT", "SELECT v FROM t"}), "5;20;30;5;");
  EXPECT_EQ(At({"SELECT v FROM other ORDER BY v"}), "0;5;");
}

TEST_P(BothLevelsTest, EveryKindOfTableIsCommittedAsItWasSeen) {
  const std::string all = "SELECT *, typeof(r) FROM u ORDER BY k";
  for (const std::string definition :
       {"(k, r REAL, n UNIQUE ON CONFLICT REPLACE)",
        "(g AS (n + 1), k INTEGER PRIMARY KEY, r REAL, n UNIQUE, s AS (r) STORED)",
        "(r REAL, k COLLATE NOCASE PRIMARY KEY, n UNIQUE, g AS (n)) WITHOUT ROWID",
        "(g AS (n), r, k PRIMARY KEY, n UNIQUE) WITHOUT ROWID",
        "(k, r, n UNIQUE, rowid, oid, _rowid_)"}) {
    Do(b_, {"DROP TABLE IF EXISTS u", "CREATE TABLE u" + definition,
            "INSERT INTO u(k, r, n) VALUES(1, 1, 1), (2, 2.5, 2), (3, x'00', 3), (4, '', 4)",
            "ALTER TABLE u ADD added DEFAULT 7",
            ("CREATE TRIGGER swap AFTER UPDATE OF n ON u WHEN new.n = 0 BEGIN "
             "UPDATE u SET n = 1 WHERE n = 2; UPDATE u SET n = 2 WHERE n = 0; END")});
    // An INSERT that cannot name the rowid would take the write lock.
    const std::string replace = definition.ends_with("_rowid_)")
                                    ? "UPDATE OR REPLACE u SET r = random(), n = 4 WHERE k = 5"
                                    : "REPLACE INTO u(k, r, n) VALUES(6, random(), 4)";
    const std::string seen =
        At({"BEGIN CONCURRENT", "UPDATE u SET n = 0 WHERE k = 1", "UPDATE u SET k = 5 WHERE k = 3",
            replace, "SAVEPOINT s", "DELETE FROM u", "ROLLBACK TO s", "UPDATE u SET r = r",
            "DELETE FROM t", all});
    CommitElsewhere();
    EXPECT_EQ(At({"COMMIT", all}), seen) << definition;
    EXPECT_EQ(Do(b_, {"SELECT count(*) FROM t"}), "0;");
  }
}

TEST_P(BothLevelsTest, ADeferredKeyIsCheckedAfterAReplay) {
  Do(b_, {"CREATE TABLE c(t REFERENCES t DEFERRABLE INITIALLY DEFERRED)"});
  for (const bool has_parent : {false, true}) {
    At({"BEGIN CONCURRENT", "INSERT INTO c VALUES(9)", "DELETE FROM t WHERE id = 1"});
    if (has_parent) At({"INSERT INTO t VALUES(9, 0)"});
    CommitElsewhere();
    EXPECT_EQ(Run("COMMIT").ok(), has_parent);
  }
}

TEST_P(BothLevelsTest, AUniqueValueWithoutALockIsAConflict) {
  Do(b_, {"CREATE UNIQUE INDEX i ON t(abs(v))"});
  At({"BEGIN CONCURRENT", "REPLACE INTO t VALUES(4, 7)"});
  Do(b_, {"INSERT INTO t VALUES(5, -7)"});
  EXPECT_TRUE(IsConflict(Run("COMMIT")));
}

TEST_P(BothLevelsTest, OnlyADefinitionOfItsOwnTablesEndsATransaction) {
  const std::pair<std::string, bool> cases[] = {
      {"CREATE TABLE unrelated(a)", true},
      {"CREATE INDEX i ON t(v)", true},
      {"CREATE TABLE child(t REFERENCES t)", false},
      {"CREATE TRIGGER g AFTER UPDATE ON t BEGIN SELECT 1; END", false},
      {"ALTER TABLE t RENAME TO u", false}};
  for (const auto& [definition, commits] : cases) {
    At({"BEGIN CONCURRENT", "SELECT v FROM t WHERE id = 2 FOR UPDATE",
        "UPDATE t SET v = v + 1 WHERE id = 1"});
    Do(b_, {definition});
    EXPECT_EQ(IsConflict(Run("COMMIT")), !commits) << definition;
  }
}

}  // namespace
}  // namespace sextant::sql
