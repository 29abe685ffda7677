// Tests of the statements that are derived from a client's.
#include <gtest/gtest.h>

#include "absl/strings/str_replace.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "compute-node/transactions/locking_query.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

std::string WithIds(std::string_view sql, const RowidTable& table) {
  const std::optional<RewrittenInsert> insert = NameRowIds(sql, Classify(sql), table);
  return insert.has_value() ? absl::StrReplaceAll(insert->sql, {{kRowIdFunction, "ID"}}) : "no";
}

TEST(NameRowIds, WrapsTheGivenIdOrAddsOne) {
  const RowidTable keyed{.columns = {"v", "id"}, .id_names = {"id", "rowid"}};
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(f(1,')'),?),(2,NULL) RETURNING id", keyed),
            "INSERT INTO t VALUES(f(1,')'),ID(0,?)),(2,ID(1,NULL)) RETURNING id");
  EXPECT_EQ(WithIds("replace into main.t as x(v) values(1 -- one\n);", keyed),
            "replace into main.t as x(v,\"id\") values(1 -- one\n,ID(0,NULL));");
  EXPECT_EQ(WithIds("INSERT INTO t([ROWID]) VALUES(7) ON CONFLICT DO NOTHING", keyed),
            "INSERT INTO t([ROWID]) VALUES(ID(0,7)) ON CONFLICT DO NOTHING");
  EXPECT_EQ(WithIds("INSERT INTO t DEFAULT VALUES RETURNING id", keyed),
            "INSERT INTO t (\"id\") VALUES(ID(0,NULL)) RETURNING id");
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(1)", {.columns = {"a\"b"}, .id_names = {"oid"}}),
            "INSERT INTO t (\"a\"\"b\",\"oid\") VALUES(1,ID(0,NULL))");
}

TEST(NameRowIds, NumbersTheRowsOfAQueryButNotOfValuesJoinedWithOne) {
  const RowidTable table{.columns = {"v"}, .id_names = {"rowid"}};
  EXPECT_EQ(
      WithIds("INSERT INTO t SELECT a FROM u JOIN w ON b -- x\nON CONFLICT DO NOTHING", table),
      "INSERT INTO t (\"v\",\"rowid\") WITH sextant_rows(c0) AS MATERIALIZED ( SELECT a FROM u "
      "JOIN w ON b) "
      "SELECT c0,ID(-1,NULL) FROM sextant_rows WHERE 1  -- x\nON CONFLICT DO NOTHING");
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(1) UNION SELECT 2", table), "no");
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(1", table), "no");
}

TEST(WrittenName, IsUnquotedAndFolded) {
  const WrittenName target =
      Classify("WITH a AS (SELECT 'INTO x') INSERT INTO Main.\"A\"\"b\"(v)").target;
  EXPECT_EQ(target.schema, "main");
  EXPECT_EQ(target.table, "a\"b");
}

// Each source is given by its alias.
std::string WithLocks(std::string sql) {
  const std::vector<LockingClause> clauses = TakeLockingClauses(&sql);
  std::vector<LockedQuery> queries = FindLockedQueries(sql, clauses);
  for (LockedQuery& query : queries) {
    for (const LockedQuery::Source& source : query.sources) query.arguments += "," + source.alias;
  }
  return absl::StrReplaceAll(WithLockCalls(sql, queries),
                             {{"likelihood((SELECT sextant_lock", "(L"}, {", 1.0)", ""}});
}

TEST(LockingQuery, AddsTheCallAsTheLastCondition) {
  const std::pair<std::string, std::string> cases[] = {
      {"SELECT a FROM t FOR UPDATE", "SELECT a FROM t WHERE 1 AND (L(0,t))"},
      {"SELECT a IS DISTINCT FROM b FROM main.T x WHERE a OR b -- c\nORDER BY a, b LIMIT 1 FOR "
       "SHARE;",
       "SELECT a IS DISTINCT FROM b FROM main.T x WHERE ( a OR b) AND (L(0,x)) -- c\nORDER BY a, b "
       "LIMIT 0 + 1;"},
      {"SELECT 1 FROM (a JOIN b AS c USING (k, l)) LEFT JOIN d ON f(1, 2), json_each(v), (SELECT 1 "
       "FROM e) g FOR UPDATE",
       "SELECT 1 FROM (a JOIN b AS c USING (k, l)) LEFT JOIN d ON f(1, 2), json_each(v), (SELECT 1 "
       "FROM e) g WHERE 1 AND (L(0,a,c,d))"},
      {"SELECT 1 FROM a, b WHERE k FOR UPDATE OF b NOWAIT FOR SHARE OF a",
       "SELECT 1 FROM a, b WHERE ( k) AND (L(0,b)) AND (L(1,a))"},
      {"SELECT 1 FROM a WHERE k IN (SELECT k FROM b WHERE v FOR UPDATE) FOR UPDATE",
       "SELECT 1 FROM a WHERE ( k IN (SELECT k FROM b WHERE ( v) AND (L(0,b)))) AND (L(1,a))"},
      {"UPDATE a SET v = (SELECT max(v) FROM b GROUP BY k FOR UPDATE SKIP LOCKED)",
       "UPDATE a SET v = (SELECT max(v) FROM b WHERE 1 AND (L(0,b)) GROUP BY k)"},
      {"SELECT 1 FROM a UNION SELECT 2 FROM b FOR UPDATE",
       "SELECT 1 FROM a UNION SELECT 2 FROM b WHERE 1 AND (L(0,b))"},
      {"SELECT 1 FOR UPDATE", "SELECT 1"}};
  for (const auto& [sql, expected] : cases) EXPECT_EQ(WithLocks(sql), expected);
}

TEST(TakeLockingClauses, TakesOnlyWholeClauses) {
  std::string sql = "SELECT a FROM t for /* x */ update of `T` skip locked /* y */ ;";
  EXPECT_EQ(TakeLockingClauses(&sql),
            (std::vector<LockingClause>{{15, false, LockingClause::kSkipLocked, {"t"}}}));
  EXPECT_EQ(sql, "SELECT a FROM t /* y */ ;");
  for (const char* other :
       {"SELECT a FROM t -- FOR UPDATE", "SELECT for share FROM t", "SELECT 'FOR UPDATE'",
        "SELECT a FROM t FOR UPDATE SKIP", "SELECT a FROM t FOR UPDATE OF"}) {
    sql = other;
    EXPECT_TRUE(TakeLockingClauses(&sql).empty()) << other;
    EXPECT_EQ(sql, other);
  }
}

}  // namespace
}  // namespace sextant::sql
