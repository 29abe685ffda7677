// The router on the sessions of compute nodes: MySQL's statements, settings, users and roles, and
// the guard's place in a connection.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_replace.h"
#include "common/auth/user_table.h"
#include "frontend/dialect/translate.h"
#include "sql/text/sqlite_message.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

using ::testing::HasSubstr;

class NodeShard final : public TestShard {
 public:
  using TestShard::Run;
  Reply Run(const sql::Request& request) override {
    sql::Answer answer = client_.Run(request);
    in_transaction_ = answer.in_transaction;
    return {std::move(answer.results), std::move(answer.error)};
  }
  bool in_transaction() const override { return in_transaction_; }

 private:
  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  sql::SqlExecutor executor_{&volume_, &write_lock_, {.threads = 1}};
  sql::SqlClient client_{executor_};
  bool in_transaction_ = false;
};

class RoutedTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(client_.Ask("ALTER DATABASE SET mysql_semantics = on, foreign_keys = on"), "");
    ASSERT_EQ(
        Mysql("CREATE TABLE customers(id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(4) NOT NULL);"
              "CREATE TABLE orders(id BIGINT AUTO_INCREMENT PRIMARY KEY, customer INT NOT NULL, "
              "total DECIMAL(6, 2), "
              "FOREIGN KEY (customer) REFERENCES customers(id))"),
        "");
    ASSERT_EQ(client_.Ask("PRAGMA shard_key('customers.id, orders.customer')"), "");
  }

  // The rows of the last statement, or the first error.
  std::string Mysql(std::string_view text) {
    while (mysql::SkipToStatement(&text)) {
      const absl::StatusOr<mysql::Plan> plan = mysql::Translate(&text);
      if (!plan.ok()) return std::string(plan.status().message());
      last_ = client_.Execute(
          {.statements = {{.sql = plan->sql.sql,
                           .mysql = sql::MysqlMode{.source = plan->source,
                                                   .is_definition = plan->is_definition}}}});
      if (const std::optional<sql::Error>& error = last_.error)
        return "error: " + sql::WithMysqlNumber(error->mysql_number, error->message);
    }
    return TextOf(last_);
  }
  const sql::WriteReport& report() const { return *last_.results[0].report; }

  TestDatabase<NodeShard> database_{3};
  RoutedClient client_{database_.all()};
  sql::Response last_;
};

TEST_F(RoutedTest, ShardsComputeExactSumsAndVariances) {
  // A shard's sum of `big` is out of range, and one of `wide` has more digits than a double.
  const std::string create =
      "CREATE TABLE m(k INT PRIMARY KEY, g VARCHAR(4), n INT, d DECIMAL(10, 2), big BIGINT, wide "
      "DECIMAL(15, 2));";
  std::string rows;
  for (int k = 0; k < 60; ++k) {
    const char* const sign = k % 2 == 0 ? "" : "-";
    rows += Text("INSERT INTO m VALUES(", k, ", '", std::string(1, "aAb"[k % 3]), "', ",
                 k % 7 == 0 ? "NULL" : Text(k), ", ", k, ".1, ", sign, "9000000000000000001, ",
                 sign, "9999999999999.99);");
  }
  ASSERT_EQ(Mysql(create + "PRAGMA shard_key('m.k');" + rows), "");
  ASSERT_EQ(Mysql("CREATE TABLE copied LIKE m;" + absl::StrReplaceAll(rows, {{" m ", " copied "}})),
            "");
  for (const char* list :
       {"SUM(n), AVG(n), SUM(d), AVG(d), SUM(d * n) / 7, SUM(n / 3), AVG(n) * 1000 FROM $",
        "SUM(big), AVG(ABS(big)), SUM(wide), AVG(ABS(wide)) FROM $", "SUM(ABS(big)) FROM $",
        "SUM(d), AVG(n), STD(n), COUNT(*) FROM $ WHERE n > 99",
        "SUM(n), AVG(n), VAR_SAMP(n) FROM $ WHERE n IS NULL",
        "ROUND(VARIANCE(n), 6), ROUND(VAR_SAMP(d), 6) FROM $",
        "ROUND(STD(d), 6), ROUND(STDDEV_SAMP(n), 6) FROM $",
        "UPPER(g), SUM(d) AS s, MAX(d), MIN(n) FROM $ GROUP BY g HAVING AVG(n) > 1 ORDER BY s"}) {
    const auto from = [list](const char* table) {
      return "SELECT " + absl::StrReplaceAll(list, {{"$", table}});
    };
    EXPECT_THAT(Mysql("EXPLAIN SHARDS " + from("m")), HasSubstr("aggregate|")) << list;
    EXPECT_EQ(Mysql(from("m")), Mysql(from("copied"))) << list;
  }
  EXPECT_EQ(Mysql("SELECT SUM(d), AVG(ABS(big)), SUM(wide) FROM m"), "1776|9000000000000000001|0;");
}

TEST_F(RoutedTest, ACommentIsNotExecuted) {
  ASSERT_EQ(Mysql("INSERT INTO customers VALUES (1, 'Ada'), (2, 'Bob')"), "");
  EXPECT_EQ(client_.Ask("DELETE /*mysql DROP TABLE orders*/ FROM customers WHERE id = 1"), "");
  EXPECT_EQ(client_.Ask("SELECT id, (SELECT count(*) FROM orders) FROM customers"), "2|0;");
  EXPECT_EQ(
      client_.Script("ALTER /*mysql harmless*/ TABLE orders RENAME TO others; PRAGMA shard_key"),
      "customers|id;others|customer;");
}

TEST_F(RoutedTest, AKeyOfBytesIsComparedWithANumberOnAllShards) {
  ASSERT_EQ(Mysql("CREATE TABLE tags(k VARBINARY(9) PRIMARY KEY, n INT)"), "");
  ASSERT_EQ(client_.Ask("PRAGMA shard_key('tags.k')"), "");
  ASSERT_EQ(Mysql("INSERT INTO tags VALUES ('7', 1), ('07', 1), ('007', 1), ('7x', 1), ('8', 2)"),
            "");
  EXPECT_EQ(Mysql("SELECT n FROM tags WHERE k = 7"), "1;1;1;1;");
}

TEST_F(RoutedTest, MysqlStatementsAreTranslatedWithTheSchema) {
  EXPECT_TRUE(last_.settings.mysql_semantics);
  EXPECT_EQ(Mysql("INSERT INTO customers VALUES (0, 'Ada'), (NULL, 'Bob'), (7, 'ada')"), "");
  EXPECT_EQ(report().generated_id, 1);
  EXPECT_THAT(Mysql("INSERT INTO customers VALUES (8, 'Eve'), (9, 'too long')"),
              HasSubstr("mysql:1406"));
  EXPECT_EQ(Mysql("INSERT INTO orders(customer, total) VALUES (1, 1.005), (7, 2), (7, 4)"), "");
  EXPECT_THAT(Mysql("INSERT INTO orders(customer) VALUES (8)"), HasSubstr("mysql:1452 Cannot add"));
  EXPECT_EQ(Mysql("INSERT INTO orders SET customer = 2"), "");
  const int64_t id = report().generated_id;
  EXPECT_EQ(Mysql("SELECT id FROM orders WHERE customer = 2"), Text(id, ";"));
  EXPECT_EQ(Mysql("SELECT c.id, total FROM customers c JOIN orders ON customer = c.id WHERE name = "
                  "'ADA' ORDER BY 2 LIMIT 1"),
            "1|1.01;");
  EXPECT_EQ(last_.results[0].columns[1].table, "orders");
  EXPECT_EQ(Mysql("UPDATE customers SET name = 'Bob'"), "");
  EXPECT_EQ(std::pair(report().updated, report().unchanged), std::pair(int64_t{3}, int64_t{1}));
  EXPECT_EQ(Mysql("INSERT INTO customers VALUES (7, 'x'), (2, 'y') ON DUPLICATE KEY UPDATE name = "
                  "VALUES(name); SELECT name FROM customers ORDER BY id"),
            "Bob;y;x;");
  for (const char* sql : {"SELECT * FROM orders WHERE customer = 7",
                          "UPDATE orders SET total = total + 1 WHERE customer = '7'",
                          "INSERT INTO orders(customer) VALUES (7)"}) {
    client_.shards().TakeCounts();
    Mysql(sql);
    EXPECT_EQ(client_.shards().TakeCounts().calls, 1) << sql;
  }
}

TEST_F(RoutedTest, MysqlDeletesWithAJoinOrAnOrder) {
  ASSERT_EQ(Mysql("INSERT INTO customers VALUES (1, 'a'), (2, 'b'), (7, 'a'); "
                  "INSERT INTO orders(customer) VALUES (1), (2), (7), (2)"),
            "");
  EXPECT_EQ(Mysql("DELETE orders FROM orders JOIN customers c ON customer = c.id WHERE name = 'A'; "
                  "SELECT customer FROM orders"),
            "2;2;");
  EXPECT_EQ(Mysql("DELETE FROM orders ORDER BY id; SELECT count(*) FROM orders"), "0;");
}

TEST_F(RoutedTest, MysqlJoinsChangeTheRowsOfOneKeyOnOneShard) {
  ASSERT_EQ(
      Mysql("CREATE TABLE items(n INT, customer INT, rate INT, price INT, PRIMARY KEY(n, customer),"
            "FOREIGN KEY (customer) REFERENCES customers(id)); CREATE TABLE rates(id INT PRIMARY "
            "KEY, price INT);"
            "INSERT INTO rates VALUES (1, 10); INSERT INTO customers VALUES (1, 'a'), (2, 'b'), "
            "(7, 'c');"
            "INSERT INTO orders(customer, total) VALUES (1, 1), (2, 2), (7, 7);"
            "INSERT INTO items VALUES (1, 1, 1, 0), (1, 2, 2, 0), (1, 7, 1, 0), (2, 7, 2, 0), (3, "
            "7, 3, 0)"),
      "");
  for (const char* sql :
       {"UPDATE orders o JOIN customers c ON c.id = o.customer SET total = total + c.id WHERE c.id "
        "= 7",
        "UPDATE customers c, orders o SET name = floor(total) WHERE c.id = 7 AND o.customer = 7",
        "UPDATE items i LEFT JOIN rates r ON r.id = rate SET i.price = ifnull(r.price, 5) WHERE "
        "customer = 7",
        "DELETE i FROM items i JOIN orders o USING (customer) WHERE o.customer = 7 AND n = 3",
        "DELETE orders FROM orders JOIN rates r ON total = r.id WHERE customer = 1"}) {
    client_.shards().TakeCounts();
    EXPECT_EQ(Mysql(sql), "") << sql;
    EXPECT_EQ(client_.shards().TakeCounts().calls, 1) << sql;
  }
  for (const char* sql :
       {"UPDATE items JOIN rates r ON r.id = rate SET items.price = items.price + r.price",
        "UPDATE orders JOIN customers c ON customer = c.id SET total = total + c.id",
        "DELETE items FROM items LEFT JOIN rates r ON r.id = rate WHERE r.id IS NULL AND n = 1"}) {
    EXPECT_EQ(Mysql(sql), "") << sql;
  }
  EXPECT_EQ(Mysql("SELECT name, total FROM orders JOIN customers c ON c.id = customer ORDER BY 2"),
            "b|4;14|21;");
  EXPECT_EQ(Mysql("SELECT customer, price FROM items ORDER BY 1, n"), "1|10;7|20;7|5;");
  EXPECT_THAT(Mysql("UPDATE orders o JOIN customers c ON c.id = o.id SET total = c.id"),
              HasSubstr("depend on rows of other keys"));
}

TEST_F(RoutedTest, BinaryAndDateKeysInLiteralsGoToOneShard) {
  ASSERT_EQ(Mysql("CREATE TABLE b(k BINARY(16) PRIMARY KEY, n INT); CREATE TABLE d(k DATETIME(3) "
                  "PRIMARY KEY, n INT)"),
            "");
  ASSERT_EQ(client_.Ask("PRAGMA shard_key('b.k, d.k')"), "");
  for (int n = 10; n < 20; ++n) {
    const std::string hex =
        Text(n % 2 == 0 ? "6CCD780CBABA102695645B8C656024" : std::string(30, '0'), n);
    const std::string day = Text("2024-01-", n);
    ASSERT_EQ(Mysql(Text("INSERT INTO b VALUES (0x", hex, ", ", n, "); INSERT INTO d VALUES ('",
                         day, "', ", n, ")")),
              "");
    for (const std::string& where :
         {Text("b WHERE k = x'", hex, "'"), Text("b WHERE k IN (0x", hex, ")"),
          Text("b WHERE k = UNHEX('", hex, "')"), Text("b WHERE k = UUID_TO_BIN('", hex, "')"),
          Text("b WHERE k = _binary x'", hex, "'"), Text("d WHERE k = '", day, "'"),
          Text("d WHERE k = '", day, " 00:00:00'"), Text("d WHERE k = DATE '", day, "'"),
          Text("d WHERE k = 202401", n)}) {
      client_.shards().TakeCounts();
      EXPECT_EQ(Mysql("SELECT n FROM " + where), Text(n, ";")) << where;
      EXPECT_EQ(client_.shards().TakeCounts().calls, 1) << where;
    }
  }
  ASSERT_EQ(client_.Ask("INSERT INTO b VALUES('Text', 1), (CAST('Text' AS BLOB), 2)"), "");
  EXPECT_EQ(Mysql("SELECT sum(n) FROM b WHERE k = _binary'Text'"), "3;");
  EXPECT_THAT(client_.Ask("INSERT INTO b VALUES(CAST(x'ff' AS TEXT), 1)"),
              HasSubstr("give a blob"));
}

TEST_F(RoutedTest, MysqlRenamesAndRebuildsKeepTheKeys) {
  ASSERT_EQ(Mysql("INSERT INTO customers VALUES (1, 'a'), (2, 'b'), (7, 'c'); INSERT INTO "
                  "orders(customer) VALUES (1), (2), (7)"),
            "");
  for (const auto& [sql, keys] : std::initializer_list<std::pair<const char*, const char*>>{
           {"RENAME TABLE orders TO x, customers TO orders, main.x TO customers",
            "customers|customer;orders|id;"},
           {"ALTER TABLE customers CHANGE customer who INT NOT NULL, RENAME COLUMN id TO n, MODIFY "
            "total INT, RENAME AS sales",
            "orders|id;sales|who;"},
           {"CREATE TABLE x LIKE sales; INSERT INTO x SELECT * FROM sales WHERE n > 0; RENAME "
            "TABLE sales TO old, x TO sales; DROP TABLE old",
            "orders|id;sales|who;"},
           {"CREATE TABLE y(n BIGINT AUTO_INCREMENT PRIMARY KEY, buyer BIGINT, total INT); INSERT "
            "INTO y SELECT * FROM sales; RENAME TABLE sales TO old, y TO sales; DROP TABLE old",
            "orders|id;sales|buyer;"},
           {"CREATE TABLE z(n BIGINT AUTO_INCREMENT PRIMARY KEY, buyer VARBINARY(9)); INSERT INTO "
            "z SELECT n, buyer FROM sales; DROP TABLE sales; ALTER TABLE z RENAME sales",
            "orders|id;sales|buyer;"}}) {
    EXPECT_EQ(Mysql(sql), "") << sql;
    EXPECT_EQ(client_.Script("PRAGMA shard_key; PRAGMA shard_check"), Text(keys, "ok;")) << sql;
  }
  EXPECT_EQ(Mysql("SELECT n, buyer + 0 FROM sales ORDER BY n"), "1|1;2|2;3|7;");
  EXPECT_THAT(Mysql("CREATE TABLE plain(n INT); RENAME TABLE sales TO x, plain TO sales"),
              HasSubstr("let the copied table plain replace sales"));
}

TEST_F(RoutedTest, MysqlDefinitionsChangeAllShardsOrNone) {
  ASSERT_EQ(Mysql("INSERT INTO customers(name) VALUES ('a'), ('b'), ('c'); INSERT INTO "
                  "orders(customer) VALUES (1), (2), (3)"),
            "");
  EXPECT_EQ(Mysql("ALTER TABLE orders MODIFY total INT, ADD note TEXT FIRST, AUTO_INCREMENT = 1"),
            "");
  EXPECT_EQ(Mysql("INSERT INTO orders(customer) VALUES (1); INSERT INTO orders(customer) VALUES "
                  "(2); SELECT count(DISTINCT id) FROM orders"),
            "5;");
  EXPECT_THAT(Mysql("ALTER TABLE customers ADD UNIQUE (name)"), HasSubstr("add the key to it"));
  EXPECT_EQ(Mysql("SELECT column_name FROM information_schema.columns WHERE table_name = 'orders' "
                  "ORDER BY ordinal_position"),
            "note;id;customer;total;");
  EXPECT_EQ(Mysql("TRUNCATE orders; SELECT count(*) FROM orders"), "0;");
  EXPECT_EQ(Mysql("CREATE TABLE codes(code VARCHAR(8) PRIMARY KEY)"), "");
  ASSERT_EQ(client_.Script("PRAGMA shard_key('codes.code'); INSERT INTO codes VALUES('1.4'), "
                           "('2.4'), ('3.4'), ('4.4')"),
            "");
  EXPECT_THAT(Mysql("ALTER TABLE codes MODIFY code BIGINT"), HasSubstr("that of another shard"));
}

TEST_F(RoutedTest, CopiesGetTheSameTimeAndTheSameRandomNumbers) {
  ASSERT_EQ(
      client_.Script("CREATE TABLE log(at DEFAULT (julianday('now')), token DEFAULT (random()));"
                     "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) "
                     "INSERT INTO log(token) SELECT random() FROM n"),
      "");
  const std::string wanted = client_.Ask("SELECT printf('%!.20g', max(at)), max(token) FROM log");
  for (TestShard* shard : database_.all())
    EXPECT_EQ(TextOf(shard->Run("SELECT printf('%!.20g', max(at)), max(token) FROM log")), wanted);
}

TEST_F(RoutedTest, ACopiedTableIsEmptiedWhateverEachShardHasCompiled) {
  ASSERT_EQ(client_.Script("CREATE TABLE few(a); INSERT INTO few VALUES(1), (2)"), "");
  database_[1].Run("BEGIN");
  database_[1].Run("DELETE FROM few");
  database_[1].Run("CREATE TABLE other(a)");
  database_[1].Run("ROLLBACK");
  EXPECT_EQ(client_.Ask("DELETE FROM few"), "");
  EXPECT_EQ(client_.Ask("SELECT changes(), count(*) FROM few"), "2|0;");
}

TEST_F(RoutedTest, TheGuardWatchesTheRows) {
  ASSERT_EQ(Mysql("INSERT INTO customers VALUES (7, 'a')"), "");
  database_[1].Run(
      "CREATE TRIGGER unknown AFTER UPDATE ON customers BEGIN INSERT INTO customers VALUES(0, "
      "'b'); END");
  EXPECT_THAT(Mysql("UPDATE customers SET name = 'x' WHERE id = 7"),
              HasSubstr("does not own its key"));
  EXPECT_EQ(Mysql("SELECT * FROM customers"), "7|a;");
}

TEST_F(RoutedTest, UsersAndRolesHoldOnEveryShard) {
  const sql::Request add{
      .statements = {{"BEGIN"},
                     {auth::kMakeUserTable},
                     {"INSERT INTO main._sextant_user VALUES('ada', 'admin', x'01', x'02')"},
                     {"COMMIT"}},
      .manages_users = true};
  ASSERT_EQ(TextOf(client_.Execute(add)), "");
  const sql::Request list{.statements = {{auth::kSelectUsers}}, .manages_users = true};
  EXPECT_THAT(TextOf(client_.Execute(list)), HasSubstr("ada|admin"));
  for (TestShard* shard : database_.all())
    EXPECT_THAT(TextOf(shard->Run(list)), HasSubstr("ada|admin"));
  EXPECT_EQ(client_.Execute(auth::kSelectUsers).error->code, absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(client_.Ask("CREATE TABLE more(a)"), "");

  const auto as = [&](auth::Role role, const char* script) {
    return client_.Execute({.statements = {{.sql = script, .is_script = true}}, .role = role});
  };
  EXPECT_EQ(
      TextOf(as(auth::Role::kReader, "BEGIN; SELECT count(*) FROM customers, orders; COMMIT")),
      "0;");
  for (const char* sql : {"DELETE FROM orders", "INSERT INTO more VALUES(1)", "DROP TABLE more",
                          "PRAGMA shard_key('more.a')", "VACUUM"}) {
    EXPECT_EQ(as(auth::Role::kReader, sql).error.value_or(sql::Error()).code,
              absl::StatusCode::kPermissionDenied)
        << sql;
  }
  EXPECT_THAT(TextOf(as(auth::Role::kWriter, "ALTER DATABASE SET foreign_keys = off")),
              HasSubstr("log in as an admin"));
}

}  // namespace
}  // namespace sextant::shard
