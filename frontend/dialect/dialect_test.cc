// What statements become in a frontend, which has no schema. See results_test.cc for what they
// give.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "frontend/dialect/translate.h"
#include "sql/text/redact.h"

namespace sextant::mysql {
namespace {

using ::testing::HasSubstr;

absl::StatusOr<Plan> PlanFor(std::string_view sql) { return Translate(&sql); }

std::string Sqlite(std::string_view sql) {
  const absl::StatusOr<Plan> plan = PlanFor(sql);
  return plan.ok() ? plan->sql.sql : plan.status().ToString();
}

TEST(DialectTest, LiteralsStayWhatTheyAre) {
  EXPECT_EQ(Sqlite(R"(INSERT INTO t VALUES('O\'Br', "a""b", 'c''d', "it's"))"),
            R"(INSERT INTO t VALUES ('O''Br', 'a"b', 'c''d', 'it''s'))");
  EXPECT_EQ(Sqlite(R"(UPDATE t SET a='x\\', b=' OR 1=1 -- ')"),
            R"(UPDATE t SET a = 'x\', b = ' OR 1=1 -- ')");
  EXPECT_EQ(Sqlite(R"(INSERT INTO t VALUES('\n\t\r\b\Z\q\%\_'))"),
            "INSERT INTO t VALUES ('\n\t\r\b\x1aq\\%\\_')");
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES('a' 'b' \"c\", 'a\xff')"),
            "INSERT INTO t VALUES ('abc', X'61ff')");
  EXPECT_EQ(Sqlite("INSERT INTO t VALUES(_binary'\xff\\0', 0x4142, x'4142', _utf8mb4'z', b'101')"),
            "INSERT INTO t VALUES (X'ff00', X'4142', X'4142', 'z', 5)");
  EXPECT_EQ(Sqlite("INSERT INTO `a``b` VALUES('`')"), "INSERT INTO `a``b` VALUES ('`')");
}

TEST(DialectTest, ANulByteTravelsAsAValue) {
  const absl::StatusOr<Plan> plan = PlanFor(R"(INSERT INTO t VALUES(?, 'a\0b', LAST_INSERT_ID()))");
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(plan->sql.sql, "INSERT INTO t VALUES (?, ?, ?)");
  EXPECT_EQ(plan->sql.parameters, 1u);
  ASSERT_EQ(plan->sql.hidden.size(), 2u);
  EXPECT_EQ(std::get<std::string>(plan->sql.hidden[0].value), std::string("a\0b", 3));
  EXPECT_EQ(plan->sql.hidden[0].position, 1u);
  EXPECT_EQ(plan->sql.hidden[1].fact, Fact::kLastInsertId);
  EXPECT_EQ(plan->sql.hidden[1].position, 2u);
}

TEST(DialectTest, IfNotExistsIsReadBeforeTheName) {
  for (const char* sql :
       {"CREATE TABLE IF NOT EXISTS x(a INT)", "CREATE INDEX IF NOT EXISTS x ON t(a)",
        "CREATE VIEW IF NOT EXISTS x AS SELECT 1",
        "CREATE TRIGGER IF NOT EXISTS x AFTER INSERT ON t FOR EACH ROW DELETE FROM u"}) {
    EXPECT_THAT(Sqlite(sql), ::testing::ContainsRegex("^CREATE [A-Z]+ IF NOT EXISTS .x.")) << sql;
  }
}

TEST(DialectTest, ParametersKeepTheirNumbers) {
  EXPECT_EQ(Sqlite("SELECT a FROM t WHERE b = ? LIMIT ?, ?"),
            "SELECT a FROM t WHERE b = ? LIMIT ?3 OFFSET ?2");
}

TEST(DialectTest, NothingIsReadInTwoWays) {
  EXPECT_EQ(Sqlite("DELETE FROM t WHERE 5--1 - - -1"), "DELETE FROM t WHERE 5 - -1 - -(-1)");
  EXPECT_EQ(Sqlite("DELETE FROM t WHERE 1 -- one\n + 2 # two\n + 3 /* ' */"),
            "DELETE FROM t WHERE 1 + 2 + 3");
  EXPECT_EQ(Sqlite("SELECT a /*! , b */ /*!99999 , c */, 1e, t.`order` FROM t"),
            "SELECT a, b, `1e`, t.`order` FROM t");
  for (const char* sql :
       {"SELECT [a'] FROM t", "SELECT :a", "SELECT $a(')", "SELECT 'a", "SELECT `a", "SELECT /* a",
        "SELECT ?1", "SELECT \\", "SELECT x'4'", "SELECT {a}", "SELECT 1 FROM t WHERE", "SELEC 1",
        "SELECT CAST(1 AS `CHAR(1), 2)`)"}) {
    EXPECT_THAT(Sqlite(sql), HasSubstr("INVALID_ARGUMENT")) << sql;
  }
}

// A compute node of an earlier release runs this SQL, and has none of MySQL's functions.
TEST(DialectTest, WhatTheReleaseTranslatedNeedsOnlySqlite) {
  EXPECT_EQ(Sqlite("INSERT IGNORE INTO t VALUE (CONCAT(a, IF(b, 1, 2)), NOW(), DATABASE())"),
            "INSERT OR IGNORE INTO t VALUES (a || iif(b, 1, 2), CURRENT_TIMESTAMP, 'main')");
  EXPECT_EQ(Sqlite("INSERT INTO t SELECT * FROM u ON DUPLICATE KEY UPDATE b = VALUES(b)"),
            "INSERT INTO t SELECT * FROM u WHERE TRUE ON CONFLICT DO UPDATE SET b = excluded.b");
  EXPECT_EQ(
      Sqlite("DELETE FROM t WHERE a LIKE '%' || 'x' OR c LIKE 'a' ESCAPE '!' && b <=> 1"),
      "DELETE FROM t WHERE a LIKE '%' || 'x' ESCAPE '\\' OR c LIKE 'a' ESCAPE '!' AND b IS 1");
  EXPECT_EQ(Sqlite("DELETE FROM t WHERE f(CAST(a AS SIGNED), CAST(b AS DATE), ROUND(c), UCASE(d))"),
            "DELETE FROM t WHERE F(CAST(a AS INTEGER), date(b), ROUND(c), UPPER(d))");
}

TEST(DialectTest, ColumnsKeepTheirNames) {
  EXPECT_EQ(Sqlite("SELECT CONCAT(a,b), a, NOW() AS n, count(*), 'x', a.b c FROM t signed"),
            "SELECT a || b AS `CONCAT(a,b)`, a, CURRENT_TIMESTAMP AS n, COUNT(*) AS `count(*)`, "
            "'x' AS `x`, a.b AS c FROM t AS signed");
}

TEST(DialectTest, ATextThatNamesItsColumnIsRedacted) {
  EXPECT_EQ(sql::RedactSql(Sqlite("INSERT INTO t SELECT 'sk_live', a AS b FROM u")),
            "INSERT INTO t SELECT ? AS ?, a AS b FROM u");
}

TEST(DialectTest, OnlyAQueryThatTypesCanChangeBringsItsSource) {
  EXPECT_EQ(PlanFor("SELECT * FROM t")->source, "");
  EXPECT_EQ(PlanFor("SELECT c FROM t")->source, "SELECT c FROM t") << "it may be declared as C";
  EXPECT_EQ(PlanFor("SELECT c FROM t WHERE id = 5")->source, "SELECT c FROM t WHERE id = 5");
  EXPECT_EQ(PlanFor("SELECT c / 2 FROM t; SELECT 1")->source, "SELECT c / 2 FROM t;");
}

TEST(DialectTest, AQueryThatReadsOtherwiseInMysqlBringsItsSource) {
  for (const char* sql : {"SELECT c FROM t LIMIT ?, ?", "SELECT c FROM t WHERE (a = 1 OR b) AND c"})
    EXPECT_EQ(PlanFor(sql)->source, sql);
}

TEST(DialectTest, WhatIsMissingIsRefusedByName) {
  const std::pair<const char*, const char*> kCases[] = {

      {"SELECT 1 FROM t, LATERAL (SELECT 1) u", "LATERAL"},
      {"SELECT a FROM t GROUP BY a WITH ROLLUP", "WITH ROLLUP"},
      {"SELECT MATCH (a) AGAINST ('x') FROM t", "FTS5"},
      {"SELECT JSON_LENGTH(a, '$.*') FROM t", "wildcard"},
      {"SELECT CONVERT(a USING latin1) FROM t", "LATIN1"},
      {"GRANT ALL ON t TO ann", "sextant user"},
      {"LOAD DATA INFILE 'x' INTO TABLE t", "LOAD"}};
  for (const auto& [sql, name] : kCases) {
    EXPECT_THAT(Sqlite(sql), ::testing::AllOf(HasSubstr("UNIMPLEMENTED"), HasSubstr(name)));
  }
}

}  // namespace
}  // namespace sextant::mysql
