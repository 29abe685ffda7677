// What SQLite 3.50 answers, answered by every release from 3.40 on.
#include "sql/sqlite/newer_functions.h"

#include <gtest/gtest.h>

#include "tests/support/sql/query.h"

namespace sextant::sql {
namespace {

class NewerFunctionsTest : public ::testing::Test {
 protected:
  NewerFunctionsTest() {
    sqlite3_open(":memory:", &db_);
    DefineNewerFunctions(db_);
  }
  ~NewerFunctionsTest() override { EXPECT_EQ(sqlite3_close(db_), SQLITE_OK); }

  std::string Of(const std::string& expressions) { return Query(db_, "SELECT " + expressions); }

  sqlite3* db_ = nullptr;
};

TEST_F(NewerFunctionsTest, TextIsJoined) {
  EXPECT_EQ(Of("concat('a', NULL, 1, 'b'), concat(NULL) = ''"), "a1b|1\n");
  EXPECT_EQ(Of("concat_ws('-', 'a', NULL, '', 'b'), concat_ws(NULL, 'a')"), "a--b|NULL\n");
  const std::string rows = " FROM (SELECT 'p' AS x UNION ALL SELECT NULL UNION ALL SELECT 'q')";
  EXPECT_EQ(Of("string_agg(x, ', ')" + rows), "p, q\n");
  EXPECT_EQ(Of("string_agg(x, ',')" + rows + " WHERE x > 'z'"), "NULL\n");
  EXPECT_EQ(Of("octet_length('é'), octet_length(123), octet_length(x'0000'), octet_length(NULL)"),
            "2|3|2|NULL\n");
}

TEST_F(NewerFunctionsTest, ConditionsTakeTwoValuesAndMore) {
  EXPECT_EQ(Of("iif(1, 'a'), iif(0, 'a'), iif(0, 'a', NULL, 'b', 'c'), if(2 > 1, 'a', 'b')"),
            "a|NULL|c|a\n");
}

TEST_F(NewerFunctionsTest, IifComputesOnlyWhatItReturns) {
  EXPECT_EQ(Of("iif(json_valid(x), json(x), 'none') FROM (SELECT '{' AS x UNION SELECT '[]')"),
            "[]\nnone\n");
}

TEST_F(NewerFunctionsTest, UnhexTakesPairsOfDigits) {
  EXPECT_EQ(Of("quote(unhex('00fFa1')), quote(unhex('')), quote(unhex(12))"),
            "X'00FFA1'|X''|X'12'\n");
  EXPECT_EQ(Of("quote(unhex('-ab–cd ', '– -'))"), "X'ABCD'\n");
  EXPECT_EQ(Of("unhex('abc'), unhex('ag'), unhex('a-b', '-'), unhex('ab—', '–'), unhex(NULL), "
               "unhex('ab', NULL)"),
            "NULL|NULL|NULL|NULL|NULL|NULL\n");
}

TEST_F(NewerFunctionsTest, TheLibrarysOwnAreNotHidden) {
  const int version = sqlite3_libversion_number();
  EXPECT_EQ(Of("typeof(jsonb('{}'))"), version >= 3045000 ? "blob\n" : "text\n");
  EXPECT_EQ(Of("string_agg(1, ',') OVER ()") == "1\n", version >= 3044000);
  if (version < 3050002) return;
  EXPECT_EQ(Of("name FROM pragma_function_list WHERE NOT builtin INTERSECT "
               "SELECT name FROM pragma_function_list WHERE builtin"),
            "");
}

TEST_F(NewerFunctionsTest, DumpsHoldControlCharactersAsEscapes) {
  EXPECT_EQ(Of(R"(unistr('two\u000alines'), unistr('\\ \00e9 \+01f600 \U0001F600'))"),
            "two\nlines|\\ é 😀 😀\n");
  for (const char* wrong : {R"(\u12)", R"(\x)", "\\"}) {
    EXPECT_EQ(Of(Text("unistr('", wrong, "')")), "error 1: invalid Unicode escape") << wrong;
  }
  if (sqlite3_libversion_number() >= 3050000) return;  // SQLite's own takes half a surrogate pair
  EXPECT_EQ(Of(R"(unistr('\ud800'))"), "error 1: invalid Unicode escape");
}

TEST_F(NewerFunctionsTest, TimeDiffLeadsFromOneTimeToTheOther) {
  EXPECT_EQ(Of("timediff('2024-03-01', '2024-02-01')"), "+0000-01-00 00:00:00.000\n");
  EXPECT_EQ(Of("timediff('2023-02-15', '2023-03-15')"), "-0000-01-00 00:00:00.000\n");
  EXPECT_EQ(Of("timediff('2024-02-29 12:00', '2021-01-31 13:30:15.5')"),
            "+0003-00-28 22:29:44.500\n");
  EXPECT_EQ(Of("timediff('noon', '2024-01-01'), timediff(NULL, 'now')"), "NULL|NULL\n");
  // By definition: datetime(B, timediff(A, B)) is A.
  const std::string sign = "substr(d, 1, 1) || ";
  EXPECT_EQ(
      Query(db_, Text("WITH RECURSIVE t(a, b, n) AS (SELECT '2024-01-31', '2020-02-29', 0 ",
                      "UNION ALL SELECT datetime(a, '-17 days', '+1 hour'), ",
                      "datetime(b, '+23 days'), n + 1 FROM t WHERE n < 200) ",
                      "SELECT count(*), sum(datetime(b, ", sign,
                      "(substr(d, 2, 4) * 12 + substr(d, 7, 2)) || ' months', ", sign,
                      "substr(d, 10, 2) || ' days', ", sign, "substr(d, 13, 8)) = datetime(a)) ",
                      "FROM (SELECT a, b, timediff(a, b) AS d FROM t)")),
      "201|201\n");
}

TEST_F(NewerFunctionsTest, JsonbIsJsonThatAllFunctionsTake) {
  EXPECT_EQ(Of(R"(json(jsonb('{"a": 1}')), json_extract(jsonb('{"a":1}'), '$.a'))"),
            "{\"a\":1}|1\n");
  EXPECT_EQ(Of(R"(json(jsonb_set('{}', '$.a', jsonb('[1]'), '$.b', '[1]')))"),
            "{\"a\":[1],\"b\":\"[1]\"}\n");
  EXPECT_EQ(Of(R"(json_array(jsonb_extract('{"a":[1,2]}', '$.a'), jsonb_array(1, 'x')))"),
            "[[1,2],[1,\"x\"]]\n");
  EXPECT_EQ(Of("json(jsonb_group_array(x)), json(jsonb_group_object(x, jsonb_array(x))) "
               "FROM (SELECT 1 AS x UNION ALL SELECT 'a')"),
            "[1,\"a\"]|{\"1\":[1],\"a\":[\"a\"]}\n");
  EXPECT_EQ(Of("json(jsonb_group_array(1)) WHERE 0"), "[]\n");
  EXPECT_EQ(Of("jsonb('{')"), "error 1: malformed JSON");
  EXPECT_EQ(Of("jsonb_group_array(x'ff')"), "error 1: JSON cannot hold BLOB values");
}

TEST_F(NewerFunctionsTest, IndexesMayUseThem) {
  EXPECT_EQ(Query(db_,
                  "CREATE TABLE t(a, b AS (concat(a, '!'))); CREATE INDEX i ON t(jsonb(a));"
                  "INSERT INTO t VALUES ('[1]'); SELECT b FROM t; PRAGMA integrity_check"),
            "[1]!\nok\n");
}

TEST_F(NewerFunctionsTest, TheRestIsNamedWithItsRelease) {
  EXPECT_EQ(ExplainMissingFunction("no such function: json_pretty"),
            sqlite3_libversion_number() >= 3046000
                ? ""
                : Text(" (it was added in SQLite 3.46, and this is ", sqlite3_libversion(), ")"));
  EXPECT_EQ(ExplainMissingFunction("no such function: my_own"), "");
  EXPECT_EQ(ExplainMissingFunction("no such table: json_pretty"), "");
}

}  // namespace
}  // namespace sextant::sql
