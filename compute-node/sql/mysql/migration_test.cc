// Changes of large tables: ALGORITHM and LOCK, fills, and what tools for migrations rely on.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/text.h"
#include "tests/support/sql/dialect_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class MigrationTest : public TwoDialectsTest {
 protected:
  MigrationTest() : TwoDialectsTest({.small_table_bytes = 64 << 10}) {}

  // Only `t` is large.
  void SetUp() override {
    ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on"), "");
    ASSERT_EQ(
        Mysql("CREATE TABLE t(id INT PRIMARY KEY, n INT, s SET('a'), pad LONGTEXT, KEY k (n));"
              "CREATE TABLE small LIKE t; INSERT INTO small(id) VALUES (1);"
              "INSERT INTO t VALUES (1, 1, 'a', repeat('x', 100000))"),
        "");
  }
  std::string AtOnce(const std::string& clauses) {
    return Mysql(Text("ALTER TABLE t ", clauses, ", ALGORITHM=INSTANT, LOCK=NONE"));
  }
};

TEST_F(MigrationTest, OnlyALargeTableRefusesAClause) {
  for (const std::string change :
       {"ALTER TABLE # ADD KEY (s), LOCK=NONE", "ALTER TABLE # MODIFY n TEXT, LOCK NONE",
        "CREATE INDEX i ON # (n) ALGORITHM=INPLACE LOCK=NONE", "DROP INDEX k ON # LOCK=NONE",
        "ALTER TABLE # CHANGE n m INT, DROP s, ALGORITHM=INSTANT"}) {
    const auto of = [&](const char* table) {
      return std::string(change).replace(change.find('#'), 1, table);
    };
    const std::string before = Schema();
    EXPECT_THAT(Mysql(of("t")), AllOf(StartsWith("mysql:1846"), HasSubstr("--sql-small-table")))
        << change;
    EXPECT_EQ(Schema(), before);
    EXPECT_EQ(Mysql(of("small")), "");
    EXPECT_EQ(warning_, "");
  }
}

TEST_F(MigrationTest, OtherClausesThatAreNotKeptGiveAWarning) {
  for (const char* clauses : {"ADD KEY (s), ALGORITHM=INSTANT", "DROP s, ALGORITHM=INPLACE",
                              "ADD a INT, LOCK=LOOSE", "ADD b INT, ALGORITHM=FAST"}) {
    EXPECT_EQ(Mysql(Text("ALTER TABLE t ", clauses)), "");
    EXPECT_THAT(warning_, HasSubstr("is ignored")) << clauses;
  }
}

TEST_F(MigrationTest, OldRowsGetWhatARebuildGives) {
  int count = 0;
  for (const char* type : {"INT", "DECIMAL(5,2)", "DOUBLE", "LONGTEXT", "BLOB", "BINARY(2)", "JSON",
                           "TIME(2)", "BIT(3)", "SET('a')", "YEAR"}) {
    const std::string name = Text("c", ++count),
                      clause = Text("ADD ", name, " ", type, " NOT NULL");
    EXPECT_EQ(AtOnce(clause), Mysql("ALTER TABLE small " + clause));
    const std::string query = Text("SELECT quote(", name, ") FROM ");
    EXPECT_EQ(Sqlite(query + "t"), Sqlite(query + "small")) << type;
  }
  EXPECT_EQ(Mysql("SHOW COLUMNS FROM t"), Mysql("SHOW COLUMNS FROM small"));
  EXPECT_EQ(Sqlite("PRAGMA integrity_check"), "ok;");
}

TEST_F(MigrationTest, ADroppedDefaultStaysOnlyInOldRows) {
  SqlClient other(*executor_);
  const std::string insert = "INSERT INTO t(id) SELECT max(id) + 1 FROM t";
  ASSERT_EQ(AtOnce("ADD c INT NOT NULL DEFAULT -5"), "");
  ASSERT_EQ(other.Run(insert).message(), "");
  ASSERT_EQ(Sqlite("BEGIN; " + insert), "");
  ASSERT_EQ(AtOnce("ALTER c DROP DEFAULT"), "");
  EXPECT_THAT(Sqlite(insert), HasSubstr("NOT NULL constraint failed: t.c"));
  ASSERT_EQ(Sqlite("COMMIT"), "");
  EXPECT_THAT(other.Run(insert).message(), HasSubstr("NOT NULL constraint failed: t.c"));
  EXPECT_THAT(Mysql(insert), StartsWith("mysql:1364"));
  EXPECT_THAT(Sqlite("CREATE TRIGGER g AFTER INSERT ON small BEGIN SELECT 1; " + insert + "; END"),
              HasSubstr("t.c"));
  ASSERT_EQ(AtOnce("CHANGE c d BIGINT NOT NULL"), "");
  EXPECT_THAT(Sqlite(insert), HasSubstr("t.d"));
  EXPECT_EQ(Sqlite("INSERT INTO main.t AS x (id, 'D') VALUES (9, 9); SELECT d FROM t"),
            "-5;-5;-5;9;");
  EXPECT_THAT(AtOnce("ALTER d SET DEFAULT 6"), StartsWith("mysql:1846"));
  EXPECT_EQ(Mysql("CREATE TABLE u LIKE t; ALTER TABLE t FORCE; SELECT d FROM t"), "-5;-5;-5;9;");
  EXPECT_THAT(Schema(), Not(HasSubstr("-5")));
}

TEST_F(MigrationTest, ForceRebuildsATableThatDoesNotChange) {
  const std::string root = "SELECT rootpage FROM sqlite_schema WHERE name = 't'";
  const std::string root_before = Sqlite(root), rows = Mysql("SELECT * FROM t");
  EXPECT_THAT(AtOnce("FORCE"), StartsWith("mysql:1846"));
  EXPECT_EQ(Mysql("ALTER TABLE t FORCE; SELECT * FROM t"), rows);
  EXPECT_NE(Sqlite(root), root_before);
}

TEST_F(MigrationTest, ATriggerThatOmitsTheColumnNeedsARebuild) {
  ASSERT_EQ(
      Mysql(
          "CREATE TRIGGER g AFTER INSERT ON small FOR EACH ROW INSERT INTO t(id) VALUES (NEW.id)"),
      "");
  EXPECT_THAT(AtOnce("ADD c INT NOT NULL"), StartsWith("mysql:1846"));
  EXPECT_THAT(Mysql("ALTER TABLE t ADD c INT NOT NULL; INSERT INTO small(id) VALUES (2)"),
              HasSubstr("t.c"));
}

TEST_F(MigrationTest, ANewDefaultLeavesOldRowsNull) {
  ASSERT_EQ(AtOnce("ADD c VARCHAR(5)"), "");
  int id = 1;
  for (const char* clause : {"ALTER c SET DEFAULT 'a'", "MODIFY c VARCHAR(9) DEFAULT 'b'",
                             "COMMENT 'x'", "ALTER c DROP DEFAULT"}) {
    ASSERT_EQ(AtOnce(clause), "");
    EXPECT_EQ(Sqlite(Text("INSERT INTO t(id) VALUES (", ++id, "); SELECT c FROM t WHERE id = 1")),
              "NULL;");
    EXPECT_THAT(Mysql("SHOW CREATE TABLE t"), Not(HasSubstr("coalesce")));
  }
  EXPECT_EQ(Sqlite("SELECT c FROM t"), "NULL;a;b;b;NULL;");
}

TEST_F(MigrationTest, ASetGrowsAndAKeyIsRenamedAtOnce) {
  EXPECT_EQ(AtOnce("MODIFY s SET('a', 'b'), RENAME KEY k TO j"), "");
  EXPECT_EQ(Mysql("UPDATE t SET s = 'b,a'; ALTER TABLE t ADD KEY k (s); SELECT s FROM t"), "a,b;");
  EXPECT_THAT(Mysql("SHOW CREATE TABLE t"), AllOf(HasSubstr("`j` (`n`)"), HasSubstr("`k` (`s`)")));
  EXPECT_EQ(Sqlite("PRAGMA integrity_check"), "ok;");
}

TEST_F(MigrationTest, DjangoAddsATextFieldAtOnce) {
  EXPECT_EQ(AtOnce("ADD c LONGTEXT DEFAULT ('a') NOT NULL, ADD j JSON DEFAULT ('{}') NOT NULL"),
            "");
  EXPECT_EQ(AtOnce("ALTER c DROP DEFAULT, ALTER j DROP DEFAULT"), "");
  EXPECT_EQ(Mysql("SELECT c, j FROM t"), "a|{};");
}

TEST_F(MigrationTest, ViewsAndTriggersUseTheTableThatTakesAName) {
  EXPECT_EQ(
      Mysql("CREATE VIEW v AS SELECT n FROM t; CREATE TABLE next(id INT PRIMARY KEY, n DOUBLE);"
            "CREATE TRIGGER g AFTER INSERT ON small FOR EACH ROW REPLACE INTO t(id, n) VALUES "
            "(NEW.id, 1.5);"
            "RENAME TABLE t TO retired, next TO t; DROP TABLE retired;"
            "INSERT INTO small(id) VALUES (2); SELECT * FROM v"),
      "1.5;");
}

TEST_F(MigrationTest, ExplainHasTheKeyAndTheRows) {
  EXPECT_THAT(Mysql("EXPLAIN SELECT * FROM main.t"), EndsWith("|NULL|NULL|1;"));
  EXPECT_THAT(Mysql("EXPLAIN SELECT * FROM t WHERE id >= 1"), EndsWith("|PRIMARY|1|NULL;"));
  EXPECT_THAT(Mysql("EXPLAIN SELECT n FROM t WHERE n = 1"), EndsWith("|k|1|NULL;"));
  EXPECT_THAT(Mysql("EXPLAIN QUERY PLAN SELECT * FROM t"), EndsWith("|SCAN t;"));
}

TEST_F(MigrationTest, DefaultsAndEnumsAreAsInMysql) {
  EXPECT_EQ(Mysql("ALTER TABLE small ADD e ENUM('x', 'y') NOT NULL, ADD d DOUBLE DEFAULT "
                  "0.30000000000000004, ADD CHECK (length(e) < 2 AND e <> 'z');"
                  "INSERT INTO small(id) VALUES (2); SELECT e, d = 0.1e0 + 0.2e0 FROM small"),
            "x|1;x|1;");
  for (const char* clause : {"w INT AS (e + 0)", "CHECK (2 >= e)", "CHECK (`E` IN (1, 2))"})
    EXPECT_THAT(Mysql(Text("ALTER TABLE small ADD ", clause)), HasSubstr("as a number")) << clause;
}

class TriggerClauseTest : public TwoDialectsTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(Mysql("CREATE TABLE t(id INT PRIMARY KEY, u INT); CREATE TABLE copy(id INT PRIMARY "
                    "KEY, u INT CHECK (u < 99));"
                    "CREATE UNIQUE INDEX u ON copy(u); CREATE TABLE firsts LIKE t;"
                    "CREATE TRIGGER i AFTER INSERT ON t FOR EACH ROW INSERT IGNORE INTO firsts "
                    "VALUES (NEW.id, NEW.u);"
                    "CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW REPLACE INTO copy VALUES "
                    "(NEW.id, NEW.u);"
                    "INSERT INTO t VALUES (1, 1), (2, 2); INSERT INTO copy SELECT * FROM t"),
              "");
  }
  std::string CopyAfter(const std::string& write) {
    return Mysql(write + "; SELECT * FROM copy ORDER BY id");
  }
};

TEST_F(TriggerClauseTest, TheClauseOfAStatementDoesNotReachItsTriggers) {
  EXPECT_EQ(CopyAfter("UPDATE IGNORE t SET u = 7 WHERE id = 1"), "1|7;2|2;");
  EXPECT_EQ(CopyAfter("INSERT INTO t VALUES (2, 0) ON DUPLICATE KEY UPDATE u = 7"), "2|7;");
  EXPECT_THAT(CopyAfter("UPDATE IGNORE t SET u = 100"), HasSubstr("cannot store its row"));
  EXPECT_EQ(CopyAfter("REPLACE INTO t VALUES (1, 5)"), "2|7;");
  EXPECT_EQ(Mysql("SELECT * FROM firsts"), "1|1;2|2;");
}

TEST_F(TriggerClauseTest, AKeyThatIsGoneReplacesNoRow) {
  ASSERT_EQ(Sqlite("BEGIN; DROP INDEX u"), "");
  EXPECT_THAT(CopyAfter("UPDATE t SET u = 7"), HasSubstr("does not match any"));
  ASSERT_EQ(Sqlite("ROLLBACK"), "");
  EXPECT_EQ(CopyAfter("DROP INDEX u ON copy; UPDATE IGNORE t SET u = 7"), "1|7;2|7;");
}

TEST_F(TriggerClauseTest, AReplaceStillReadsTheRowThatItReplaces) {
  ASSERT_EQ(Mysql("CREATE TRIGGER d AFTER DELETE ON t FOR EACH ROW REPLACE INTO copy VALUES "
                  "(OLD.id, (SELECT u + 10 FROM copy WHERE id = OLD.id))"),
            "");
  EXPECT_THAT(warning_, HasSubstr("overrides"));
  EXPECT_EQ(CopyAfter("DELETE IGNORE FROM t"), "1|11;2|12;");
}

TEST_F(TriggerClauseTest, TheCopyOfAToolSkipsOnlyDuplicates) {
  const std::string copy =
      "INSERT LOW_PRIORITY IGNORE INTO copy SELECT * FROM t LOCK IN SHARE MODE";
  EXPECT_EQ(CopyAfter("INSERT INTO t VALUES (3, 3);" + copy), "1|1;2|2;3|3;");
  EXPECT_THAT(CopyAfter("INSERT INTO t VALUES (4, 100);" + copy), HasSubstr("CHECK"));
}

TEST_F(TriggerClauseTest, ATableThatWasSwappedOutNoLongerWritesToItsCopy) {
  ASSERT_EQ(Sqlite("PRAGMA foreign_keys = ON"), "");
  ASSERT_EQ(Mysql("ALTER TABLE t ADD FOREIGN KEY (u) REFERENCES firsts(id) ON DELETE SET NULL;"
                  "RENAME TABLE t TO retired, copy TO t"),
            "");
  EXPECT_THAT(warning_, HasSubstr("were dropped"));
  EXPECT_EQ(Mysql("DELETE FROM t; DELETE FROM firsts; SELECT count(*) FROM t"), "0;");
}

}  // namespace
}  // namespace sextant::sql
