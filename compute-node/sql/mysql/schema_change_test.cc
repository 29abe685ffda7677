// MySQL's definitions and libSQL's ALTER COLUMN, from their text to the catalog.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <regex>

#include "common/base/text.h"
#include "frontend/dialect/translate.h"
#include "sql/text/sqlite_message.h"
#include "sql/text/table_dialect.h"
#include "tests/support/sql/dialect_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class SchemaChangeTest : public TwoDialectsTest {
 protected:
  void MakeFamily() {
    ASSERT_EQ(Sqlite("PRAGMA foreign_keys = ON"), "");
    ASSERT_EQ(Mysql("CREATE TABLE p(id INT AUTO_INCREMENT PRIMARY KEY, a INT, KEY k (a));"
                    "CREATE TABLE c(p_id INT, CONSTRAINT f FOREIGN KEY (p_id) REFERENCES p(id) "
                    "ON DELETE CASCADE, KEY k (p_id));"
                    "INSERT INTO p(a) VALUES (1), (NULL), (3); DELETE FROM p WHERE id = 3;"
                    "INSERT INTO c VALUES (1)"),
              "");
  }
};

TEST_F(SchemaChangeTest, ARebuildKeepsChildrenIndexesTriggersViewsAndTheCounter) {
  MakeFamily();
  ASSERT_EQ(Mysql("CREATE TABLE log(a INT);"
                  "CREATE DEFINER=`` TRIGGER g AFTER INSERT ON p FOR EACH ROW INSERT INTO log "
                  "VALUES (NEW.a)"),
            "");
  EXPECT_EQ(Mysql("ALTER TABLE p MODIFY a BIGINT, ADD z TEXT NOT NULL FIRST"), "");
  ASSERT_EQ(Mysql("CREATE VIEW v AS SELECT id FROM p"), "");
  EXPECT_EQ(Mysql("ALTER TABLE p CHANGE a b INT DEFAULT 7, DROP z"), "");
  EXPECT_EQ(Mysql("INSERT INTO p(id) VALUES (NULL); SELECT * FROM p"), "1|1;2|NULL;4|7;");
  EXPECT_EQ(Mysql("SELECT * FROM log"), "7;");
  EXPECT_EQ(Mysql("SELECT count(*) FROM v JOIN c ON p_id = id"), "1;");
  EXPECT_EQ(Mysql("SELECT table_name, column_name FROM information_schema.statistics WHERE "
                  "index_name = 'k' ORDER BY 1"),
            "c|p_id;p|b;");
  EXPECT_EQ(Mysql("DELETE FROM p; SELECT count(*) FROM c"), "0;") << "the key still acts";
  EXPECT_EQ(Sqlite("PRAGMA integrity_check"), "ok;");
}

TEST_F(SchemaChangeTest, ATriggerIsShownWithThePresentNamesOfItsTables) {
  const auto body = [](const char* sale, const char* log) {
    return Text("AFTER INSERT ON ", sale, " FOR EACH ROW BEGIN INSERT INTO ", log,
                " (log, a) SELECT 'it\\'s FROM log', ", sale, ".a FROM other, ", sale,
                " WHERE other.a = NEW.a; UPDATE ", log, " SET log = REPLACE(log, 'a', 'b'); END");
  };
  ASSERT_EQ(Mysql("CREATE TABLE sale(a INT); CREATE TABLE log(log TEXT, a INT);"
                  "CREATE TABLE other(a INT); CREATE TRIGGER g " +
                  body("sale", "log")),
            "");
  EXPECT_THAT(Mysql("SHOW CREATE TRIGGER g"), HasSubstr(body("sale", "log")));
  ASSERT_EQ(Mysql("RENAME TABLE sale TO old_sale; CREATE TABLE sale(a INT)"), "");
  EXPECT_THAT(Mysql("SHOW CREATE TRIGGER g"), HasSubstr(body("`old_sale`", "log")));
  ASSERT_EQ(Sqlite("ALTER TABLE log RENAME TO audit"), "");
  EXPECT_THAT(Mysql("SHOW CREATE TRIGGER g"), HasSubstr(body("`old_sale`", "`audit`")));
  ASSERT_EQ(Mysql("DROP TABLE sale; RENAME TABLE old_sale TO log, audit TO sale"), "");
  EXPECT_THAT(Mysql("SHOW CREATE TRIGGER g"), HasSubstr(body("`log`", "`sale`")));
}

TEST_F(SchemaChangeTest, AFailedChangeLeavesNothingAndKeepsTheTransaction) {
  MakeFamily();
  const std::string before = Schema();
  EXPECT_EQ(Mysql("ALTER TABLE p CHANGE a b INT NOT NULL"),
            "mysql:1138 Invalid use of NULL value: NOT NULL constraint failed: p.b");
  EXPECT_EQ(Sqlite("BEGIN; INSERT INTO c VALUES (2)"), "");
  EXPECT_THAT(Mysql("ALTER TABLE p ADD x INT DEFAULT 1, ADD UNIQUE (x)"), HasSubstr("UNIQUE"));
  EXPECT_THAT(Mysql("ALTER TABLE p ADD FOREIGN KEY (id) REFERENCES nowhere(id)"),
              StartsWith("mysql:1452"));
  EXPECT_EQ(Sqlite("COMMIT; SELECT count(*) FROM c; PRAGMA foreign_keys"), "2;1;");
  EXPECT_EQ(Schema(), before);
  EXPECT_EQ(Sqlite("BEGIN"), "");
  EXPECT_EQ(Mysql("ALTER TABLE p MODIFY a TEXT"), "");
  EXPECT_EQ(Sqlite("ROLLBACK"), "");
  EXPECT_EQ(Schema(), before);
}

TEST_F(SchemaChangeTest, ACommentIsNotExecuted) {
  ASSERT_EQ(Sqlite("CREATE TABLE a(x); CREATE TABLE b(x); INSERT INTO a VALUES (1), (2), (3)"), "");
  EXPECT_EQ(client_.Run("DELETE /*mysql DROP TABLE b*/ FROM a WHERE x = 1").message(), "");
  EXPECT_EQ(Sqlite("ALTER /*mysql DROP TABLE b*/ TABLE a ADD y"), "");
  EXPECT_EQ(Mysql("DELETE /*mysql DROP TABLE b*/ FROM a WHERE x = 2"), "");
  EXPECT_EQ(Mysql("CREATE /*mysql DROP TABLE b*/ VIEW v AS SELECT '*/ DROP TABLE b' AS c"), "");
  EXPECT_EQ(Sqlite("SELECT x, y, (SELECT count(*) FROM b), c FROM a, v"),
            "3|NULL|0|*/ DROP TABLE b;");
}

TEST_F(SchemaChangeTest, ACommentInAStoredDefinitionIsNoNote) {
  ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on;"
                   "CREATE TABLE t(a /*mysql has this too*/ TINYINT, b INT);"
                   "CREATE INDEX i /*mysql needs it*/ ON t(b);"
                   "CREATE VIEW v /*mysql AS SELECT b / 2 FROM t*/ AS SELECT b FROM t"),
            "");
  EXPECT_THAT(Mysql("INSERT INTO t(a) VALUES (1000)"), StartsWith("mysql:1264"));
  EXPECT_EQ(Mysql("ALTER TABLE t DROP INDEX i, MODIFY b DECIMAL(5,2)"), "");
  EXPECT_EQ(Sqlite("INSERT INTO t(b) VALUES (4); SELECT * FROM v"), "4;");
}

TEST_F(SchemaChangeTest, ViewsAndTriggersFollowTheTypesOfTheirColumns) {
  ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on"), "");
  ASSERT_EQ(Mysql("CREATE TABLE sums(v DECIMAL(10,2), k INT); CREATE TABLE t(a INT);"
                  "CREATE TABLE fired(name TEXT); INSERT INTO sums VALUES (1.25, 5);"
                  "CREATE VIEW next AS SELECT v + 1 AS v FROM sums;"
                  "CREATE VIEW third AS SELECT v + 1 AS v FROM next;"
                  "CREATE VIEW found AS SELECT k FROM sums WHERE k = 5;"
                  "CREATE TRIGGER adds AFTER INSERT ON t FOR EACH ROW BEGIN "
                  "UPDATE sums SET v = v + NEW.a; INSERT INTO fired VALUES ('adds'); END;"
                  "CREATE TRIGGER other AFTER INSERT ON t FOR EACH ROW "
                  "INSERT INTO fired VALUES ('other');"
                  "ALTER TABLE sums MODIFY v DECIMAL(12,4), MODIFY k VARBINARY(5);"
                  "UPDATE sums SET v = v + 0.0049; INSERT INTO t VALUES (1)"),
            "");
  EXPECT_EQ(Sqlite("SELECT sums.v, next.v, third.v FROM sums, next, third"),
            "2.2549|3.2549|4.2549;");
  EXPECT_EQ(Sqlite("SELECT count(*) FROM found"), "1;");
  EXPECT_EQ(Sqlite("SELECT name FROM fired"), "other;adds;") << "the newest first, as before";
}

TEST_F(SchemaChangeTest, AnUpsertWithEqualKeysLeavesItsIndexesWhole) {
  ASSERT_EQ(Mysql("CREATE TABLE t(id INT PRIMARY KEY, a INT, b INT, c INT, n INT, UNIQUE (a, b), "
                  "UNIQUE (b, a), UNIQUE (a, b), UNIQUE (id), UNIQUE (c));"
                  "INSERT INTO t VALUES (1, 1, 1, 1, 0), (2, 2, 2, 2, 0)"),
            "");
  for (const char* verb : {"INSERT", "INSERT OR REPLACE"}) {
    EXPECT_EQ(Mysql(Text(verb, " INTO t VALUES (3, 1, 1, 2, 0) ON DUPLICATE KEY UPDATE n = n + 1")),
              "");
  }
  EXPECT_EQ(Mysql("SELECT id, n FROM t ORDER BY id"), "1|2;2|0;");
  EXPECT_EQ(Sqlite("PRAGMA integrity_check"), "ok;");
}

TEST_F(SchemaChangeTest, AnUpsertInATriggerFollowsTheKeys) {
  ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on"), "");
  ASSERT_EQ(Mysql("CREATE TABLE t(a INT, b INT, c INT DEFAULT 9, n INT, UNIQUE KEY a (a));"
                  "CREATE TABLE source(x INT); INSERT INTO t VALUES (1, 1, 1, 0), (2, 2, 2, 0);"
                  "CREATE TRIGGER counts AFTER INSERT ON source FOR EACH ROW "
                  "INSERT INTO t(a, b, n) VALUES (1, 2, 0) ON DUPLICATE KEY UPDATE n = n + 1"),
            "");
  const auto after = [this](const std::string& change) {
    return Mysql(change + "; INSERT INTO source VALUES (1); SELECT n FROM t ORDER BY a");
  };
  EXPECT_EQ(after("ALTER TABLE t ADD UNIQUE KEY c (c), ADD UNIQUE KEY b (b)"), "1;0;");
  EXPECT_EQ(after("ALTER TABLE t DROP c"), "2;0;");
  EXPECT_EQ(after("DROP INDEX a ON t"), "2;1;");
  EXPECT_EQ(after("ALTER TABLE t ADD UNIQUE KEY a (a)"), "2;2;");
  // After a renaming, the trigger is no longer translated again.
  EXPECT_EQ(after("ALTER TABLE t RENAME COLUMN b TO d"), "2;3;");
  EXPECT_EQ(after("ALTER TABLE t DROP KEY b"), "3;3;");
}

TEST_F(SchemaChangeTest, AnotherDatabaseIsNotTakenForThisOne) {
  MakeFamily();
  EXPECT_THAT(Mysql("ALTER TABLE c RENAME TO archive.c"), StartsWith("mysql:1049"));
  EXPECT_THAT(Mysql("CREATE TABLE d(a INT REFERENCES archive.p(id))"), StartsWith("mysql:1049"));
  EXPECT_EQ(Mysql("ALTER TABLE c RENAME TO main.d; SELECT * FROM d"), "1;");
}

TEST_F(SchemaChangeTest, AParentIsNotTakenFromItsChildren) {
  MakeFamily();
  EXPECT_THAT(Mysql("DROP TABLE p"), StartsWith("mysql:3730"));
  EXPECT_THAT(Mysql("TRUNCATE p"), StartsWith("mysql:1701"));
  EXPECT_THAT(Mysql("ALTER TABLE p DROP id"), StartsWith("mysql:1829"));
  EXPECT_THAT(Mysql("DROP TABLE c, nowhere"), StartsWith("mysql:1051"));
  EXPECT_EQ(Mysql("SELECT * FROM c"), "1;");
  EXPECT_EQ(Mysql("DROP TABLE p, c; SHOW TABLES"), "");
}

TEST_F(SchemaChangeTest, CountersStartAndRestart) {
  EXPECT_EQ(Mysql("CREATE TABLE t(id SERIAL, a INT) AUTO_INCREMENT = 1000;"
                  "INSERT INTO t(a) VALUES (1); ALTER TABLE t AUTO_INCREMENT = 5;"
                  "INSERT INTO t(a) VALUES (2); SELECT id FROM t"),
            "1000;1001;");
  EXPECT_EQ(Mysql("TRUNCATE TABLE t; INSERT INTO t(a) VALUES (1); SELECT id FROM t"), "1;");
  EXPECT_THAT(Mysql("CREATE TABLE u(a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b))"),
              StartsWith("mysql:1235"));
}

TEST_F(SchemaChangeTest, AColumnThatIsDroppedAndAddedLosesItsValues) {
  ASSERT_EQ(Mysql("CREATE TABLE t(a INT, b INT); INSERT INTO t VALUES (1, 2)"), "");
  EXPECT_EQ(Mysql("ALTER TABLE t DROP b, ADD b INT; SELECT * FROM t"), "1|NULL;");
  EXPECT_EQ(Mysql("CREATE VIEW v AS SELECT * FROM t; ALTER TABLE t DROP a, ADD a INT NOT NULL, "
                  "ADD id SERIAL; SELECT * FROM v"),
            "NULL|0|1;");
}

TEST_F(SchemaChangeTest, GeneratedNamesOfForeignKeysFollowTheirTable) {
  EXPECT_EQ(Mysql("CREATE TABLE t(a INT UNIQUE, b INT REFERENCES t(a)); RENAME TABLE t TO u;"
                  "ALTER TABLE u DROP FOREIGN KEY u_ibfk_1"),
            "");
}

TEST_F(SchemaChangeTest, ATemporaryTableCanBeAlteredAndDescribed) {
  EXPECT_EQ(Mysql("CREATE TABLE t(z INT); CREATE TEMPORARY TABLE t(id SERIAL, a INT);"
                  "ALTER TABLE t MODIFY a TEXT; DESCRIBE t a"),
            "a|text|YES||NULL|;");
  EXPECT_EQ(Mysql("DROP TEMPORARY TABLE t; DESCRIBE t"), "z|int|YES||NULL|;");
}

TEST_F(SchemaChangeTest, KeywordsCanNameColumns) {
  EXPECT_EQ(
      Mysql("CREATE TABLE t(key VARCHAR(9) PRIMARY KEY, comment TEXT); ALTER TABLE t ADD "
            "signed BOOLEAN, ADD COLUMN charset INT AFTER key, DROP COLUMN comment; DESCRIBE t"),
      "key|varchar(9)|NO|PRI|NULL|;charset|int|YES||NULL|;signed|tinyint(1)|YES||NULL|;");
}

TEST_F(SchemaChangeTest, ValuesThatLookLikeNumbersStayWhatTheyAre) {
  EXPECT_EQ(Mysql("CREATE TABLE t(b VARBINARY(9), j JSON, e ENUM('01', '2'));"
                  "INSERT INTO t VALUES ('0012', '1.50', '01'); SELECT * FROM t"),
            "0012|1.50|01;");
  EXPECT_THAT(Sqlite("INSERT INTO t(e) VALUES ('3')"), HasSubstr("mysql:1265"));
}

TEST_F(SchemaChangeTest, IndexesAreNamedWithinTheirTable) {
  EXPECT_EQ(Mysql("CREATE TABLE t(a TEXT, KEY u (a), UNIQUE KEY x (a(2))); CREATE TABLE u(a INT);"
                  "CREATE INDEX i ON t(a); CREATE INDEX i USING BTREE ON u(a); DROP INDEX i ON t;"
                  "ALTER TABLE t RENAME INDEX u TO w; RENAME TABLE t TO v;"
                  "SELECT table_name, index_name, sub_part FROM information_schema.statistics "
                  "ORDER BY 1, 2"),
            "u|i|NULL;v|w|NULL;v|x|2;");
  EXPECT_THAT(Mysql("CREATE INDEX i ON u(a)"), StartsWith("mysql:1061"));
  EXPECT_THAT(Mysql("DROP INDEX i ON v"), StartsWith("mysql:1091"));
  EXPECT_THAT(Mysql("INSERT INTO v VALUES ('abc'), ('abd')"), HasSubstr("UNIQUE"));
}

TEST_F(SchemaChangeTest, ATableOfSqliteKeepsItsOwnClauses) {
  ASSERT_EQ(
      Sqlite("CREATE TABLE t([a b] TEXT COLLATE NOCASE UNIQUE ON CONFLICT IGNORE, n, g AS (n + 1),"
             "p REFERENCES t([a b]) DEFERRABLE INITIALLY DEFERRED, CHECK (n > 0) CHECK (n < 9));"
             "CREATE INDEX i ON t(n * 2 DESC) WHERE n > 1;"
             "INSERT INTO t(rowid, [a b], n) VALUES (7, 'x', 1)"),
      "");
  EXPECT_EQ(Mysql("ALTER TABLE t ADD z INT FIRST"), "");
  EXPECT_EQ(Sqlite("INSERT INTO t([a b], n) VALUES ('X', 2); SELECT rowid, * FROM t"),
            "7|NULL|x|1|2|NULL;");
  EXPECT_THAT(Sqlite("UPDATE t SET n = 9"), HasSubstr("CHECK"));
  EXPECT_THAT(Schema(), HasSubstr("((n * 2) DESC) WHERE n > 1"));
  EXPECT_THAT(Schema(), HasSubstr("DEFERRABLE INITIALLY DEFERRED"));
}

TEST_F(SchemaChangeTest, AlterColumnReplacesOneDefinition) {
  ASSERT_EQ(Sqlite("PRAGMA foreign_keys = ON; CREATE TABLE p(id INTEGER PRIMARY KEY, \"a\" int /* "
                   "b */ CHECK (a > 0), z);"
                   "CREATE TABLE c(p_id REFERENCES p ON DELETE CASCADE); CREATE INDEX i ON p(a);"
                   "INSERT INTO p VALUES (1, 2, 3); INSERT INTO c VALUES (1)"),
            "");
  EXPECT_EQ(
      Sqlite("ALTER TABLE p ALTER COLUMN a TO b text NOT NULL; SELECT typeof(b), p_id FROM p, c"),
      "text|1;");
  EXPECT_EQ(Sqlite("SELECT sql FROM sqlite_schema WHERE name = 'p'"),
            "CREATE TABLE \"p\"(id INTEGER PRIMARY KEY, b text NOT NULL, z);");
  EXPECT_EQ(Sqlite("SELECT name FROM pragma_index_info('i')"), "b;");
  EXPECT_EQ(Sqlite("ALTER TABLE p ALTER COLUMN y TO y int"), "no such column: \"y\"");
}

TEST_F(SchemaChangeTest, ATableKeepsItsDialect) {
  ASSERT_EQ(Mysql("CREATE TABLE m(a INT)"), "");
  ASSERT_EQ(Sqlite("CREATE TABLE s(\n  `a` INT\n); CREATE TABLE z(\n  a INT\n);"
                   "ALTER TABLE m RENAME a TO \"b c\"; ALTER TABLE m RENAME TO n;"
                   "ALTER TABLE z ALTER a TO `a` BIGINT"),
            "");
  const auto dialect = [this](const char* table) {
    return DialectOf(Sqlite(Text("SELECT sql FROM sqlite_schema WHERE name = '", table, "'")));
  };
  EXPECT_EQ(dialect("n"), Dialect::kMysql);
  EXPECT_EQ(dialect("s"), Dialect::kSqlite);
  EXPECT_EQ(dialect("z"), Dialect::kSqlite);
}

TEST_F(SchemaChangeTest, TheCatalogHasMysqlsForm) {
  MakeFamily();
  EXPECT_EQ(
      Mysql("SHOW CREATE TABLE c"),
      "c|CREATE TABLE `c` (\n  `p_id` int DEFAULT NULL,\n  KEY `k` (`p_id`),\n  CONSTRAINT `f` "
      "FOREIGN KEY (`p_id`) REFERENCES `p` (`id`) ON DELETE CASCADE\n) ENGINE=InnoDB DEFAULT "
      "CHARSET=utf8mb4 COLLATE=utf8mb4_bin;");
  EXPECT_EQ(
      Mysql("SELECT k.column_name, r.delete_rule, r.unique_constraint_name FROM "
            "information_schema.key_column_usage k JOIN "
            "information_schema.referential_constraints r USING (constraint_name, table_name)"),
      "p_id|CASCADE|PRIMARY;");
  EXPECT_EQ(Mysql("SELECT table_name, auto_increment FROM information_schema.tables WHERE "
                  "table_name = 'P' OR table_name = 'c' AND engine = 'InnoDB' ORDER BY 1"),
            "c|NULL;p|4;");
  EXPECT_EQ(Mysql("CREATE VIEW v AS SELECT CONCAT(a, '\\\\') x FROM p; SHOW CREATE VIEW v"),
            "v|CREATE VIEW `v` AS SELECT CONCAT(a, '\\\\') x FROM p|utf8mb4|utf8mb4_general_ci;");
  for (const char* what : {"TABLE STATUS", "FULL TABLES", "FULL FIELDS FROM v", "KEYS IN p",
                           "COLLATION", "CHARSET", "ENGINES", "CREATE DATABASE main"}) {
    EXPECT_THAT(Mysql(Text("SHOW ", what)), ::testing::EndsWith(";")) << what;
  }
}

TEST_F(SchemaChangeTest, WithMysqlSemanticsAChangeConvertsOrRefusesTheRows) {
  ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on"), "");
  ASSERT_EQ(Mysql("CREATE TABLE t(s VARCHAR(9) UNIQUE, d VARCHAR(9), j JSON);"
                  "INSERT INTO t VALUES ('Ann', '1.005', '{}')"),
            "");
  EXPECT_THAT(Mysql("INSERT INTO t(s) VALUES ('ann')"), HasSubstr("Duplicate entry 'ann'"));
  EXPECT_THAT(Mysql("INSERT INTO t(j) VALUES ('{')"), StartsWith("mysql:3140"));
  EXPECT_THAT(Mysql("ALTER TABLE t MODIFY s CHAR(2)"), StartsWith("mysql:1406"));
  EXPECT_THAT(Mysql("ALTER TABLE t ADD n TINYINT DEFAULT 300"), StartsWith("mysql:1067"));
  EXPECT_EQ(Mysql("ALTER TABLE t MODIFY d DECIMAL(5,2), ADD n INT NOT NULL"), "");
  EXPECT_EQ(Sqlite("SELECT d, n FROM t WHERE s = 'ANN'"), "1.01|0;");
  EXPECT_EQ(Mysql("ALTER TABLE t ADD g DECIMAL(5,1) AS (d * 3), ADD h INT DEFAULT 0x10"), "");
  EXPECT_EQ(Sqlite("SELECT g, h FROM t"), "3|16;");
}

TEST_F(SchemaChangeTest, AConcurrentTransactionCatchesUpBeforeAChange) {
  ASSERT_EQ(Sqlite("ALTER DATABASE SET foreign_keys = on"), "");
  ASSERT_EQ(Mysql("CREATE TABLE p(id INT PRIMARY KEY); CREATE TABLE u(a INT);"
                  "CREATE TABLE c(p_id INT REFERENCES p(id) ON DELETE CASCADE)"),
            "");
  SqlClient other(*executor_);
  for (const char* begin : {"BEGIN CONCURRENT", "BEGIN DEFERRED"}) {
    ASSERT_EQ(Sqlite(Text("DELETE FROM p; ", begin, "; SELECT count(*) FROM u")), "0;");
    ASSERT_EQ(other.Script("INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)").message(), "");
    EXPECT_EQ(Mysql("TRUNCATE u; ALTER TABLE p MODIFY id BIGINT"), "") << begin;
    EXPECT_EQ(Sqlite("COMMIT; SELECT id FROM p, c; PRAGMA foreign_keys"), "1;1;") << begin;
  }
}

TEST_F(SchemaChangeTest, TheTableOfUsersStaysClosed) {
  Request request = MakeRequest({"CREATE TABLE _sextant_user(name TEXT)"});
  request.manages_users = true;
  ASSERT_TRUE(client_.Run(request).ok());
  EXPECT_THAT(Mysql("ALTER TABLE _sextant_user MODIFY name BLOB"), HasSubstr("closed"));
  EXPECT_THAT(Mysql("DROP TABLE _sextant_user"), HasSubstr("closed"));
  EXPECT_EQ(Mysql("SELECT count(*) FROM information_schema.columns"), "0;");
}

class InstantChangeTest : public TwoDialectsTest {
 protected:
  InstantChangeTest() : TwoDialectsTest({.small_table_bytes = 0}) {}

  // The first two rows store no value for `late`.
  void SetUp() override {
    ASSERT_EQ(Sqlite("ALTER DATABASE SET mysql_semantics = on; PRAGMA foreign_keys = ON"), "");
    ASSERT_EQ(Mysql("CREATE TABLE t(id INT PRIMARY KEY, s VARCHAR(5), n INT NOT NULL, "
                    "e ENUM('a', 'b'), p INT, UNIQUE KEY u (s), KEY k (n), "
                    "CONSTRAINT f FOREIGN KEY (p) REFERENCES t(id), CONSTRAINT c CHECK (n > 0));"
                    "INSERT INTO t VALUES (1, 'one', 1, 'a', NULL), (2, 'two', 2, 'b', 1);"
                    "ALTER TABLE t ADD late INT DEFAULT 5, ADD KEY l (late);"
                    "INSERT INTO t(id, n, late) VALUES (3, 3, 6)"),
              "");
  }
  std::string State() {
    EXPECT_EQ(Sqlite("PRAGMA integrity_check"), "ok;");
    const std::string state =
        Schema() + Sqlite("SELECT rowid, * FROM t ORDER BY 1; PRAGMA table_xinfo(t)");
    // Only a table that was not rebuilt hides a new default from its old rows.
    return std::regex_replace(state, std::regex(R"(\(?coalesce\(([^,]*), CURRENT_TIME\)\)?)"),
                              "$1");
  }
  // Returns the state after the change and the write, and rolls both back.
  std::string Try(const std::string& clauses, const char* write, bool rebuilds) {
    const std::string before = State(), root = Root();
    EXPECT_EQ(Sqlite("BEGIN IMMEDIATE"), "");
    EXPECT_EQ(Mysql("ALTER TABLE t " + clauses), "");
    EXPECT_EQ(Root() != root, rebuilds);
    EXPECT_EQ(Mysql(write), "");
    std::string after = State();
    EXPECT_EQ(Sqlite("ROLLBACK"), "");
    EXPECT_EQ(State(), before);
    return after;
  }
};

TEST_F(InstantChangeTest, GivesWhatARebuildGives) {
  const std::pair<const char*, const char*> cases[] = {
      {"MODIFY s VARCHAR(9)", "UPDATE t SET s = 'ninechars' WHERE id = 1"},
      {"CHANGE s z VARCHAR(9) DEFAULT 'x'", "INSERT INTO t(id, n) VALUES (4, 4)"},
      {"MODIFY late BIGINT DEFAULT 5", "UPDATE t SET late = 5000000000 WHERE id = 1"},
      {"RENAME KEY u TO u2", ""},
      {"MODIFY n INT", "UPDATE t SET n = NULL WHERE id = 1"},
      {"MODIFY e ENUM('a', 'b', 'c')", "UPDATE t SET e = 'c' WHERE id = 1"},
      {"MODIFY id INT COMMENT 'it''s', COMMENT = 'x'", ""},
      {"DROP CHECK c", "UPDATE t SET n = 0 WHERE id = 1"},
      {"DROP FOREIGN KEY f", "UPDATE t SET p = 9 WHERE id = 1"},
      {"ALTER n SET DEFAULT 7", "INSERT INTO t(id) VALUES (4)"},
      {"MODIFY s VARCHAR(9), ADD x INT DEFAULT 2, ADD KEY kx (x), DROP KEY k", ""}};
  for (const auto& [clauses, write] : cases) {
    SCOPED_TRACE(clauses);
    EXPECT_EQ(Try(Text(clauses, ", ALGORITHM=INSTANT"), write, /*rebuilds=*/false),
              Try(Text(clauses, ", ALGORITHM=COPY"), write, /*rebuilds=*/true));
  }
}

TEST_F(InstantChangeTest, IsRefusedWhereRowsMayChange) {
  const std::string before = State();
  for (const char* clauses :
       {"MODIFY s VARCHAR(4)", "CHANGE s z CHAR(9)", "MODIFY s VARCHAR(9) COLLATE utf8mb4_bin",
        "MODIFY s VARCHAR(9) FIRST", "MODIFY id BIGINT", "MODIFY n SMALLINT",
        "MODIFY n BIGINT UNSIGNED", "MODIFY e ENUM('b', 'a')", "MODIFY late INT NOT NULL DEFAULT 5",
        "MODIFY n INT AS (id + 1) STORED", "MODIFY late BIGINT", "ALTER late SET DEFAULT 6",
        "DROP e", "DROP KEY u", "ADD CHECK (n < 9)", "ADD FOREIGN KEY (n) REFERENCES t(id)",
        "DROP late, ADD late INT DEFAULT 5"}) {
    SCOPED_TRACE(clauses);
    EXPECT_THAT(Mysql(Text("ALTER TABLE t ALGORITHM=INSTANT, ", clauses)),
                StartsWith("mysql:1846"));
    EXPECT_EQ(State(), before);
    Try(clauses, "", /*rebuilds=*/true);
  }
}

TEST_F(InstantChangeTest, ANewDefaultLeavesOlderRowsAlone) {
  EXPECT_EQ(Mysql("ALTER TABLE t ALTER late SET DEFAULT 7;"
                  "ALTER TABLE t ALTER late SET DEFAULT 8, RENAME TO r, ALGORITHM=INSTANT;"
                  "INSERT INTO r(id, n) VALUES (4, 4)"),
            "");
  EXPECT_EQ(Sqlite("SELECT late FROM r NOT INDEXED; PRAGMA integrity_check"), "5;5;6;8;ok;");
}

TEST_F(InstantChangeTest, OtherSessionsSeeItAndAFailureUndoesIt) {
  SqlClient other(*executor_);
  const std::string write = "UPDATE t SET n = NULL WHERE id = 1";
  EXPECT_THAT(other.Run(write).message(), HasSubstr("NOT NULL"));
  ASSERT_EQ(Sqlite("BEGIN IMMEDIATE"), "");
  EXPECT_THAT(Mysql("ALTER TABLE t MODIFY n INT, ADD x INT DEFAULT 1, ADD UNIQUE (x)"),
              HasSubstr("UNIQUE"));
  EXPECT_THAT(Sqlite(write), HasSubstr("NOT NULL"));
  EXPECT_EQ(Mysql("ALTER TABLE t MODIFY n INT, ALGORITHM=INSTANT"), "");
  EXPECT_THAT(Sqlite("UPDATE main.sqlite_schema SET sql = ''"), HasSubstr("may not be modified"));
  EXPECT_EQ(Sqlite("COMMIT"), "");
  EXPECT_EQ(other.Run(write).message(), "");
}

TEST_F(InstantChangeTest, ALongerVarcharReadsNoRows) {
  ASSERT_EQ(Mysql("CREATE TABLE big(s VARCHAR(2000), KEY k (s))"), "");
  ASSERT_EQ(Sqlite("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) "
                   "INSERT INTO big SELECT hex(randomblob(1000)) FROM n"),
            "");
  const auto fetches_of = [this](const char* sql) {
    EXPECT_EQ(Sqlite("PRAGMA shrink_memory"), "");
    volume_.Evict();
    const uint64_t before = volume_.counters().fetches;
    EXPECT_EQ(Mysql(sql), "");
    return volume_.counters().fetches - before;
  };
  EXPECT_LT(fetches_of("ALTER TABLE big MODIFY s VARCHAR(3000) DEFAULT NULL"), 20U);
  EXPECT_GT(fetches_of("ALTER TABLE big MODIFY s VARCHAR(2000)"), 100U);
}

}  // namespace
}  // namespace sextant::sql
