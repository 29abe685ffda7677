// What a session of MySQL keeps and reports: ids, counts, variables, warnings and locks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using ::testing::HasSubstr;

class MysqlSessionTest : public FrontendTest {
 protected:
  MysqlSessionTest() {
    Open();
    Listen(MysqlOptions{.sessions = &sessions_});
    ann_ = Connect();
    bob_ = Connect();
    Must("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, k TEXT UNIQUE, n INT)");
  }
  std::unique_ptr<mysql::MysqlClient> Connect(uint32_t capabilities = 0) const {
    auto client = std::make_unique<mysql::MysqlClient>(server_->address());
    EXPECT_EQ(client->LogIn({.capabilities = capabilities}).text(), "");
    return client;
  }
  std::string Ann(const std::string& sql) { return ann_->Query(sql).text(); }
  std::string Bob(const std::string& sql) { return bob_->Query(sql).text(); }
  int ErrorOf(const std::string& sql) { return ann_->Query(sql).error; }
  void Must(const std::string& sql) { EXPECT_EQ(Ann(sql), "") << sql; }
  // The affected rows, the insert id, and LAST_INSERT_ID().
  std::string Write(const std::string& sql) {
    const mysql::Reply reply = ann_->Query(sql);
    return Text(reply.text(), reply.changes, " ", reply.insert_id, " ",
                Ann("SELECT LAST_INSERT_ID()"));
  }
  // Until ann's statement, sent without waiting, is running.
  void Start(const std::string& sql) {
    ann_->Write("\x03" + sql, 0);
    EXPECT_TRUE(sql::Eventually(
        [this] { return Bob("SHOW PROCESSLIST").find("named_lock") != std::string::npos; }));
  }

  std::unique_ptr<mysql::MysqlClient> ann_, bob_;
};

TEST_F(MysqlSessionTest, OnlyGeneratedIdsAreTheLastInsertId) {
  EXPECT_EQ(Write("INSERT INTO t(id) VALUES (0)"), "1 0 0;") << "stored without the setting";
  Must("DELETE FROM t");
  Must("ALTER DATABASE SET mysql_semantics = on");
  EXPECT_EQ(Write("INSERT INTO t(k) VALUES ('a'), ('b')"), "2 1 1;");
  EXPECT_EQ(Write("INSERT INTO t(id) VALUES (3), (4)"), "2 4 1;");
  EXPECT_EQ(Write("INSERT INTO t(id) VALUES (40), (NULL), (0)"), "3 41 41;");
  EXPECT_EQ(Write("INSERT IGNORE INTO t(id, k) VALUES (7, 'a'), (NULL, 'c')"), "1 43 43;");
  Must("CREATE TABLE u (t_id INT)");
  Must("CREATE TRIGGER copies AFTER INSERT ON u BEGIN INSERT INTO t(n) VALUES (1); END");
  EXPECT_EQ(Write("INSERT INTO u VALUES (LAST_INSERT_ID())"), "1 0 43;");
  EXPECT_EQ(Ann("SELECT last_insert_rowid()"), "1;");
  Must("SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'");
  EXPECT_EQ(Write("INSERT INTO t(id) VALUES (0)"), "1 0 43;");
  EXPECT_EQ(Write("UPDATE t SET n = LAST_INSERT_ID(id + 5) WHERE id = 2"), "1 7 7;");
  Must("CREATE TABLE v (id INTEGER PRIMARY KEY, a INT)");
  EXPECT_EQ(Write("INSERT INTO v(a) VALUES (1), (2)"), "2 1 1;") << "SQLite's way to number rows";
}

TEST_F(MysqlSessionTest, UpsertsAndReplacementsCountTwice) {
  const std::string upsert = "INSERT INTO t(k, n) VALUES ('a', 5) ON DUPLICATE KEY UPDATE n = 5";
  Must("INSERT INTO t(k) VALUES ('a')");
  Must("INSERT INTO t(id, k) VALUES (777, 'b')");
  EXPECT_EQ(Write(upsert), "2 1 1;");
  EXPECT_EQ(Write(upsert), "1 0 1;") << "the row was found";
  EXPECT_EQ(Write("REPLACE INTO t(id, k) VALUES (1, 'b')"), "3 1 1;");
  Must("INSERT INTO t(k, n) VALUES ('c', 1)");
  EXPECT_THAT(ann_->Query("UPDATE t SET n = 1").info, HasSubstr("Rows matched: 2  Changed: 1"));
}

TEST_F(MysqlSessionTest, ColumnsNameTheirTable) {
  EXPECT_THAT(ann_->Query("SELECT k, n + 1 FROM t").tables, ::testing::ElementsAre("t", ""));
  EXPECT_THAT(ann_->Query("SELECT b.k, a.* FROM t a, t b").tables,
              ::testing::ElementsAre("b", "a", "a", "a"));
}

TEST_F(MysqlSessionTest, ADuplicateNamesItsKeyAndNoWrongValue) {
  Must("ALTER DATABASE SET mysql_semantics = on");
  Must("CREATE TABLE u (a INT, b VARCHAR(5), UNIQUE KEY both (a, b))");
  Must("INSERT INTO u VALUES (1, 'x'), (2, 'y')");
  const std::string insert = "INSERT INTO u VALUES (3, 'x'), (2, 'Y'), (4, 'z')";
  EXPECT_EQ(ann_->Query(insert).message, "Duplicate entry '2-Y' for key 'u.both'");
  EXPECT_EQ(ann_->Query("UPDATE u SET a = 1, b = 'x' WHERE a = 2").message,
            "Duplicate entry '1-x' for key 'u.both'");
  Must("CREATE TRIGGER first AFTER INSERT ON u FOR EACH ROW DELETE FROM t");
  EXPECT_EQ(ann_->Query(insert).message, "Duplicate entry '?-?' for key 'u.both'");
}

TEST_F(MysqlSessionTest, UserVariables) {
  Must("INSERT INTO t(n) VALUES (1), (2)");
  Must("SET @a = 1 + 2, @B := 'x', @c = (SELECT max(n) FROM t)");
  const uint32_t read = ann_->Prepare("SELECT @a, @b, @c, @none").statement;
  EXPECT_EQ(ann_->Execute(read, {}).text(), "3|x|2|NULL;");
  EXPECT_EQ(Ann("SELECT @a := @a + 1"), "4;");
  Must("SELECT id, n INTO @b, @c FROM t WHERE id = 1");
  EXPECT_EQ(ann_->Execute(read, {}).text(), "4|1|1|NULL;");
  EXPECT_EQ(Bob("SELECT @a"), "NULL;");
  EXPECT_EQ(ErrorOf("SELECT n INTO @a FROM t"), 1172);
  EXPECT_EQ(ErrorOf("SELECT 1, 2 INTO @a"), 1222);
  EXPECT_EQ(ErrorOf("SELECT @a := @a + 1 FROM t"), 1235);
  EXPECT_EQ(ErrorOf("SET @a = 9, autocommit = 7"), 1231);
  EXPECT_EQ(ErrorOf("SET @a = zeroblob(2000000)"), 1041);
  EXPECT_EQ(ann_->Query("SELECT n INTO @a FROM t WHERE id = 9").warnings, 1);
  EXPECT_THAT(Ann("SHOW WARNINGS"), HasSubstr("Warning|1329|No data"));
  EXPECT_EQ(Ann("SELECT @a"), "4;");
  EXPECT_EQ(Ann("SHOW WARNINGS"), "");
}

TEST_F(MysqlSessionTest, ASettingHasItsEffectOrIsRefused) {
  Must("INSERT INTO t(n) VALUES (1), (2), (3)");
  Must("SET sql_select_limit = 1, sql_safe_updates = ON");
  EXPECT_EQ(Ann("SELECT n FROM t"), "1;");
  EXPECT_EQ(Ann("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT i FROM c"),
            "1;");
  EXPECT_EQ(Ann("SELECT n FROM t LIMIT 2"), "1;2;");
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1175);
  Must("SET sql_select_limit = DEFAULT");
  EXPECT_EQ(Ann("SELECT SQL_CALC_FOUND_ROWS n FROM t LIMIT 1, 1"), "2;");
  EXPECT_EQ(Ann("SELECT FOUND_ROWS()"), "3;");
  for (const char* sql :
       {"SET auto_increment_increment = 10", "SET GLOBAL wait_timeout = 1",
        "SET sql_mode = CONCAT('AN', 'SI')", "SET NAMES latin1",
        "SET time_zone = 'Europe/Brussels'", "SET sql_mode = 'TIME_TRUNCATE_FRACTIONAL'"}) {
    EXPECT_EQ(ErrorOf(sql), 1235) << sql;
  }
  Must(
      "SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci, character_set_results = NULL, "
      "@@SESSION.sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES'), wait_timeout = 100");
  EXPECT_THAT(Ann("SHOW WARNINGS"), HasSubstr("mysql_semantics"));
  Must("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
  EXPECT_EQ(Ann("SELECT @@tx_isolation, @@global.tx_isolation, @@read_only"),
            "SERIALIZABLE|SERIALIZABLE|0;");
}

TEST_F(MysqlSessionTest, TheIsolationVariableTellsTheLevelInForce) {
  const auto level = [this] { return Ann("SELECT @@transaction_isolation"); };
  Must("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  Must("ALTER DATABASE SET mysql_semantics = on, concurrent_transactions = on");
  EXPECT_EQ(level(), "SERIALIZABLE;") << "mysql_isolation is off";
  Must("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
  EXPECT_EQ(level(), "READ-COMMITTED;");
  Must("ALTER DATABASE SET mysql_isolation = on");
  Must("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  EXPECT_EQ(level(), "REPEATABLE-READ;");
  Must("BEGIN");
  EXPECT_EQ(level(), "REPEATABLE-READ;");
  Must("BEGIN CONCURRENT");
  EXPECT_EQ(level(), "SERIALIZABLE;");
  Must("COMMIT");
  EXPECT_EQ(Ann("SHOW VARIABLES LIKE 'tx_isolation'"), "tx_isolation|READ-COMMITTED;");
  EXPECT_EQ(Bob("CREATE VIRTUAL TABLE words USING fts5(a)"), "");
  EXPECT_EQ(level(), "SERIALIZABLE;");
  EXPECT_EQ(Bob("DROP TABLE words"), "");
  EXPECT_EQ(level(), "READ-COMMITTED;");
  Must("CREATE TEMPORARY TABLE own (a INT)");
  EXPECT_EQ(level(), "SERIALIZABLE;");
}

TEST_F(MysqlSessionTest, RestrictIsAnErrorOfTheParent) {
  Must("CREATE TABLE u (t_id INT REFERENCES t(id) ON DELETE RESTRICT ON UPDATE RESTRICT)");
  Must("SET foreign_key_checks = 1");
  Must("INSERT INTO t(id) VALUES (1)");
  Must("INSERT INTO u VALUES (1)");
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1451);
  EXPECT_EQ(ErrorOf("UPDATE t SET id = 2"), 1451);
}

TEST_F(MysqlSessionTest, ForeignKeyChecksChangeAnywhere) {
  Must("CREATE TABLE u (t_id INT REFERENCES t(id))");
  Must("INSERT INTO t(id) VALUES (1)");
  Must("SET foreign_key_checks = 1");
  Must("BEGIN");
  Must("SET @old = @@foreign_key_checks, foreign_key_checks = 0");
  Must("INSERT INTO u VALUES (1), (99)");
  Must("SET foreign_key_checks = @old");
  EXPECT_EQ(ErrorOf("INSERT INTO u VALUES (98)"), 1452);
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1451);
  Must("COMMIT");
  EXPECT_EQ(Bob("INSERT INTO u VALUES (97)"), "") << "it was one session's setting";
  Close();
  Open();
  EXPECT_EQ(ErrorOf("INSERT INTO u VALUES (98)"), 1452) << "also after a failover";
}

TEST_F(MysqlSessionTest, ChainedAndReadOnlyTransactions) {
  Must("BEGIN");
  Must("INSERT INTO t(n) VALUES (1)");
  Must("COMMIT AND CHAIN");
  Must("INSERT INTO t(n) VALUES (2)");
  Must("ROLLBACK");
  EXPECT_EQ(Ann("SELECT n FROM t"), "1;");
  Must("SET TRANSACTION READ ONLY");
  Must("BEGIN");
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1792);
  Must("COMMIT");
  Must("UPDATE t SET n = 3");
  Must("SET SESSION TRANSACTION READ ONLY");
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1792);
  Must("START TRANSACTION READ WRITE");
  Must("DELETE FROM t");
}

TEST_F(MysqlSessionTest, TheSettingsOfTheDatabaseAreTheDefaults) {
  Must("CREATE TABLE u (t_id INT REFERENCES t(id))");
  Must("INSERT INTO t(k, n) VALUES ('a', 1)");
  EXPECT_EQ(Bob("ALTER DATABASE SET foreign_keys = on, mysql_semantics = on"), "");
  EXPECT_EQ(Ann("SELECT @@foreign_key_checks, @@sql_mode LIKE '%STRICT%'"), "1|1;");
  EXPECT_EQ(Connect()->Query("SHOW VARIABLES LIKE 'foreign%'").text(), "foreign_key_checks|ON;");
  Must("SET foreign_key_checks = 0");
  Must("INSERT INTO u VALUES (99)");
  EXPECT_EQ(bob_->Query("INSERT INTO u VALUES (99)").error, 1452);
  Must("SET foreign_key_checks = DEFAULT");
  EXPECT_EQ(ErrorOf("INSERT INTO u VALUES (99)"), 1452);
  EXPECT_EQ(Write("UPDATE t SET n = 1"), "0 0 1;");
  constexpr uint32_t kFoundRows = 2;
  EXPECT_EQ(Connect(kFoundRows)->Query("UPDATE t SET n = 1").changes, 1U);
}

TEST_F(MysqlSessionTest, ReadCommittedSeesCommitsUntilItWrites) {
  Must("ALTER DATABASE SET mysql_semantics = on, concurrent_transactions = on");
  Must("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
  for (const char* begin : {"BEGIN", "SET autocommit = 0"}) {
    EXPECT_EQ(Bob("DELETE FROM t"), "");
    Must(begin);
    EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
    EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
    EXPECT_EQ(Ann("SELECT count(*) FROM t"), "1;");
    Must("UPDATE t SET n = 2");
    Must("ROLLBACK");
    EXPECT_EQ(Bob("SELECT n FROM t"), "1;");
  }
}

TEST_F(MysqlSessionTest, ReadCommittedHoldsHoweverTheTransactionBegins) {
  Must("ALTER DATABASE SET mysql_semantics = on, concurrent_transactions = on");
  const std::string write = "UPDATE t SET n = 1 WHERE id = 0";
  const std::vector<std::string> beginnings[] = {{"BEGIN"},
                                                 {"SET autocommit = 0"},
                                                 {"COMMIT AND CHAIN"},
                                                 {"BEGIN", write, "BEGIN"},
                                                 {"BEGIN", write, "COMMIT AND CHAIN"},
                                                 {"BEGIN", write, "ROLLBACK AND CHAIN"}};
  for (const std::vector<std::string>& statements : beginnings) {
    SCOPED_TRACE(::testing::PrintToString(statements));
    EXPECT_EQ(Bob("DELETE FROM t"), "");
    ann_ = Connect();  // it has had no response from SQL yet
    Must("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
    for (const std::string& sql : statements) Must(sql);
    EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
    EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
    EXPECT_EQ(Ann("SELECT count(*) FROM t"), "1;");
    Must("DELETE FROM t");
    Must("ROLLBACK");
    EXPECT_EQ(Bob("SELECT count(*) FROM t"), "1;") << "it was a transaction";
  }
}

TEST_F(MysqlSessionTest, ALockingReadBelongsToTheTransactionWhereverItStands) {
  Must("ALTER DATABASE SET mysql_semantics = on, concurrent_transactions = on");
  Must("INSERT INTO t(id, n) VALUES (1, 0)");
  Must("SET autocommit = 0, transaction_isolation = 'READ-COMMITTED'");
  const std::string read = "(SELECT n FROM t WHERE id = 1 FOR UPDATE)";
  for (const std::string& sql :
       {"SET @n = " + read, "SELECT " + read + " INTO @n", "SELECT n INTO @n FROM " + read + " q",
        "WITH q AS " + read + " SELECT n INTO @n FROM q", "SELECT 0 + " + read + " INTO @n"}) {
    Must(sql);
    EXPECT_EQ(bob_->Query("SELECT n FROM t FOR SHARE NOWAIT").error, 3572) << sql;
    Must("ROLLBACK");
    EXPECT_EQ(Bob("UPDATE t SET n = n + 1"), "");
  }
  EXPECT_EQ(ErrorOf("CREATE VIEW v AS SELECT * FROM t FOR UPDATE"), 1235);
}

TEST_F(MysqlSessionTest, ASetThatReadsATableBeginsTheTransaction) {
  Must("SET autocommit = 0, @a = 1 + 1");
  EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
  Must("SET @a = (SELECT count(*) FROM t)");
  EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
  EXPECT_EQ(Ann("SELECT @a, count(*) FROM t"), "1|1;");
}

TEST_F(MysqlSessionTest, OnlyAQueryOfATableBeginsTheSnapshot) {
  Must("ALTER DATABASE SET concurrent_transactions = on, mysql_isolation = on");
  Must("CREATE VIEW v AS SELECT * FROM t");
  const std::pair<const char*, bool> queries[] = {
      {"SELECT 1", false},
      {"SHOW FULL FIELDS FROM t", false},
      {"SHOW VARIABLES LIKE 'max_allowed_packet'", false},
      {"SHOW CREATE TABLE t", false},
      {"SHOW TABLES", false},
      {"SELECT column_name FROM information_schema.columns WHERE table_name = 't'", false},
      {"SET @n = (SELECT count(*) FROM information_schema.tables)", false},
      {"SELECT * FROM (SELECT 1) one, json_each('[1]'), pragma_table_info('t'), sqlite_schema",
       false},
      {"WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 3) SELECT * FROM n",
       false},
      {"WITH t AS (SELECT 1) SELECT * FROM t", false},
      {"SELECT * FROM (WITH t AS (SELECT 1) SELECT * FROM t) one, t", true},
      {"WITH t AS (SELECT 1) SELECT * FROM main.t", true},
      {"SELECT (SELECT count(*) FROM v) FROM information_schema.tables", true}};
  for (const char* begin : {"BEGIN", "SET autocommit = 0", "START TRANSACTION READ ONLY"}) {
    for (const auto& [query, begins_snapshot] : queries) {
      SCOPED_TRACE(Text(begin, "; ", query));
      EXPECT_EQ(Bob("DELETE FROM t"), "");
      ann_ = Connect();
      Must(begin);
      EXPECT_EQ(ErrorOf(query), 0);
      EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
      const std::string count = begins_snapshot ? "0;" : "1;";
      EXPECT_EQ(Ann("SELECT count(*) FROM t"), count);
      EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (2)"), "");
      EXPECT_EQ(ErrorOf(query), 0);
      EXPECT_EQ(Ann("SELECT count(*) FROM t"), count) << "the snapshot stays";
    }
  }
}

TEST_F(MysqlSessionTest, AConsistentSnapshotIsTakenAtOnce) {
  Must("ALTER DATABASE SET concurrent_transactions = on");
  for (const char* mode : {"", ", READ ONLY"}) {
    Must("DELETE FROM t");
    Must(Text("START TRANSACTION WITH CONSISTENT SNAPSHOT", mode));
    EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
    EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
    Must("COMMIT");
  }
}

TEST_F(MysqlSessionTest, AConsistentSnapshotStopsNoWriterAndMayStillWrite) {
  Must("START TRANSACTION WITH CONSISTENT SNAPSHOT");
  EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (1)"), "");
  EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
  EXPECT_EQ(ErrorOf("INSERT INTO t(n) VALUES (2)"), 1213) << "what it was shown has changed";
  Must("ROLLBACK");

  Must("START TRANSACTION WITH CONSISTENT SNAPSHOT");
  EXPECT_EQ(Bob("INSERT INTO t(n) VALUES (3)"), "");
  Must("INSERT INTO t(n) VALUES (4)");
  Must("COMMIT");
  EXPECT_EQ(Ann("SELECT sum(n) FROM t"), "8;");
}

TEST_F(MysqlSessionTest, NoTransactionWritesByTheTypesFromBeforeAnAlteration) {
  Must("ALTER DATABASE SET mysql_semantics = on");
  const std::string read = "SELECT count(*) FROM t", write = "INSERT INTO u VALUES ('abc')";
  struct Case {
    std::vector<std::string> before, after;
  };
  // Each in its own way moves to the new schema: at COMMIT, or when it needs the write lock.
  const Case cases[] = {{{"BEGIN CONCURRENT", write}, {"COMMIT"}},
                        {{"BEGIN CONCURRENT", read}, {write, "COMMIT"}},
                        {{"BEGIN CONCURRENT", read}, {"INSERT INTO u SELECT 'abc'", "COMMIT"}},
                        {{"BEGIN CONCURRENT", write}, {"CREATE TABLE w (a INT)"}},
                        {{"BEGIN DEFERRED", read}, {write}}};
  for (const auto& [before, after] : cases) {
    SCOPED_TRACE(Text(before[0], "; ", before[1], "; ", after[0]));
    Must("CREATE TABLE u (v VARCHAR(9))");
    for (const std::string& sql : before) EXPECT_EQ(ErrorOf(sql), 0) << sql;
    EXPECT_EQ(Bob("ALTER TABLE u MODIFY v INT"), "");
    for (const std::string& sql : after) EXPECT_EQ(ErrorOf(sql), &sql == &after.back() ? 1213 : 0);
    Must("ROLLBACK");
    EXPECT_EQ(Ann("SELECT v FROM u"), "");
    Must("DROP TABLE u");
  }
  Must("BEGIN CONCURRENT");
  Must("INSERT INTO t(k) VALUES ('a')");
  EXPECT_EQ(Bob("CREATE TABLE other (a INT)"), "");
  Must("COMMIT");
}

TEST_F(MysqlSessionTest, ARowThatIsOlderThanAColumnHasItsDefault) {
  Must("ALTER DATABASE SET mysql_semantics = on");
  for (const char* table :
       {"(id INT PRIMARY KEY, n INT)", "(id INT PRIMARY KEY, n INT) WITHOUT ROWID",
        "(id INT PRIMARY KEY, twice INT AS (n * 2), n INT, rowid INT)"}) {
    SCOPED_TRACE(table);
    Must(Text("CREATE TABLE u ", table));
    Must("INSERT INTO u(id, n) VALUES (1, 1), (2, 2), (3, 3), (4, 4)");
    Must("ALTER TABLE u ADD state INT DEFAULT 5, ADD note TEXT, ADD tag VARCHAR(5) DEFAULT 7");
    EXPECT_EQ(Write("UPDATE u SET state = NULL WHERE id = 1"), "1 0 0;");
    EXPECT_EQ(Write("UPDATE u SET state = NULL WHERE id = 1"), "0 0 0;");
    EXPECT_EQ(Write("INSERT INTO u(id) VALUES (2) ON DUPLICATE KEY UPDATE n = 2"), "0 0 0;");
    EXPECT_EQ(Write("UPDATE u SET state = 5"), "1 0 0;");
    Must("DROP TABLE u");
  }
}

TEST_F(MysqlSessionTest, AUsersTextDoesNotChooseTheNumberOfAnError) {
  Must("CREATE TABLE u (a INT, CONSTRAINT `mysql:1062 a` CHECK (a > 0))");
  EXPECT_EQ(ErrorOf("INSERT INTO u VALUES (0)"), 3819);
  Must("CREATE TRIGGER g BEFORE INSERT ON t BEGIN SELECT RAISE(ABORT, 'mysql:1062 a'); END");
  EXPECT_EQ(ErrorOf("INSERT INTO t(n) VALUES (1)"), 1644);
  EXPECT_EQ(ErrorOf("SELECT mysql_fail('mysql:1180 a')"), 1105);
}

TEST_F(MysqlSessionTest, AReplayKeepsTheModeAndChecksTheId) {
  Must("ALTER DATABASE SET foreign_keys = on, concurrent_transactions = on, mysql_semantics = on");
  Must("CREATE TABLE u (t_id INT REFERENCES t(id))");
  Must("BEGIN");
  Must("SET foreign_key_checks = 0");
  Must("INSERT INTO u VALUES (99)");
  Must("SET foreign_key_checks = 1");
  EXPECT_EQ(Write("INSERT INTO t(id, n) VALUES (0, 1), (0, 1)"), "2 1 1;");
  EXPECT_EQ(Bob("INSERT INTO t(id, n) VALUES (50, 1)"), "");
  Must("COMMIT");
  EXPECT_EQ(Bob("SELECT id FROM t UNION ALL SELECT * FROM u"), "1;2;50;99;");
  Must("BEGIN");
  EXPECT_EQ(Write("UPDATE t SET n = LAST_INSERT_ID((SELECT t_id FROM u)) WHERE id = 1"),
            "1 99 99;");
  EXPECT_EQ(Bob("UPDATE u SET t_id = 50"), "");
  EXPECT_EQ(ErrorOf("COMMIT"), 1213) << "it was told the number 99";
}

TEST_F(MysqlSessionTest, LockedTablesCommitEachWriteAndKeepOthersOut) {
  Must("LOCK TABLES t WRITE");
  bob_->Write("\x03UPDATE t SET n = 0", 0);
  for (int i = 0; i < 20; ++i) Must("INSERT INTO t(n) VALUES (1)");
  EXPECT_EQ(Connect()->Query("SELECT sum(n) FROM t").text(), "20;");
  Must("UNLOCK TABLES");
  EXPECT_EQ(bob_->ReadReply(/*is_binary=*/false).changes, 20U);
  Must("LOCK TABLES t READ LOCAL");
  EXPECT_EQ(Ann("SELECT count(*) FROM t"), "20;");
  EXPECT_EQ(Bob("DELETE FROM t"), "");
  EXPECT_EQ(Ann("SELECT count(*) FROM t"), "20;");
  EXPECT_EQ(ErrorOf("DELETE FROM t"), 1099);
  Must("UNLOCK TABLES");
  EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
}

TEST_F(MysqlSessionTest, ABeginThatTimesOutKeepsItsConnection) {
  EXPECT_EQ(Bob("BEGIN"), "");
  Must("SET innodb_lock_wait_timeout = 1");
  EXPECT_EQ(ErrorOf("BEGIN"), 1205);
  Must("SET innodb_lock_wait_timeout = DEFAULT");
  EXPECT_EQ(Bob("COMMIT"), "");
  EXPECT_EQ(ErrorOf("INSERT INTO t(n) VALUES (1)"), 1213) << "it was meant for the transaction";
  Must("ROLLBACK");
  EXPECT_EQ(Ann("SELECT count(*) FROM t"), "0;");
}

TEST_F(MysqlSessionTest, NamedLocks) {
  const mysql::Reply taken =
      ann_->Query("SELECT GET_LOCK('a', 0), 7, GET_LOCK(CONCAT('A', ''), 0) AS b");
  EXPECT_EQ(taken.text(), "1|7|1;");
  EXPECT_THAT(taken.names, ::testing::ElementsAre("GET_LOCK('a', 0)", "7", "b"));
  EXPECT_EQ(
      Bob("SELECT GET_LOCK('a', 0.01), RELEASE_LOCK('a'), RELEASE_LOCK('b'), IS_FREE_LOCK('a')"),
      "0|0|NULL|0;");
  EXPECT_EQ(Bob("SELECT IS_USED_LOCK('a')"), Ann("SELECT CONNECTION_ID()"));
  EXPECT_EQ(Ann("SELECT RELEASE_LOCK('a'), IS_FREE_LOCK('a'), RELEASE_ALL_LOCKS()"), "1|0|1;");
  EXPECT_EQ(bob_->Execute(bob_->Prepare("SELECT GET_LOCK(?, ?)").statement, {"a", "0"}).text(),
            "1;");
  Start("SELECT GET_LOCK('a', -1)");
  bob_.reset();
  EXPECT_EQ(ann_->ReadReply(/*is_binary=*/false).text(), "1;");
  EXPECT_EQ(ErrorOf("SELECT GET_LOCK(NULL, 0)"), 3057);
  EXPECT_EQ(Ann("SELECT IF(1, GET_LOCK('a', 0), 0)"), "1;");
  EXPECT_EQ(ErrorOf("CREATE VIEW v AS SELECT GET_LOCK('a', 0)"), 1235);
  EXPECT_EQ(ErrorOf("SET @a = @b := 1"), 1235);
  Close();
  Open();
  EXPECT_EQ(ErrorOf("SELECT 1"), 1053) << "the holder learns that a failover ended its lock";
}

TEST_F(MysqlSessionTest, AWaitForANamedLockEnds) {
  const std::string id = *ann_->Query("SELECT CONNECTION_ID()").rows[0][0];
  Must("DO GET_LOCK('a', 0)");
  EXPECT_EQ(Bob("DO GET_LOCK('b', 0)"), "");
  Start("SELECT GET_LOCK('b', -1)");
  EXPECT_TRUE(sql::Eventually([this] { return bob_->Query("DO GET_LOCK('a', 0)").error == 3058; }));
  EXPECT_EQ(Bob("KILL QUERY " + id), "");
  EXPECT_EQ(ann_->ReadReply(/*is_binary=*/false).error, 1317);
}

}  // namespace
}  // namespace sextant::frontend
