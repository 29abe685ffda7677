// Migrations on four shards: renamed tables and keys, and the ways in which frameworks rebuild a
// table in SQLite.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sql/text/statement_text.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

using ::testing::HasSubstr;

constexpr char kShopKeys[] = "customers|id;orders|customer;";
constexpr char kShopTotals[] =
    "SELECT count(*), sum(o.id * c.id), sum(total) FROM orders o JOIN customers c ON c.id = "
    "customer";

class MigrationTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(client_.Script(R"(
      CREATE TABLE customers(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT);
      PRAGMA shard_key('customers.id');
      CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer INT REFERENCES customers ON UPDATE CASCADE, total);
      WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) INSERT INTO customers SELECT i, 'c' FROM n;
      INSERT INTO orders(customer, total) SELECT a.id, b.id FROM customers a, customers b WHERE b.id < 3)"),
              "");
    totals_ = client_.Ask(kShopTotals);
    ASSERT_THAT(totals_, ::testing::StartsWith("2000|"));
  }

  // Each statement through a new router. Returns the first error.
  std::string OneByOne(std::string_view script) {
    while (!sql::IsBlankSql(script)) {
      std::string answer =
          RoutedClient(database_.all()).Ask(std::string(sql::TakeStatement(&script)));
      if (!answer.empty()) return answer;
    }
    return "";
  }
  int64_t StoredRows(const std::string& table) {
    int64_t rows = 0;
    for (TestShard* shard : database_.all())
      rows += std::stoll(TextOf(shard->Run("SELECT count(*) FROM " + table)));
    return rows;
  }
  void ExpectWholeShop() {
    EXPECT_EQ(client_.Script("PRAGMA shard_key; PRAGMA shard_check; PRAGMA foreign_key_check"),
              Text(kShopKeys, "ok;"));
    EXPECT_EQ(client_.Ask(kShopTotals), totals_);
    EXPECT_EQ(StoredRows("customers") + StoredRows("orders"), 3000);
    for (int64_t customer = 1; customer < 9; ++customer) {
      EXPECT_EQ(client_.Ask("INSERT INTO orders(customer, total) VALUES(?, -1) RETURNING id > 2000",
                            {customer}),
                "1;");
    }
    EXPECT_EQ(client_.Ask("DELETE FROM orders WHERE total = -1"), "");
  }

  TestDatabase<> database_{4};
  RoutedClient client_{database_.all()};
  std::string totals_;
};

constexpr const char* kRebuilds[] = {
    // Django
    R"(CREATE TABLE "new__orders" ("id" integer NOT NULL PRIMARY KEY AUTOINCREMENT, "total" integer NOT NULL, "note" text NULL,
         "customer" bigint NOT NULL REFERENCES "customers" ("id") DEFERRABLE INITIALLY DEFERRED);
       INSERT INTO "new__orders" ("id", "customer", "total", "note") SELECT "id", "customer", coalesce("total", 0), '' FROM "orders";
       DROP TABLE "orders"; ALTER TABLE "new__orders" RENAME TO "orders"; CREATE INDEX "of_customer" ON "orders" ("customer"))",
    // Prisma
    R"(PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF;
       CREATE TABLE "new_customers" ("id" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, "name" TEXT NOT NULL);
       INSERT INTO "new_customers" ("id", "name") SELECT "id", coalesce("name", '') AS "name" FROM "customers";
       DROP TABLE "customers"; ALTER TABLE "new_customers" RENAME TO "customers"; PRAGMA defer_foreign_keys=OFF)",
    // Alembic
    R"(CREATE TABLE _alembic_tmp_orders (id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, customer INTEGER, total INTEGER);
       INSERT INTO _alembic_tmp_orders (id, customer, total) SELECT orders.id, orders.customer, CAST(orders.total AS INTEGER) AS total FROM orders;
       DROP TABLE orders; ALTER TABLE _alembic_tmp_orders RENAME TO orders)",
    // With a key and a filter
    R"(CREATE TABLE x(id INTEGER PRIMARY KEY AUTOINCREMENT, customer INT, total); PRAGMA shard_key('x.customer');
       INSERT INTO x SELECT * FROM main.orders AS o WHERE total > 0 ORDER BY id; DROP TABLE orders; ALTER TABLE main.x RENAME TO orders)",
    // The old table is renamed first.
    R"(ALTER TABLE orders RENAME TO old; CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer INT, total);
       INSERT INTO orders SELECT * FROM old; DROP TABLE old)"};

TEST_F(MigrationTest, ARebuildKeepsTheKeyAndItsRowsStayOnTheirShards) {
  for (const char* rebuild : kRebuilds) {
    SCOPED_TRACE(rebuild);
    EXPECT_EQ(OneByOne(rebuild), "");
    ExpectWholeShop();
    client_.shards().TakeCounts();
    EXPECT_EQ(client_.Script(Text("BEGIN;", rebuild, "; COMMIT")), "");
    EXPECT_LT(client_.shards().TakeCounts().rows, 1000);
    ExpectWholeShop();
  }
}

TEST_F(MigrationTest, RailsRebuildsThroughATemporaryTable) {
  const char* const first_half =
      R"(BEGIN; PRAGMA defer_foreign_keys = ON; PRAGMA foreign_keys = OFF;
    CREATE TEMPORARY TABLE "acustomers" ("number" integer PRIMARY KEY AUTOINCREMENT NOT NULL, "name" text DEFAULT NULL);
    CREATE INDEX "tindex" ON "acustomers" ("name");
    INSERT INTO "acustomers" ("number","name") SELECT "id","name" FROM "customers"; DROP TABLE "customers";
    CREATE TABLE "customers" ("id" integer PRIMARY KEY AUTOINCREMENT NOT NULL, "name" text NOT NULL);
    INSERT INTO "customers" ("id","name") SELECT "number","name" FROM "acustomers";)";
  EXPECT_THAT(client_.Script(Text(first_half, "COMMIT")), HasSubstr("drop it before COMMIT"));
  ExpectWholeShop();
  EXPECT_EQ(client_.Script(Text(first_half, "DROP TABLE acustomers; COMMIT")), "");
  ExpectWholeShop();
  EXPECT_THAT(client_.Ask("CREATE TEMP TABLE x(a)"), HasSubstr("temporary objects"));
  for (const char* script : {"CREATE TEMP TABLE IF NOT EXISTS orders(a)",
                             "CREATE TEMP TABLE x(a); ALTER TABLE x RENAME TO y"}) {
    EXPECT_THAT(client_.Script(Text("BEGIN;", script)), HasSubstr("temporary objects"));
    EXPECT_EQ(client_.Ask("ROLLBACK"), "");
  }
}

TEST_F(MigrationTest, ATableAndItsKeyAreRenamed) {
  EXPECT_EQ(
      OneByOne(
          "ALTER TABLE orders RENAME TO \"Sales\"; ALTER TABLE sales RENAME customer TO Buyer;"
          "ALTER TABLE sales RENAME COLUMN id TO customer; ALTER TABLE customers RENAME TO \"to\""),
      "");
  EXPECT_EQ(client_.Script("PRAGMA shard_key; EXPLAIN SHARDS SELECT * FROM sales WHERE buyer = 7"),
            "sales|buyer;to|id;one key|1|NULL;");
  EXPECT_EQ(client_.Script(
                "BEGIN; ALTER TABLE sales RENAME TO gone; ROLLBACK; ALTER TABLE sales RENAME "
                "customer TO id;"
                "ALTER TABLE sales RENAME buyer TO customer; ALTER TABLE sales RENAME TO orders;"
                "ALTER TABLE [to] RENAME TO customers"),
            "");
  ExpectWholeShop();
}

TEST_F(MigrationTest, NoTableBecomesCopiedUnlessItsClientSaysSo) {
  const std::string create = "CREATE TABLE x(id INTEGER PRIMARY KEY, customer INT, total);";
  EXPECT_THAT(
      OneByOne(create + "INSERT INTO x SELECT * FROM orders"),
      ::testing::AllOf(HasSubstr("make that an AUTOINCREMENT id"), HasSubstr("WHERE true")));
  ExpectWholeShop();
  EXPECT_EQ(
      OneByOne("INSERT INTO x SELECT * FROM orders WHERE true; ALTER TABLE orders RENAME TO old"),
      "");
  EXPECT_THAT(OneByOne("ALTER TABLE x RENAME TO orders"),
              HasSubstr("let the copied table x replace orders, which was sharded by customer"));
  EXPECT_THAT(client_.Execute("CREATE TABLE orders(id, customer, total)").results[0].warning,
              HasSubstr("copied to every shard"));
  EXPECT_THAT(OneByOne("INSERT INTO orders SELECT * FROM old WHERE total > 1"),
              HasSubstr("fill the copied table orders"));
  EXPECT_EQ(OneByOne("DROP TABLE orders; DROP TABLE old; PRAGMA drop_shard_key('orders'); ALTER "
                     "TABLE x RENAME TO orders"),
            "");
  EXPECT_EQ(client_.Ask(kShopTotals), totals_);
  EXPECT_EQ(StoredRows("orders"), 4 * 2000);
}

TEST_F(MigrationTest, ATableWithRowsOrWithoutThePrimaryKeyStaysCopied) {
  EXPECT_EQ(
      OneByOne(
          "CREATE TABLE x(id INTEGER PRIMARY KEY); INSERT INTO x VALUES(0); INSERT INTO x SELECT "
          "id FROM customers;"
          "CREATE TABLE y(customer, total); INSERT INTO y SELECT customer, total FROM orders;"
          "CREATE TABLE z(id PRIMARY KEY, n); INSERT INTO z SELECT id, count(*) FROM customers"),
      "");
  EXPECT_EQ(client_.Ask("PRAGMA shard_key"), kShopKeys);
  EXPECT_EQ(StoredRows("x") + StoredRows("y") + StoredRows("z"), 4 * 3002);
}

TEST_F(MigrationTest, RowsThatChangeTheirShardOrGetIdsAreCopiedInParts) {
  ASSERT_EQ(client_.Script(R"(
    CREATE TABLE x(total TEXT COLLATE NOCASE NOT NULL, id, pad, PRIMARY KEY(total COLLATE BINARY, id));
    CREATE TABLE y(n INTEGER PRIMARY KEY AUTOINCREMENT, id, total CHECK(total IS NOT 'bad'));
    PRAGMA shard_key('x.id, y.id');
    INSERT INTO x SELECT char(65 + id % 2 * 32), id, zeroblob(10000) FROM orders; SELECT changes())"),
            "2000;");
  EXPECT_EQ(client_.Ask(
                "INSERT INTO y(id, total) SELECT -id, ? FROM x AS a WHERE id > ? OR id = 1 -- all",
                {"ok", int64_t{1}}),
            "");
  const char* const sums = "SELECT count(DISTINCT n), sum(id), max(n) = last_insert_rowid() FROM y";
  EXPECT_EQ(client_.Script(Text("SELECT changes();", sums)), "2000;2000|-2001000|1;");
  EXPECT_EQ(client_.Ask("BEGIN"), "");
  EXPECT_THAT(
      client_.Ask(
          "INSERT INTO y(id, total) SELECT -id, iif(id = 1999, 'bad', pad) FROM x ORDER BY id"),
      HasSubstr("CHECK"));
  EXPECT_EQ(client_.Script(Text("COMMIT; PRAGMA shard_check;", sums)), "ok;2000|-2001000|1;");
}

TEST_F(MigrationTest, ALargeQueryDoesNotSeeTheRowsThatItInserts) {
  EXPECT_EQ(client_.Script("INSERT INTO orders(customer, total) SELECT customer, zeroblob(15000) "
                           "FROM orders LIMIT 3000; SELECT changes()"),
            "2000;");
}

TEST_F(MigrationTest, AnIdOfAnotherKeyIsNotCopiedTwice) {
  ASSERT_EQ(client_.Script("CREATE TABLE x(id INTEGER PRIMARY KEY AUTOINCREMENT, customer, total);"
                           "PRAGMA shard_key('x.customer'); INSERT INTO x VALUES(5, -7, 0)"),
            "");
  EXPECT_THAT(client_.Ask("INSERT INTO x SELECT * FROM orders"), HasSubstr("give the id 5"));
  EXPECT_EQ(StoredRows("x"), 1);
}

}  // namespace
}  // namespace sextant::shard
