// Tests of the statements that are derived from a client's.
#include <gtest/gtest.h>

#include "absl/strings/str_replace.h"
#include "compute-node/transactions/insert_rewrite.h"
#include "compute-node/transactions/row_query.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

std::string WithIds(std::string_view sql, const RowidTable& table) {
  const std::optional<RewrittenInsert> insert = NameRowIds(sql, Classify(sql).target, table);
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

TEST(NameRowIds, LeavesOtherSourcesOfRows) {
  const RowidTable table{.columns = {"v"}, .id_names = {"rowid"}};
  EXPECT_EQ(WithIds("INSERT INTO t SELECT 1", table), "no");
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(1) UNION SELECT 2", table), "no");
  EXPECT_EQ(WithIds("INSERT INTO t VALUES(1", table), "no");
}

TEST(WrittenName, IsUnquotedAndFolded) {
  const WrittenName target =
      Classify("WITH a AS (SELECT 'INTO x') INSERT INTO Main.\"A\"\"b\"(v)").target;
  EXPECT_EQ(target.schema, "main");
  EXPECT_EQ(target.table, "a\"b");
}

std::string RowsOf(std::string_view sql) { return RowQueryOf(sql).value_or(RowQuery()).sql; }

TEST(RowQueryOf, KeepsTheFilterAndEveryParameter) {
  EXPECT_EQ(RowsOf("SELECT sum(k) FROM t WHERE id BETWEEN ? AND ? ORDER BY 1"),
            "SELECT _rowid_ FROM t WHERE id BETWEEN ? AND ?");
  EXPECT_EQ(RowsOf("SELECT ?, (SELECT 1 FROM u) FROM main.t AS x WHERE x.a = ?"),
            "SELECT ?, (SELECT 1 FROM u), _rowid_ FROM main.t AS x WHERE x.a = ?");
  EXPECT_EQ(RowsOf("SELECT a FROM t ORDER BY 1 LIMIT 1;"),
            "SELECT a, _rowid_ FROM t ORDER BY 1 LIMIT 1");
  for (const char* other : {"SELECT 1", "SELECT 1 FROM a, b", "SELECT 1 FROM a JOIN b",
                            "SELECT 1 FROM a WHERE x UNION SELECT 2", "UPDATE t SET a = 1"}) {
    EXPECT_EQ(RowsOf(other), "") << other;
  }
}

TEST(TakeForUpdate, TakesOnlyTheWordsAtTheEnd) {
  std::string sql = "SELECT a FROM t for /* x */ update /* y */ ;";
  EXPECT_TRUE(TakeForUpdate(&sql));
  EXPECT_EQ(sql, "SELECT a FROM t");
  sql = "SELECT a FROM t -- FOR UPDATE";
  EXPECT_FALSE(TakeForUpdate(&sql));
}

}  // namespace
}  // namespace sextant::sql
