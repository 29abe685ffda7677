// What all sessions of a node may use together: memory, disk for sorts and temporary tables; and
// that many sessions need few connections.
#include "compute-node/sql/guards/sql_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "common/base/text.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

constexpr int64_t kMiB = 1 << 20;

class SqlBudgetTest : public SessionTest {
 protected:
  ~SqlBudgetTest() override {
    HeapBudget().SetLimit(kDefaultHeapBytes);
    TempBudget().SetLimit(kDefaultTempBytes);
  }
  // Leaves so much for what comes now.
  static void AllowMemory(int64_t bytes) { HeapBudget().SetLimit(HeapBudget().used() + bytes); }

  static void ExpectRefused(const Answer& answer, const char* flag) {
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error->code, absl::StatusCode::kResourceExhausted);
    EXPECT_THAT(answer.message(), HasSubstr(flag));
  }
};

// 12 MB, in no order.
constexpr const char* kLargeRows =
    "(WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 11999) "
    "SELECT printf('%05d%0995d', i * 7919 % 12000, 0) AS x FROM n)";

TEST_F(SqlBudgetTest, SortsAndTemporaryTablesNeedLittleMemory) {
  SqlClient client(*executor_);
  // None of this has them kept in memory after all.
  client.Script(
      "PRAGMA temp_store=MEMORY; PRAGMA temp.temp_store=2; PRAGMA cache_spill=OFF;"
      "PRAGMA temp.cache_spill=OFF; PRAGMA foreign_keys=ON");
  AllowMemory(7 * kMiB);
  const auto run = [&](const std::string& sql) {
    const Answer answer = client.Script(sql);
    EXPECT_EQ(answer.message(), "") << sql;
    return answer.rows();
  };
  EXPECT_EQ(run(Text("SELECT count(DISTINCT x) FROM ", kLargeRows)), "12000;");
  EXPECT_EQ(run(Text("SELECT substr(x, 1, 5) FROM ", kLargeRows, " ORDER BY x LIMIT 1 OFFSET 777")),
            "00777;");
  EXPECT_EQ(run(Text("CREATE TEMP TABLE t AS SELECT x FROM ", kLargeRows,
                     "; CREATE INDEX temp.i ON t(x); SELECT count(*) FROM t WHERE x < '00100'")),
            "100;");
  EXPECT_GT(TempBudget().used(), 12 * kMiB);
  EXPECT_EQ(run("BEGIN; UPDATE t SET x = 'a'; ROLLBACK; SELECT count(*) FROM t WHERE x = 'a'"),
            "0;");
  run(Text("ATTACH '' AS scratch; CREATE TABLE scratch.s AS SELECT x FROM ", kLargeRows));
}

TEST_F(SqlBudgetTest, TemporaryFilesAreBoundedAndGone) {
  {
    SqlClient client(*executor_);
    TempBudget().SetLimit(5 * kMiB);
    const std::string distinct = Text("SELECT count(DISTINCT x) FROM ", kLargeRows);
    for (const std::string& sql :
         {distinct, Text("SELECT max(length(x)) FROM (SELECT x FROM ", kLargeRows, " ORDER BY x)"),
          Text("CREATE TEMP TABLE t AS SELECT x FROM ", kLargeRows)}) {
      ExpectRefused(client.Run(sql), "--sql-temp-space");
      EXPECT_EQ(client.Run("SELECT 1").rows(), "1;");
    }
    TempBudget().SetLimit(kDefaultTempBytes);
    EXPECT_EQ(client.Run(distinct).rows(), "12000;");
  }
  executor_->Stop();
  EXPECT_EQ(TempBudget().used(), 0);
}

TEST_F(SqlBudgetTest, MemoryIsBounded) {
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(x)");
  AllowMemory(7 * kMiB);
  // One large piece, and many small ones.
  ExpectRefused(client.Run("SELECT length(randomblob(10000000))"), "--sql-memory");
  ExpectRefused(client.Run(Text("INSERT INTO t SELECT x FROM ", kLargeRows)), "--sql-memory");
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "0;");
  HeapBudget().SetLimit(kDefaultHeapBytes);
  EXPECT_TRUE(client.Run(Text("INSERT INTO t SELECT x FROM ", kLargeRows)).ok());
}

TEST_F(SqlBudgetTest, MemoryIsBoundedWhileCompilingAndOverManySmallStatements) {
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(x)");
  AllowMemory(7 * kMiB);
  std::string values = "INSERT INTO no_such_table VALUES(1)";  // only its syntax tree is built
  for (int i = 0; i < 100000; ++i) values += ",(1)";
  ExpectRefused(client.Run(values), "--sql-memory");
  std::string script = "BEGIN;";
  for (int i = 0; i < 100; ++i) script += "INSERT INTO t VALUES(zeroblob(200000));";
  ExpectRefused(client.Script(script), "--sql-memory");
  EXPECT_EQ(client.Run("ROLLBACK").message(), "");
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "0;");
}

// A copy of the rest for each statement would make a script's cost quadratic.
TEST_F(SqlBudgetTest, SqliteDoesNotCopyAScript) {
  SqlClient client(*executor_);
  client.Run("SELECT 1");
  AllowMemory(3 * kMiB);
  EXPECT_EQ(client.Script("SELECT 1;" + std::string(4 * kMiB, ' ') + "SELECT 2").rows(), "1;2;");
}

class SmallLimitsTest : public SessionTest {
 protected:
  SmallLimitsTest()
      : SessionTest({.connection = {.max_value_bytes = 2 * kMiB,
                                    .max_sql_bytes = 64 << 10,
                                    .max_memory_bytes = 8 * kMiB}}) {}
};

TEST_F(SmallLimitsTest, TheLimitOfChangedPagesHoldsHoweverFewInstructionsChangeThem) {
  SqlClient client(*executor_);
  client.Run("CREATE TABLE t(x)");
  std::string many = "BEGIN;", one = "INSERT INTO t VALUES(1)";
  for (int i = 0; i < 20; ++i) {
    many += "INSERT INTO t VALUES(zeroblob(600000));";
    one += ", (zeroblob(600000))";
  }
  for (const std::string& sql : {one, "BEGIN;" + one, many}) {
    EXPECT_THAT(client.Script(sql).message(), HasSubstr("the limit is 8MiB of changed pages"));
    client.Run("ROLLBACK");
    EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "0;");
  }
  EXPECT_EQ(client.Run("INSERT INTO t VALUES(zeroblob(2000000)), (zeroblob(2000000))").message(),
            "");
  EXPECT_EQ(client.Run("PRAGMA integrity_check").rows(), "ok;");
}

TEST_F(SmallLimitsTest, AnErrorNamesItsLimit) {
  SqlClient client(*executor_);
  const auto repeat = [](const char* text, int times) {
    std::string all;
    for (int i = 0; i < times; ++i) all += text;
    return all;
  };
  const std::pair<std::string, const char*> cases[] = {
      {"SELECT zeroblob(3000000)", "value or a row is 2MiB"},
      {"SELECT" + std::string(64 << 10, ' ') + "1", "text is too long: the limit is 64KiB"},
      {"SELECT " + repeat("(", 200) + "1" + repeat(")", 200), "the limit is 100 levels"},
      {";" + repeat("SELECT*FROM(", 4000) + "t" + repeat(")", 4000), "the limit is 100 levels"},
      {"SELECT 1" + repeat("+1", 1000), "maximum depth 1000"},
      {"SELECT 1" + repeat(",1", 2000), "the limit is 2000"},
      {"SELECT 1" + repeat(" UNION SELECT 1", 500), "the limit is 500"}};
  for (const auto& [sql, limit] : cases) {
    EXPECT_THAT(client.Run(sql).message(), HasSubstr(limit));
    EXPECT_THAT(client.Script(sql).message(), HasSubstr(limit));
  }
  Request large = MakeRequest({"SELECT length(?)"});
  large.statements[0].parameters = {std::string(3 * kMiB, 'x')};
  EXPECT_THAT(client.Run(large).message(), HasSubstr("the limit is 2MiB"));
}

TEST_F(SqlBudgetTest, IdleSessionsShareConnections) {
  std::string schema = "BEGIN;";
  for (int i = 0; i < 1000; ++i) schema += Text("CREATE TABLE t", i, "(a, b, c);");
  SqlClient first(*executor_);
  first.Script(schema + "COMMIT");
  const int64_t before = HeapBudget().used();
  std::vector<std::unique_ptr<SqlClient>> clients;
  for (int i = 0; i < 100; ++i) {
    clients.push_back(std::make_unique<SqlClient>(*executor_));
    EXPECT_TRUE(clients.back()->Run(Text("INSERT INTO t", i, "(a) VALUES(1)")).ok());
  }
  EXPECT_LT(HeapBudget().used() - before, 5 * kMiB);
  // One each, for they have something of their own on it.
  for (auto& client : clients) EXPECT_TRUE(client->Run("BEGIN READ ONLY").ok());
  for (auto& client : clients) client->Run("SELECT * FROM t1");
  EXPECT_GT(HeapBudget().used() - before, 20 * kMiB);
}

TEST_F(SqlBudgetTest, WhatASessionHasOfItsOwnStaysWithIt) {
  SqlClient a(*executor_), b(*executor_);
  const std::string tell = "SELECT last_insert_rowid(), changes(), total_changes()";
  a.Run("CREATE TABLE t(id INTEGER PRIMARY KEY, x)");
  a.Run("INSERT INTO t VALUES(10, 'a'), (11, 'a')");
  b.Run("INSERT INTO t VALUES(20, 'b')");
  EXPECT_EQ(a.Run(tell).rows(), "11|2|2;");
  EXPECT_EQ(b.Run(tell).rows(), "20|1|1;");
  a.Run("CREATE TABLE other(x)");
  EXPECT_EQ(a.Run(tell).rows(), "11|2|2;") << "no statement that writes rows";
  a.Run("UPDATE t SET x = 'c' WHERE id = 99");
  EXPECT_EQ(b.Run(tell).rows(), "20|1|1;");
  EXPECT_EQ(a.Run(tell).rows(), "11|0|2;");
  a.Run("PRAGMA case_sensitive_like=ON");
  b.Run("CREATE TEMP TABLE mine AS SELECT 1 AS x");
  EXPECT_EQ(a.Run("SELECT 'a' LIKE 'A', (SELECT count(*) FROM sqlite_temp_schema)").rows(), "0|0;");
  EXPECT_EQ(b.Run("SELECT 'a' LIKE 'A', x FROM mine").rows(), "1|1;");
}

TEST_F(SqlBudgetTest, WithoutMemoryForAConnectionARequestIsRefusedSoon) {
  SqlClient holding(*executor_), other(*executor_);
  holding.Script("BEGIN READ ONLY; SELECT count(*) FROM sqlite_schema");
  HeapBudget().SetLimit(HeapBudget().used());
  ExpectRefused(other.Run("BEGIN"), "--sql-memory");
  HeapBudget().SetLimit(kDefaultHeapBytes);
  EXPECT_EQ(other.Run("CREATE TABLE t(a)").error->code, absl::StatusCode::kAborted)
      << "it was meant for the transaction";
  EXPECT_TRUE(other.Run("ROLLBACK").ok());
  // Given back in time, a connection goes to who waits.
  HeapBudget().SetLimit(HeapBudget().used());
  auto waiting = other.Start("SELECT 1");
  holding.Run("COMMIT");
  EXPECT_EQ(waiting.get().rows(), "1;");
}

}  // namespace
}  // namespace sextant::sql
