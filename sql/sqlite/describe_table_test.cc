// Tests of DescribeTable and SqliteQuery.
#include "sql/sqlite/describe_table.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

class DescribeTableTest : public testing::Test {
 protected:
  using Kind = TableDescription::Kind;

  void SetUp() override {
    ASSERT_EQ(OpenSqlite(":memory:", SQLITE_OPEN_READWRITE, &db_), SQLITE_OK);
  }
  void Run(const std::string& sql) {
    EXPECT_EQ(sqlite3_exec(db_.get(), sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK) << sql;
  }
  TableDescription Describe(const std::string& name) {
    TableDescription table;
    EXPECT_EQ(DescribeTable(db_.get(), name, &table), SQLITE_OK) << name;
    return table;
  }

  SqliteDatabase db_;
};

TEST_F(DescribeTableTest, TellsTheKindsOfMainApart) {
  Run("CREATE TABLE \"It's\"(a); CREATE VIEW v AS SELECT a FROM \"It's\"; CREATE TEMP TABLE m(a);"
      "CREATE VIEW broken AS SELECT * FROM gone; CREATE VIRTUAL TABLE f USING fts5(x)");
  EXPECT_EQ(Describe("it's").kind, Kind::kTable);
  EXPECT_EQ(Describe("it's").name, "It's");
  EXPECT_EQ(Describe("v").kind, Kind::kView);
  EXPECT_EQ(Describe("v").Find("A"), 0);
  EXPECT_FALSE(Describe("v").has_rowid);
  EXPECT_TRUE(Describe("broken").columns.empty());
  EXPECT_EQ(Describe("f").kind, Kind::kVirtual);
  EXPECT_TRUE(Describe("f").columns.back().is_hidden);
  EXPECT_EQ(Describe("f_data").kind, Kind::kShadow);
  EXPECT_EQ(Describe("m").kind, Kind::kNone);
  EXPECT_EQ(Describe("").kind, Kind::kNone);
}

TEST_F(DescribeTableTest, OnlyAnIntegerKeyWithoutAnIndexIsTheRowid) {
  Run("CREATE TABLE a(x, id INTEGER PRIMARY KEY AUTOINCREMENT);"
      "CREATE TABLE b(id INTEGER PRIMARY KEY DESC); CREATE TABLE c(id INT PRIMARY KEY);"
      "CREATE TABLE d(id INTEGER PRIMARY KEY) WITHOUT ROWID");
  EXPECT_EQ(Describe("a").rowid_column, 1);
  EXPECT_TRUE(Describe("a").columns[1].is_autoincrement);
  for (const std::string name : {"b", "c", "d"}) {
    const TableDescription table = Describe(name);
    EXPECT_EQ(table.rowid_column, -1) << name;
    EXPECT_EQ(table.has_rowid, name != "d");
    ASSERT_NE(table.primary_index(), nullptr) << name;
    EXPECT_TRUE(table.primary_index()->Has(0));
  }
}

TEST_F(DescribeTableTest, DescribesColumnsAndIndexes) {
  Run("CREATE TABLE t(a TEXT COLLATE NoCase NOT NULL DEFAULT ('x'), b ANY, v INT AS (1),"
      " s REAL AS (2) STORED, PRIMARY KEY(b, a)) STRICT;"
      "CREATE INDEX i ON t(b + 1, a COLLATE RTRIM DESC) WHERE b > 0");
  const TableDescription table = Describe("t");
  ASSERT_EQ(table.columns.size(), 4U);
  const ColumnDescription& a = table.columns[0];
  EXPECT_EQ(a.collation, "nocase");
  EXPECT_EQ(a.default_sql, "'x'");
  EXPECT_EQ(a.place_in_key, 2);
  EXPECT_TRUE(a.is_not_null && a.is_plain());
  EXPECT_EQ(table.columns[1].affinity, Affinity::kBlob);
  EXPECT_TRUE(table.columns[2].is_generated && !table.columns[2].is_stored);
  EXPECT_TRUE(table.columns[3].is_generated && table.columns[3].is_stored);
  ASSERT_EQ(table.indexes.size(), 2U);
  const IndexDescription& index = table.indexes[table.indexes[0].is_primary ? 1 : 0];
  EXPECT_TRUE(index.is_partial && !index.is_unique);
  ASSERT_EQ(index.parts.size(), 2U);
  EXPECT_LT(index.parts[0].column, 0);
  EXPECT_EQ(index.parts[1].collation, "rtrim");
  EXPECT_TRUE(index.parts[1].is_descending);
}

TEST_F(DescribeTableTest, LeavesTheWriteAloneWhoseHookCallsIt) {
  Run("CREATE TABLE t(id INTEGER PRIMARY KEY, u UNIQUE); CREATE VIEW v AS SELECT * FROM gone");
  std::vector<TableDescription> seen;
  const auto hook = [](void* all, sqlite3* db, int, const char*, const char* table, sqlite3_int64,
                       sqlite3_int64) {
    auto& tables = *static_cast<std::vector<TableDescription>*>(all);
    EXPECT_EQ(DescribeTable(db, table, &tables.emplace_back()), SQLITE_OK);
  };
  sqlite3_preupdate_hook(db_.get(), hook, &seen);
  Run("INSERT INTO t VALUES (4, 'a'), (9, 'b')");
  EXPECT_EQ(sqlite3_changes(db_.get()), 2);
  EXPECT_EQ(sqlite3_last_insert_rowid(db_.get()), 9);
  ASSERT_EQ(seen.size(), 2U);
  EXPECT_EQ(seen[1].indexes.size(), 1U);
}

TEST_F(DescribeTableTest, AQueryEndsOnceAndKeepsItsFailure) {
  const Row values = {Value(), int64_t{1}, 2.5, "text", Blob{"b"}};
  SqliteQuery query(db_.get(), "SELECT ?, ?, ?, ?, ?", values);
  std::vector<Row> rows;
  EXPECT_EQ(query.Finish(&rows), SQLITE_OK);
  EXPECT_EQ(rows, std::vector<Row>{values});
  EXPECT_FALSE(query.Next());
  EXPECT_EQ(SqliteQuery(db_.get(), "SELECT nothing_known").Finish(), SQLITE_ERROR);
  EXPECT_EQ(SqliteQuery(db_.get(), "SELECT abs(?)", {INT64_MIN}).Finish(), SQLITE_ERROR);
  EXPECT_STREQ(sqlite3_errmsg(db_.get()), "integer overflow");
}

}  // namespace
}  // namespace sextant::sql
