// The router on four SQLite databases: ids, transactions, the rules of schemas, guards, and what
// travels between shards and router.
#include "shards/router/router_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "shards/router/literals.h"
#include "sql/shard/slot.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kRefusal[] = "error: a sharded database cannot ";

class RouterSessionTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(client_.Script(R"(
      CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT CHECK(name <> 'bad'), plan INT REFERENCES plans);
      CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer INT NOT NULL REFERENCES customers, total);
      CREATE TABLE plans(id INTEGER PRIMARY KEY, name);
      PRAGMA shard_key('customers.id, orders.customer'))"),
              "");
  }

  std::string Ask(std::string sql, sql::Row values = {}) {
    return client_.Ask(std::move(sql), std::move(values));
  }
  void AddCustomers(int count) {
    ASSERT_EQ(Ask("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?) "
                  "INSERT INTO customers(id, name) SELECT i, 'c' || (i % 7) FROM n",
                  {int64_t{count}}),
              "");
  }
  TestShards::Counts CountsOf(const std::string& sql, const std::string& answer) {
    client_.shards().TakeCounts();
    EXPECT_EQ(Ask(sql), answer) << sql;
    return client_.shards().TakeCounts();
  }

  TestDatabase<> database_{4};
  RoutedClient client_{database_.all()};
};

TEST(SlotTest, NeverChanges) {
  EXPECT_EQ(SlotOf(int64_t{0}), 57888);
  EXPECT_EQ(SlotOf(int64_t{7}), 25547);
  EXPECT_EQ(SlotOf("sextant"), 51513);
  EXPECT_EQ(SlotOf("2.5"), 24989);
  EXPECT_EQ(SlotOf(sql::Blob{"\x01\x02"}), 56675);
  for (const sql::Collation collation : {sql::Collation::kGeneral, sql::Collation::kUca900})
    EXPECT_EQ(SlotOf("Séxtänt", collation), 51513);
}

TEST(SlotTest, IsTheSameForAllThatMayCompareEqual) {
  for (const sql::Value& seven : sql::Row{7.0, "7", " +07 ", "7.0", "0.7e1"})
    EXPECT_EQ(SlotOf(seven), SlotOf(int64_t{7}));
  EXPECT_EQ(SlotOf("Ab  "), SlotOf("aB"));
  for (const sql::Value& no_key : sql::Row{{}, 2.5, 1e15}) EXPECT_EQ(SlotOf(no_key), std::nullopt);
}

TEST_F(RouterSessionTest, ADamagedMapIsAnError) {
  database_[0].Run("UPDATE sextant_shards SET last_slot = last_slot - 1 WHERE shard = 2");
  EXPECT_THAT(RoutedClient(database_.all()).Ask("SELECT 1"),
              HasSubstr("does not give each slot to one shard"));
}

TEST_F(RouterSessionTest, ARowThatIsOlderThanItsShardKeyCanBeChanged) {
  for (const char* options : {"", " WITHOUT ROWID"}) {
    SqliteShard shard;
    shard.Run(Text("CREATE TABLE t(id INT PRIMARY KEY, n)", options));
    shard.Run("INSERT INTO t VALUES(1, 1), (2, 2), (3, 3)");
    shard.Run("ALTER TABLE t ADD tenant INT NOT NULL DEFAULT 7");
    const auto objects = [&](const char* sql, Slot owned) {
      sql::Statement statement{sql};
      Orders{.mode = Orders::kOwnRows,
             .slots = ParseSlots(Text(owned, "-", owned)).value_or(Slots()),
             .tables = {{.name = "t", .key = 2}}}
          .AttachTo(&statement);
      EXPECT_FALSE(shard.Run(sql::Request{.statements = {statement}}).error.has_value());
      return shard.Run(kSelectVerdict).error.has_value();
    };
    const Slot of_seven = SlotOf(int64_t{7}).value_or(0);
    EXPECT_FALSE(objects("UPDATE t SET n = 0 WHERE id = 1", of_seven));
    EXPECT_FALSE(objects("DELETE FROM t WHERE id = 2", of_seven));
    EXPECT_TRUE(objects("DELETE FROM t WHERE id = 3", of_seven + 1));
  }
}

TEST_F(RouterSessionTest, AFullTextWriteIsNotChargedToTheNextStatement) {
  AddCustomers(7);
  ASSERT_EQ(Ask("INSERT INTO orders(customer, total) VALUES(7, 1), (7, 2)"), "");
  ASSERT_EQ(Ask("ALTER TABLE orders ADD note CHECK(total > 0)"), "");
  for (const char* module : {"fts4", "fts5"}) {
    ASSERT_EQ(Ask(Text("CREATE VIRTUAL TABLE ", module, " USING ", module, "(body)")), "");
    // A constraint gives the UPDATE a savepoint of its own.
    const std::string round = Text("INSERT INTO ", module, " VALUES('paid');",
                                   "UPDATE orders SET total = total + 1 WHERE customer = 7;");
    EXPECT_EQ(client_.Script(Text("BEGIN;", round, round, "COMMIT")), "");
    EXPECT_EQ(Ask(Text("SELECT count(*) FROM ", module, " WHERE body MATCH 'paid'")), "2;");
  }
  EXPECT_EQ(Ask("SELECT sum(total) FROM orders"), "11;");
}

TEST_F(RouterSessionTest, AStatementOfOneKeyIsOneCall) {
  for (const auto& [sql, answer] :
       {std::pair("INSERT INTO customers VALUES(7, 'Ada', NULL)", ""),
        {"INSERT INTO orders(customer, total) VALUES(7, 1)", ""},
        {"UPDATE orders SET total = total + 1 WHERE customer = 7 RETURNING total", "2;"},
        {"SELECT name, total FROM customers c JOIN orders ON customer = c.id WHERE c.id = 7",
         "Ada|2;"},
        {"DELETE FROM orders WHERE customer = '7'", ""}}) {
    const TestShards::Counts counts = CountsOf(sql, answer);
    EXPECT_EQ(counts.calls, 1) << sql;
    EXPECT_EQ(counts.shards, std::set<ShardNumber>{ShardNumber(1)});
  }
  EXPECT_EQ(Ask("EXPLAIN SHARDS SELECT * FROM orders WHERE customer = ?", {int64_t{7}}),
            "one key|1|NULL;");
}

TEST(LiteralsTest, OnlyOperandsBecomeParameters) {
  const Parameterized made =
      Parameterize("UPDATE t SET a = a - 1, b = 'it''s' WHERE k >= 1e3 AND f(2) ORDER BY +3")
          .value();
  EXPECT_EQ(made.sql, "UPDATE t SET a = a - ? , b = ?  WHERE k >= ?  AND f(2) ORDER BY +3");
  EXPECT_EQ(sql::Row(made.values.begin(), made.values.end() - 1), (sql::Row{int64_t{1}, "it's"}));
  EXPECT_EQ(SlotOf(made.values.back()), std::nullopt);
  EXPECT_FALSE(Parameterize("SELECT 1 FROM t WHERE a = 1 AND b = ?").has_value());
}

TEST_F(RouterSessionTest, AKnownStatementOfOneKeyIsSentAheadWhateverItsLiterals) {
  AddCustomers(20);
  client_.shards().TakeCounts();
  for (int id = 1; id <= 20; ++id) {
    EXPECT_EQ(Ask(Text("UPDATE customers SET name = 'n", id, "' WHERE id = ", id)), "");
    EXPECT_EQ(Ask(Text("SELECT name FROM customers WHERE id = '", id, "'")), Text("n", id, ";"));
  }
  const TestShards::Counts counts = client_.shards().TakeCounts();
  EXPECT_EQ(counts.calls, 40);
  EXPECT_EQ(counts.ahead, 38);
  EXPECT_THAT(Ask("UPDATE customers SET name = 'bad' WHERE id = 3"), HasSubstr("CHECK"));
  EXPECT_EQ(client_.Script("UPDATE customers SET name = 'x' WHERE id = 3"), "");
  EXPECT_EQ(Ask("UPDATE customers SET name = 'x' WHERE id = 99"), "");
  EXPECT_EQ(Ask("SELECT changes()"), "0;");
  EXPECT_EQ(Ask("SELECT name FROM customers WHERE id = 7.0"), "n7;");
  const sql::Request as_reader{.statements = {{"UPDATE customers SET name = 'x' WHERE id = 4"}},
                               .role = auth::Role::kReader};
  EXPECT_EQ(client_.Execute(as_reader).error.value().code, absl::StatusCode::kPermissionDenied);
}

TEST_F(RouterSessionTest, AWriteThatIsSentAheadWithAnOutdatedCatalogRunsOnce) {
  AddCustomers(7);
  const char* const append = "UPDATE customers SET name = name || '+' WHERE id = 7 RETURNING *";
  EXPECT_EQ(Ask(append), "7|c0+|NULL;");
  ASSERT_EQ(RoutedClient(database_.all()).Ask("ALTER TABLE customers ADD more DEFAULT 1"), "");
  client_.shards().TakeCounts();
  EXPECT_EQ(Ask(append), "7|c0++|NULL|1;");
  EXPECT_EQ(client_.shards().TakeCounts().ahead, 1);
}

TEST_F(RouterSessionTest, AnUpdateMayAssignTheShardKeyThatARowHas) {
  AddCustomers(8);
  ASSERT_EQ(
      Ask("INSERT INTO orders(id, customer, total) SELECT id, id, 0 FROM customers ORDER BY id"),
      "");
  const char* const save = "UPDATE orders SET total = max(?, 0), customer = ? WHERE id = 7";
  EXPECT_EQ(Ask(save, {int64_t{5}, int64_t{7}}), "");
  EXPECT_EQ(Ask("BEGIN"), "");
  EXPECT_EQ(Ask("UPDATE orders SET customer = customer, total = total + 1"), "");
  for (int64_t other = 1; other < 7; ++other)
    EXPECT_THAT(Ask(save, {int64_t{9}, other}), HasSubstr("change the shard key orders.customer"));
  for (const char* sql : {"UPDATE orders SET total = 9, customer = min(id, 7)",
                          "UPDATE orders SET (total, customer) = (9, 7)",
                          "UPDATE customers SET id = id, rowid = 99 WHERE name = 'c1'"}) {
    EXPECT_THAT(Ask(sql), StartsWith(kRefusal)) << sql;
  }
  EXPECT_EQ(client_.Script("COMMIT; SELECT sum(total), sum(customer) FROM orders"), "13|36;");
}

TEST_F(RouterSessionTest, ShardsComputeAggregatesAndStopAtALimit) {
  AddCustomers(5000);
  EXPECT_LT(
      CountsOf("SELECT name, count(*) AS id, avg(id) FROM customers GROUP BY 1 ORDER BY 3 LIMIT 1",
               "c3|714|2498.5;")
          .rows,
      40);
  EXPECT_LT(CountsOf("SELECT id FROM customers ORDER BY id DESC LIMIT 2", "5000;4999;").rows, 600);
  EXPECT_LT(
      CountsOf("SELECT id FROM customers WHERE id IN (1, 2, 3, 4, 5) AND name = 'c5'", "5;").rows,
      10);
  EXPECT_EQ(Ask("SELECT id FROM customers ORDER BY name DESC, id LIMIT 2 OFFSET 4000"),
            "3004;3011;");
  EXPECT_EQ(Ask("SELECT count(DISTINCT id) FROM customers"), "5000;");
  EXPECT_LT(
      CountsOf("SELECT count(*) FROM customers a JOIN customers b ON b.id = a.id + 1", "4999;")
          .calls,
      200);
}

TEST_F(RouterSessionTest, PagesFollowThePrimaryKeyOfATableWithoutRowid) {
  AddCustomers(3000);
  EXPECT_EQ(client_.Script("CREATE TABLE w(a TEXT COLLATE NOCASE NOT NULL, k, PRIMARY KEY(a "
                           "COLLATE BINARY DESC, k)) WITHOUT ROWID;"
                           "PRAGMA shard_key('w.k'); INSERT INTO w SELECT name, id FROM customers "
                           "UNION ALL SELECT upper(name), id FROM customers;"
                           "SELECT count(*), count(DISTINCT a || k) FROM w"),
            "6000|6000;");
}

TEST_F(RouterSessionTest, DrawnIdsAreUniqueAndThoseOfOneStatementConsecutive) {
  for (int i = 0; i < 40; ++i) {
    const sql::Response added =
        client_.Execute("INSERT INTO customers(name) VALUES('x') RETURNING id");
    ASSERT_EQ(TextOf(added), Text(added.results[0].last_insert_rowid, ";"));
    ASSERT_EQ(Ask("INSERT INTO orders(customer) VALUES(last_insert_rowid())"), "");
  }
  EXPECT_EQ(Ask("SELECT count(DISTINCT o.id) FROM orders o JOIN customers c ON c.id = customer"),
            "40;");
  const int64_t highest = std::stoll(Ask("SELECT max(id) FROM orders"));
  EXPECT_EQ(
      Ask("INSERT INTO orders(customer) VALUES(1), (2), (3), (4), (5) RETURNING customer, id - ?",
          {highest}),
      "1|1;2|2;3|3;4|4;5|5;");
  EXPECT_EQ(Ask("SELECT last_insert_rowid() - ?, changes()", {highest}), "5|5;");
  ASSERT_EQ(Ask("DELETE FROM orders"), "");
  for (int64_t customer = 1; customer < 9; ++customer) {
    EXPECT_EQ(
        Ask("INSERT INTO orders(customer) VALUES(?) RETURNING id > ? + 5", {customer, highest}),
        "1;");
  }
}

TEST_F(RouterSessionTest, AnIdBesideTheKeyBelongsToOneKeyAndNeverChanges) {
  EXPECT_EQ(Ask("INSERT INTO orders VALUES(20, 2, 0), (10, 1, 0)"), "");
  EXPECT_EQ(Ask("INSERT INTO orders VALUES(15, 7, 0)"), "");
  for (int other = 3; other < 12; ++other) {
    EXPECT_THAT(Ask(Text("REPLACE INTO orders VALUES(20, ", other, ", 0)")),
                StartsWith(Text(kRefusal, "give the id 20")));
  }
  EXPECT_THAT(Ask("INSERT INTO orders VALUES(30, 1, 0), ('30', 7, 0)"), HasSubstr("the id 30"));
  EXPECT_THAT(Ask("INSERT INTO orders VALUES(20, 2, 0)"), HasSubstr("UNIQUE"));
  EXPECT_EQ(Ask("UPDATE orders SET id = '10', total = 1 WHERE customer = 1"), "");
  const std::string upsert = "INSERT INTO orders VALUES(20, 2, 5) ON CONFLICT DO UPDATE SET ";
  EXPECT_EQ(Ask(upsert + "id = id, customer = excluded.customer, total = excluded.total"), "");
  EXPECT_THAT(Ask(upsert + "customer = 3"), HasSubstr("change the shard key"));
  for (const std::string& sql : {upsert + "id = 21", upsert + "rowid = 21",
                                 std::string("UPDATE orders SET id = 20 WHERE customer = 1")}) {
    EXPECT_THAT(Ask(sql), StartsWith(Text(kRefusal, "change an id"))) << sql;
  }
  EXPECT_EQ(Ask("SELECT * FROM orders ORDER BY id"), "10|1|1;15|7|0;20|2|5;");
}

TEST_F(RouterSessionTest, TheRouterSelectsRowsThatDependOnOtherKeysUpToALimit) {
  AddCustomers(30'001);
  EXPECT_THAT(Ask("DELETE FROM customers WHERE id <= (SELECT max(id) FROM customers)"),
              StartsWith(Text(kRefusal, "change more than 30000 rows")));
  EXPECT_EQ(client_.Script("DELETE FROM customers ORDER BY id DESC LIMIT 29998; SELECT changes()"),
            "29998;");
  EXPECT_EQ(Ask("WITH top AS (SELECT max(id) FROM customers) UPDATE OR IGNORE customers AS c SET "
                "name = ?1 WHERE c.id IN top RETURNING id, ?1",
                {"x"}),
            "3|x;");
  EXPECT_EQ(Ask("SELECT id, name FROM customers ORDER BY id"), "1|c1;2|c2;3|x;");
}

TEST_F(RouterSessionTest, OrderByOneIsThePrimaryKeyOfADelete) {
  EXPECT_EQ(client_.Script("INSERT INTO orders VALUES(1, 9, 0), (2, 1, 0);"
                           "DELETE FROM orders ORDER BY 1 LIMIT 1; SELECT id FROM orders"),
            "2;");
}

TEST_F(RouterSessionTest, AShardOfOneSlotDrawsIdsWithSmallGaps) {
  ShardMap map = EvenMap(std::vector<VolumeId>(4));
  const Slot slot = SlotOf(int64_t{7}).value();
  map.shards[0].slots = {{0, static_cast<Slot>(slot - 1)}};
  map.shards[1].slots = {{slot, slot}};
  map.shards[2].slots = {{static_cast<Slot>(slot + 1), 49151}};
  map.keys = {{"customers", "id"}, {"orders", "customer"}};
  map.version = 100;
  database_.Store(map);
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(
        client_.Script(
            "INSERT INTO customers(name) VALUES('x'); INSERT INTO orders(customer) VALUES(7)"),
        "");
  }
  EXPECT_EQ(Ask("SELECT (SELECT max(id) FROM customers) < 200, max(id) < 200 FROM orders"), "1|1;");
}

TEST_F(RouterSessionTest, AFailedStatementIsUndoneOnAllShardsAndItsTransactionGoesOn) {
  ASSERT_EQ(client_.Script("BEGIN; INSERT INTO customers(id) VALUES(100)"), "");
  EXPECT_THAT(Ask("INSERT INTO customers(id, name) VALUES(1, 'a'), (2, 'b'), (3, 'c'), (7, 'bad')"),
              HasSubstr("CHECK"));
  EXPECT_EQ(client_.Script("COMMIT; SELECT id FROM customers"), "100;");
  ASSERT_EQ(client_.Script("BEGIN; INSERT INTO customers(id) VALUES(1), (2), (3)"), "");
  EXPECT_FALSE(client_.Execute("INSERT OR ROLLBACK INTO customers(id) VALUES(100)").in_transaction);
  EXPECT_EQ(Ask("SELECT id FROM customers"), "100;");
}

TEST_F(RouterSessionTest, AnAtomicRequestIsOneTransaction) {
  sql::Request request{.statements = {{"INSERT INTO customers(id) VALUES(1)"},
                                      {"INSERT INTO customers(id) VALUES(7)"},
                                      {"SELECT missing"}},
                       .is_atomic = true};
  const sql::Response failed = client_.Execute(request);
  EXPECT_EQ(TextOf(failed), "error: no such column: missing");
  EXPECT_EQ(failed.error->statement_index, 2u);
  EXPECT_FALSE(failed.in_transaction);
  request.statements.back().sql = "SELECT count(*) FROM customers";
  EXPECT_EQ(TextOf(client_.Execute(request)), "2;");
}

TEST_F(RouterSessionTest, ALostTransactionRefusesStatementsUntilItsClientEndsIt) {
  const sql::Response refused = client_.Execute(
      {.statements = {{"INSERT INTO customers(id) VALUES(1)"}}, .has_lost_transaction = true});
  EXPECT_THAT(TextOf(refused), HasSubstr("run ROLLBACK"));
  EXPECT_TRUE(refused.in_transaction && refused.is_rolled_back);
  EXPECT_THAT(Ask("COMMIT"), HasSubstr("nothing was committed"));
  EXPECT_EQ(Ask("SELECT count(*) FROM customers"), "0;");
}

TEST_F(RouterSessionTest, ChangesOfTheSchemaAreRolledBackWithTheirTransaction) {
  EXPECT_EQ(client_.Script(
                "BEGIN; CREATE TABLE x(k INT PRIMARY KEY); SAVEPOINT s; PRAGMA shard_key('x.k'); "
                "INSERT INTO x VALUES(1), (7);"
                "ROLLBACK TO s; INSERT INTO x VALUES(2); EXPLAIN SHARDS SELECT * FROM x; ROLLBACK"),
            "any shard|NULL|NULL;");
  EXPECT_EQ(Ask("SELECT * FROM x"), "error: no such table: x");
  EXPECT_EQ(client_.Script("DROP TABLE orders; CREATE TABLE orders(a); PRAGMA shard_key"),
            "customers|id;");
}

TEST_F(RouterSessionTest, ARouterNoticesThatItsCatalogIsOutdated) {
  RoutedClient other(database_.all());
  ASSERT_EQ(
      other.Script("CREATE TABLE x(k INT PRIMARY KEY); CREATE VIEW v AS SELECT 1 FROM x LIMIT 0"),
      "");
  EXPECT_EQ(Ask("SELECT * FROM x"), "");
  ASSERT_EQ(other.Ask("PRAGMA shard_key('x.k')"), "");
  EXPECT_EQ(client_.Script("BEGIN; SAVEPOINT s; INSERT INTO x VALUES(1), (7); COMMIT"), "");
  EXPECT_EQ(TextOf(database_[1].Run("SELECT * FROM x")), "7;");
  ASSERT_THAT(Ask("UPDATE x SET k = 3"), StartsWith(kRefusal));
  ASSERT_EQ(other.Script("DROP TABLE x; CREATE TABLE x(k); INSERT INTO x VALUES(1)"), "");
  EXPECT_EQ(Ask("UPDATE x SET k = 3 RETURNING k"), "3;");
}

TEST_F(RouterSessionTest, ASchemaThatBreaksARuleIsRefusedAndUndone) {
  const std::string before = Ask("SELECT sql FROM sqlite_schema") + Ask("PRAGMA shard_key");
  for (const auto& [script, reason] : std::initializer_list<std::pair<const char*, const char*>>{
           {"CREATE UNIQUE INDEX i ON customers(name)", "unique index i"},
           {"CREATE TABLE x(a, b); PRAGMA shard_key('x.a')", "give the table a primary key"},
           {"CREATE TABLE x(a, b, PRIMARY KEY(a, b)); PRAGMA shard_key('x.a')",
            "declare b of the primary key NOT NULL"},
           {"CREATE TABLE x(a, b INTEGER PRIMARY KEY); PRAGMA shard_key('x.a')", "AUTOINCREMENT"},
           {"CREATE TABLE x(a REAL PRIMARY KEY); PRAGMA shard_key('x.a')", "REAL"},
           {"CREATE TABLE x(a PRIMARY KEY); INSERT INTO x VALUES(1); PRAGMA shard_key('x.a')",
            "move the rows of x"},
           {"CREATE VIRTUAL TABLE x USING fts5(a); PRAGMA shard_key('x.a')", "always copied"},
           {"CREATE VIRTUAL TABLE x USING fts5(name, content = 'customers')",
            "must be a copied table"},
           {"CREATE TABLE x(a REFERENCES customers)", "shard x by a: give the table a primary key"},
           {"CREATE TABLE x(a REFERENCES orders)", "foreign key from x to orders"},
           {"ALTER TABLE plans ADD a REFERENCES customers", "foreign key from plans to customers"},
           {"CREATE TABLE x(a PRIMARY KEY REFERENCES plans ON UPDATE CASCADE); PRAGMA "
            "shard_key('x.a')",
            "would change a shard key"},
           {"CREATE TABLE x(a UNIQUE ON CONFLICT FAIL)", "use ABORT"},
           {"CREATE TABLE x AS SELECT * FROM customers", "create it first"},
           {"CREATE TEMP VIEW x AS SELECT 1", "temporary"},
           {"CREATE TABLE temp.x(a)", "temporary"},
           {"CREATE TRIGGER x AFTER INSERT ON orders BEGIN UPDATE customers SET name = 1 WHERE id "
            "= NEW.total; END",
            "neither OLD's nor NEW's"},
           {"CREATE TRIGGER x AFTER DELETE ON orders WHEN EXISTS(SELECT 1 FROM orders) BEGIN "
            "SELECT 1; END",
            "neither OLD's nor NEW's"},
           {"CREATE TRIGGER x AFTER INSERT ON orders BEGIN INSERT INTO customers(name) VALUES(1); "
            "END",
            "neither OLD's nor NEW's"},
           {"CREATE TRIGGER x AFTER INSERT ON orders BEGIN DELETE FROM plans; END",
            "writes the copied table plans"},
           {"CREATE TRIGGER x AFTER INSERT ON customers BEGIN INSERT INTO orders(customer) "
            "VALUES(NEW.id); END",
            "makes ids of orders"},
           {"CREATE TRIGGER x AFTER UPDATE OF name ON plans BEGIN DELETE FROM customers; END",
            "can use only copied tables"},
           {"DROP TABLE orders; ALTER TABLE plans RENAME TO orders", "which was sharded by"},
           {"CREATE TABLE x(id INTEGER PRIMARY KEY AUTOINCREMENT, k); PRAGMA shard_key('x.k'); "
            "ALTER TABLE x DROP k",
            "do without the shard key x.k"}}) {
    EXPECT_THAT(client_.Script(Text("BEGIN; ", script)),
                ::testing::AllOf(StartsWith(kRefusal), HasSubstr(reason)))
        << script;
    EXPECT_EQ(Ask("ROLLBACK"), "");
  }
  EXPECT_THAT(Ask("CREATE UNIQUE INDEX i ON customers(name)"), StartsWith(kRefusal));
  EXPECT_EQ(Ask("SELECT sql FROM sqlite_schema") + Ask("PRAGMA shard_key"), before);
  EXPECT_EQ(Ask("CREATE TRIGGER x AFTER UPDATE ON orders BEGIN UPDATE customers SET name = (SELECT "
                "name FROM plans) WHERE id = OLD.customer; END"),
            "");
}

TEST_F(RouterSessionTest, WhatDiffersByShardIsRefusedByName) {
  for (const char* sql :
       {"SELECT * FROM sqlite_sequence", "SELECT * FROM dbstat", "SELECT total_changes()",
        "PRAGMA page_count", "PRAGMA case_sensitive_like = ON", "ATTACH '' AS other",
        "SELECT * FROM customers, sqlite_schema", "INSERT INTO orders(customer) VALUES(2.5)",
        "INSERT INTO orders(customer) VALUES('2.5')"}) {
    EXPECT_THAT(Ask(sql), StartsWith(kRefusal)) << sql;
  }
  EXPECT_THAT(TextOf(client_.Execute({.statements = {{"SELECT 1"}}, .as_of_lsn = Lsn(1)})),
              StartsWith(kRefusal));
  EXPECT_THAT(Ask("DELETE FROM sextant_shards"), HasSubstr("only Sextant itself"));
  EXPECT_THAT(Ask("DROP TABLE sextant_shard_keys"), HasSubstr("belong to Sextant"));
}

TEST_F(RouterSessionTest, SettingsAndChecksReachEveryShard) {
  AddCustomers(3);
  EXPECT_EQ(Ask("INSERT INTO orders(customer) VALUES(7)"), "");
  EXPECT_THAT(Ask("PRAGMA foreign_key_check"), StartsWith("orders|"));
  EXPECT_TRUE(client_.Execute("PRAGMA foreign_keys = ON").has_state);
  for (int64_t customer = 4; customer < 20; ++customer) {
    EXPECT_THAT(Ask("INSERT INTO orders(customer) VALUES(?)", {customer}),
                HasSubstr("FOREIGN KEY"));
  }
  EXPECT_EQ(client_.Script("BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO orders(customer) "
                           "VALUES(8); INSERT INTO customers(id) VALUES(8); COMMIT;"
                           "PRAGMA user_version = 5; VACUUM; ANALYZE; PRAGMA integrity_check"),
            "ok;");
  for (TestShard* shard : database_.all())
    EXPECT_EQ(TextOf(shard->Run("PRAGMA user_version")), "5;");
}

TEST_F(RouterSessionTest, CopiesDrawTheSameRandomNumbersAndRowsOfDifferentShardsDoNot) {
  ASSERT_EQ(Ask("INSERT INTO plans VALUES(1, hex(randomblob(8)))"), "");
  for (TestShard* shard : database_.all())
    EXPECT_EQ(TextOf(shard->Run("SELECT * FROM plans")), Ask("SELECT * FROM plans"));
  AddCustomers(50);
  EXPECT_EQ(client_.Script(
                "UPDATE customers SET name = random(); SELECT count(DISTINCT name) FROM customers"),
            "50;");
}

TEST_F(RouterSessionTest, AStatementThatWouldLetCopiesDriftIsUndone) {
  ASSERT_EQ(Ask("INSERT INTO plans VALUES(1, 'z'), (2, 'a')"), "");
  database_[2].Run("CREATE INDEX other_order ON plans(name)");
  EXPECT_THAT(Ask("INSERT INTO plans(name) SELECT name FROM plans WHERE name > ''"),
              HasSubstr("keep its copies equal"));
  for (TestShard* shard : database_.all())
    EXPECT_EQ(TextOf(shard->Run("SELECT count(*) FROM plans")), "2;");
}

TEST_F(RouterSessionTest, TheGuardStopsWhatTheProofHasMissed) {
  ASSERT_EQ(client_.Script(
                "INSERT INTO customers(id) VALUES(7); BEGIN; INSERT INTO customers(id) VALUES(1)"),
            "");
  database_[1].Run(
      "CREATE TRIGGER unknown AFTER UPDATE ON customers BEGIN INSERT INTO customers(id) VALUES(0); "
      "END");
  EXPECT_THAT(Ask("UPDATE customers SET name = 'x' WHERE id = 7"),
              HasSubstr("does not own its key"));
  EXPECT_THAT(Ask("COMMIT"), HasSubstr("nothing was committed"));
  database_[1].Run(
      "CREATE TRIGGER unknown_too AFTER DELETE ON customers BEGIN INSERT INTO plans VALUES(1, 1); "
      "END");
  EXPECT_THAT(Ask("DELETE FROM customers WHERE id = 7"), HasSubstr("on one shard alone"));
  EXPECT_EQ(Ask("SELECT id, name FROM customers"), "7|NULL;");
}

TEST_F(RouterSessionTest, ParametersKeepTheirNamesAndNumbersWhereTheTextIsCut) {
  EXPECT_EQ(
      TextOf(client_.Execute(
          {.statements = {{.sql = "WITH w AS (SELECT :n) INSERT INTO customers(name, id) SELECT "
                                  "@a, * FROM w UNION SELECT @a, :n + 1 RETURNING name || @a",
                           .named_parameters = {{"n", int64_t{6}}, {"@a", "x"}}}}})),
      "xx;xx;");
  EXPECT_EQ(Ask("SELECT sum(id * ?2) + ?1 FROM customers WHERE id > ?1", {int64_t{1}, int64_t{10}}),
            "131;");
  EXPECT_EQ(Ask("SELECT * FROM customers WHERE id = ?"),
            "error: parameter ?1 was not given a value");
}

TEST_F(RouterSessionTest, AShardExplainsItsPlan) {
  EXPECT_THAT(Ask("EXPLAIN SELECT 1"), HasSubstr("ResultRow"));
  EXPECT_THAT(Ask("EXPLAIN PRAGMA foreign_keys = ON"), StartsWith(kRefusal));
}

TEST_F(RouterSessionTest, AGatherCanBeStopped) {
  AddCustomers(10);
  const sql::Statement endless{
      "WITH RECURSIVE n(i) AS (SELECT id FROM customers UNION ALL SELECT i FROM n) SELECT max(i) "
      "FROM n"};
  EXPECT_THAT(TextOf(client_.Execute(
                  {.statements = {endless}, .max_execution_time = absl::Milliseconds(1)})),
              HasSubstr("its time limit"));
  client_.session().Interrupt(absl::CancelledError("killed"));
  EXPECT_EQ(Ask(endless.sql), "error: killed");
  client_.session().Interrupt(absl::OkStatus());
  EXPECT_EQ(Ask("SELECT count(*) FROM customers"), "10;");
}

TEST(OneShardTest, KeysCanBeNamedForTablesWithRows) {
  SqliteShard shard;
  RoutedClient client({&shard});
  shard.Run("CREATE TABLE t(k PRIMARY KEY)");
  shard.Run("INSERT INTO t VALUES(1), (2.5)");
  EXPECT_THAT(client.Ask("PRAGMA shard_key('t.k')"), HasSubstr("a fraction"));
  shard.Run("DELETE FROM t WHERE k = 2.5");
  EXPECT_EQ(
      client.Script("PRAGMA shard_key('t.k'); EXPLAIN SHARDS SELECT * FROM t; PRAGMA shard_check"),
      "gather|0|NULL;ok;");
  shard.Run("ALTER TABLE t RENAME TO u");
  EXPECT_THAT(client.Ask("PRAGMA shard_check"), HasSubstr("shard key t.k"));
  EXPECT_EQ(client.Script("PRAGMA drop_shard_key(t); PRAGMA shard_check"), "ok;");
  EXPECT_TRUE(IsForRouter({.sql = "SELECT 1; pragma main.Shard_Key = 't.k'", .is_script = true}));
  EXPECT_FALSE(IsForRouter({"EXPLAIN SELECT 'shards'"}));
}

}  // namespace
}  // namespace sextant::shard
