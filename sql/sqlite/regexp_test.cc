// REGEXP: what it matches, what it refuses, and where it may stand.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sql/sqlite/newer_functions.h"
#include "tests/support/sql/query.h"

namespace sextant::sql {
namespace {

class RegexpTest : public ::testing::Test {
 protected:
  RegexpTest() {
    sqlite3_open(":memory:", &db_);
    DefineNewerFunctions(db_);
  }
  ~RegexpTest() override { EXPECT_EQ(sqlite3_close(db_), SQLITE_OK); }

  std::string Of(const std::string& expressions) { return Query(db_, "SELECT " + expressions); }

  sqlite3* db_ = nullptr;
};

TEST_F(RegexpTest, MatchesAnywhereInTheText) {
  EXPECT_EQ(Of("'abc' REGEXP 'b', 'abc' REGEXP '^b', 'abc' NOT REGEXP 'B', 'abc' REGEXP '(?i)B'"),
            "1|0|1|1\n");
  EXPECT_EQ(Of(R"('é' REGEXP '^.$', 123 REGEXP '^\d{3}$', '' REGEXP '')"), "1|1|1\n");
  EXPECT_EQ(Of(R"('Zoë' REGEXP '^\pL{1,100}$', ('a' || char(0) || 'b') REGEXP 'b')"), "1|1\n");
  EXPECT_EQ(Of("NULL REGEXP 'a', 'a' REGEXP NULL"), "NULL|NULL\n");
}

TEST_F(RegexpTest, BadPatternsAreErrors) {
  EXPECT_EQ(Of("'a' REGEXP '(a'"),
            "error 1: invalid REGEXP pattern (the syntax is RE2's): missing ): (a");
  EXPECT_THAT(Of(R"('aa' REGEXP '(a)\1')"), ::testing::HasSubstr("invalid escape sequence"));
  EXPECT_THAT(Of(R"('a' REGEXP '\pL{1000}')"), ::testing::HasSubstr("pattern too large"));
  EXPECT_EQ(Of("'a' REGEXP hex(zeroblob(25001))"),
            "error 1: a REGEXP pattern can have at most 50000 bytes");
}

// An engine that backtracks would never finish.
TEST_F(RegexpTest, NestedRepetitionEnds) {
  EXPECT_EQ(Of("hex(zeroblob(50000)) || '!' REGEXP '^(0+)+$'"), "0\n");
}

TEST_F(RegexpTest, EachRowMayHaveItsOwnPattern) {
  EXPECT_EQ(
      Query(db_,
            "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 40) "
            "SELECT count(*), sum(a.i = b.i) FROM n a, n b WHERE a.i REGEXP '^' || b.i || '$'"),
      "40|40\n");
}

TEST_F(RegexpTest, TheSchemaMayUseIt) {
  EXPECT_EQ(Query(db_,
                  "PRAGMA trusted_schema=OFF; CREATE TABLE t(a CHECK (a REGEXP '^[a-z]+$'));"
                  "CREATE INDEX i ON t(a) WHERE a REGEXP 'x'; INSERT INTO t VALUES ('box'), ('b');"
                  "PRAGMA integrity_check; INSERT INTO t VALUES ('B')"),
            "ok\nerror 275: CHECK constraint failed: a REGEXP '^[a-z]+$'");
}

}  // namespace
}  // namespace sextant::sql
