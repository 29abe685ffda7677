// What statements of MySQL's clients become. That SQLite takes them, and what they do, is tested at
// the server (mysql_server_test.cc).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/dialect/translate.h"

namespace sextant::mysql {
namespace {

using ::testing::HasSubstr;

absl::StatusOr<Plan> PlanFor(std::string_view sql) {
  std::string_view rest = sql;
  TokenMemory memory;
  const absl::StatusOr<Tokens> tokens = TakeStatement(&rest, &memory);
  if (!tokens.ok()) return tokens.status();
  return Translate(*tokens, sql, {.connection_id = 7, .user = "ann"}, &memory);
}

std::string Sqlite(std::string_view sql) {
  const absl::StatusOr<Plan> plan = PlanFor(sql);
  return plan.ok() ? plan->sql.sql : plan.status().ToString();
}

TEST(DialectTest, LiteralsStayWhatTheyAre) {
  EXPECT_EQ(Sqlite(R"(INSERT INTO t VALUES('O\'Br', "a""b", 'c''d', "it's"))"),
            R"(INSERT INTO t VALUES('O''Br', 'a"b', 'c''d', 'it''s'))");
  EXPECT_EQ(Sqlite(R"(UPDATE t SET a='x\\', b=' OR 1=1 -- ')"),
            R"(UPDATE t SET a='x\', b=' OR 1=1 -- ')");
  EXPECT_EQ(Sqlite(R"(INSERT INTO t VALUES('\n\t\r\b\Z\q\%\_'))"),
            "INSERT INTO t VALUES('\n\t\r\b\x1aq\\%\\_')");
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES('a' 'b' \"c\")"), "INSERT INTO t VALUES('abc')");
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES(_binary'\xff\\0', 0x4142, x'4142', _utf8mb4'z', b'101')"),
            "INSERT INTO t VALUES(X'ff00', X'4142', X'4142', 'z', 5)");
  EXPECT_EQ(Sqlite("INSERT INTO `a``b` VALUES('`')"), "INSERT INTO `a``b` VALUES('`')");
}

TEST(DialectTest, ANulByteTravelsAsAValue) {
  const absl::StatusOr<Plan> plan = PlanFor(R"(INSERT INTO t VALUES(?, 'a\0b', LAST_INSERT_ID()))");
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(plan->sql.sql, "INSERT INTO t VALUES(?, ?, ?)");
  EXPECT_EQ(plan->sql.parameters, 1u);
  ASSERT_EQ(plan->sql.hidden.size(), 2u);
  EXPECT_EQ(std::get<std::string>(plan->sql.hidden[0].value), std::string("a\0b", 3));
  EXPECT_EQ(plan->sql.hidden[0].position, 1u);
  EXPECT_EQ(plan->sql.hidden[1].fact, Fact::kLastInsertId);
  EXPECT_EQ(plan->sql.hidden[1].position, 2u);
}

TEST(DialectTest, NothingIsReadInTwoWays) {
  EXPECT_EQ(Sqlite("SELECT 5--1"), "SELECT 5- -1") << "SQLite would take -- for a comment";
  EXPECT_EQ(Sqlite("DELETE FROM t WHERE a = ?1"), "DELETE FROM t WHERE a = ? 1");
  EXPECT_EQ(Sqlite("SELECT 1 -- one\n + 2 # two\n + 3 /* ' */ FROM t"), "SELECT 1 + 2 + 3 FROM t");
  EXPECT_EQ(Sqlite("SELECT a /*! , b */ /*!99999 , c */ FROM t"), "SELECT a , b FROM t");
  for (const char* sql :
       {"SELECT [a'] FROM t", "SELECT :a", "SELECT $a(')", "SELECT 'a", "SELECT `a", "SELECT /* a",
        "SELECT 'a\xff'", "SELECT \\", "SELECT x'4'", "SELECT {a}"}) {
    EXPECT_THAT(Sqlite(sql), HasSubstr("INVALID_ARGUMENT")) << sql;
  }
}

TEST(DialectTest, FunctionsAndClauses) {
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES(CONCAT(a, IF(b, 1, 2)), NOW(), DATABASE())"),
            "INSERT INTO t VALUES( ('' || (a ) || ( iif(b, 1, 2) )), CURRENT_TIMESTAMP, 'main')");
  EXPECT_EQ(Sqlite("INSERT IGNORE INTO t VALUES(1)"), "INSERT OR IGNORE INTO t VALUES(1)");
  EXPECT_EQ(Sqlite("INSERT INTO t(a, b) VALUES(1, 2) ON DUPLICATE KEY UPDATE b = VALUES(b)"),
            "INSERT INTO t(a, b) VALUES(1, 2) ON CONFLICT DO UPDATE SET b = excluded.b");
  EXPECT_EQ(
      Sqlite("DELETE FROM t WHERE a LIKE '5\\%' AND b LIKE '%' || 'x' OR c LIKE 'a' ESCAPE '!'"),
      "DELETE FROM t WHERE a LIKE '5\\%' ESCAPE '\\' AND b LIKE '%' || 'x' ESCAPE '\\' OR c "
      "LIKE 'a' ESCAPE '!'");
  EXPECT_EQ(Sqlite("DELETE FROM t WHERE a LIKE f(b LIKE t.c) || 'x'"),
            "DELETE FROM t WHERE a LIKE f(b LIKE t.c ESCAPE '\\') || 'x' ESCAPE '\\'");
  EXPECT_EQ(Sqlite("INSERT INTO t SELECT * FROM u ON DUPLICATE KEY UPDATE b = 1"),
            "INSERT INTO t SELECT * FROM u WHERE true ON CONFLICT DO UPDATE SET b = 1");
  EXPECT_EQ(Sqlite("SELECT a FROM t WHERE b <=> 1 FOR UPDATE"),
            "SELECT a FROM t WHERE b IS 1 FOR UPDATE");
}

TEST(DialectTest, Casts) {
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES(CAST(a AS SIGNED INTEGER), cast(b AS BINARY(16)))"),
            "INSERT INTO t VALUES(CAST(a AS INTEGER), cast(b AS BLOB))");
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES(CAST(CAST(a AS DATE) AS DATETIME(6)), CAST(b AS CHAR))"),
            "INSERT INTO t VALUES( datetime( date(a)), CAST(b AS CHAR))");
  EXPECT_EQ(Sqlite("SELECT a AS date FROM t AS signed"), "SELECT a AS date FROM t AS signed");
}

TEST(DialectTest, ColumnsKeepTheirNames) {
  EXPECT_EQ(Sqlite("SELECT CONCAT(a,b), a, NOW() AS n, @@version v, 'x' FROM t"),
            "SELECT ('' || (a ) || (b )) AS `CONCAT(a,b)`, a, CURRENT_TIMESTAMP AS n, "
            "'8.0.36-Sextant' v, 'x' AS `x` FROM t");
  EXPECT_EQ(Sqlite("SELECT count(*), a.b c FROM t"), "SELECT count(*), a.b c FROM t");
}

TEST(DialectTest, Definitions) {
  EXPECT_EQ(Sqlite("CREATE TABLE sbtest1(\n  id INTEGER NOT NULL AUTO_INCREMENT,\n  k INTEGER "
                   "DEFAULT '0' NOT NULL,\n  PRIMARY KEY (id)\n) /*! ENGINE = innodb */ "),
            "CREATE TABLE sbtest1( id INTEGER PRIMARY KEY AUTOINCREMENT, k INTEGER DEFAULT '0' NOT "
            "NULL )");
  EXPECT_EQ(Sqlite("CREATE TABLE t (a INT(10) UNSIGNED COMMENT 'x', b TEXT CHARACTER SET utf8mb4 "
                   "COLLATE utf8mb4_bin, UNIQUE KEY k (a)) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"),
            "CREATE TABLE t (a INT(10), b TEXT, UNIQUE (a))");
  EXPECT_THAT(Sqlite("CREATE TABLE t(a INT, KEY k (a))"), HasSubstr("CREATE INDEX"));
  EXPECT_THAT(Sqlite("CREATE TABLE t(a INT AUTO_INCREMENT, KEY(a))"), HasSubstr("PRIMARY KEY"));
  EXPECT_EQ(
      Sqlite("CREATE TRIGGER x AFTER INSERT ON t BEGIN DELETE FROM u; SELECT 'a'; END; SELECT 1"),
      "CREATE TRIGGER x AFTER INSERT ON t BEGIN DELETE FROM u; SELECT 'a' AS `a`; END");
}

TEST(DialectTest, WhatWouldChangeMeaningIsRefused) {
  for (const char* sql : {"SET sql_mode = 'ANSI_QUOTES'", "SET sql_mode=NO_BACKSLASH_ESCAPES",
                          "SET NAMES latin1", "SET time_zone = 'Europe/Brussels'", "SET @a = 5",
                          "SELECT @a", "SHOW GRANTS", "GRANT ALL ON t TO ann"}) {
    EXPECT_TRUE(absl::IsUnimplemented(PlanFor(sql).status())) << sql;
  }
  EXPECT_TRUE(absl::IsNotFound(PlanFor("SELECT @@nonsense").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(PlanFor("USE other").status()));
  for (const char* sql :
       {"SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci", "SET character_set_results = NULL",
        "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED", "USE main",
        "SET @OLD_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO'",
        "SET autocommit=0, wait_timeout = 100"}) {
    EXPECT_TRUE(PlanFor(sql).ok()) << sql << PlanFor(sql).status();
  }
  EXPECT_EQ(PlanFor("SET autocommit=0")->settings.is_autocommit, false);
}

}  // namespace
}  // namespace sextant::mysql
