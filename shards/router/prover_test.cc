// The contract with SQLite's bytecode, which is no stable interface. Run it first with a new
// version: what must not be proved guards the results, and what must be proved guards the speed.
#include "shards/router/prover.h"

#include <gtest/gtest.h>

#include "shards/router/local_db.h"
#include "shards/router/opcodes.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

constexpr char kProverSchema[] = R"(
  CREATE TABLE a(k INTEGER PRIMARY KEY, x INT, r REAL);
  CREATE TABLE b(i INT NOT NULL, k INT DEFAULT 9, x INT, PRIMARY KEY(i, k));
  CREATE TABLE t(k TEXT PRIMARY KEY, x);
  CREATE TABLE g(k INT PRIMARY KEY, x INT, same AS (k), y INT NOT NULL);
  CREATE UNIQUE INDEX some ON g(k, x) WHERE x > 0;
  CREATE TABLE c(k INTEGER PRIMARY KEY, x);
  CREATE VIEW top AS SELECT * FROM a ORDER BY x LIMIT 3;
  CREATE VIEW ranked AS SELECT k, rank() OVER (ORDER BY x) n FROM a;
  CREATE VIEW own AS SELECT k, rank() OVER (PARTITION BY k ORDER BY x) n FROM b;
  PRAGMA shard_key('a.k, b.k, t.k, g.k'))";

constexpr const char* kReadsOfManyKeys[] = {
    "SELECT * FROM top WHERE k = 1",
    "SELECT * FROM ranked WHERE k = 1",
    "SELECT * FROM a LEFT JOIN c ON a.k = 1",
    "SELECT * FROM b RIGHT JOIN a ON a.k = b.k AND a.k = 1",
    "SELECT * FROM a WHERE k = 1 OR x = 1",
    "SELECT * FROM a WHERE k = 1 AND x < (SELECT avg(x) FROM a)",
    "SELECT * FROM a WHERE k = 1 AND x IN (SELECT x FROM b)",
    "SELECT * FROM a WHERE k = 1 AND 1 IN (SELECT k FROM b WHERE x = 2)",
    "SELECT * FROM c WHERE x IN (SELECT k FROM a)",
    "SELECT * FROM c WHERE x NOT IN (SELECT k FROM t)",
    "SELECT * FROM c WHERE (x, k) NOT IN (SELECT k, i FROM b)",
    "SELECT NULL IN (SELECT k FROM a)",
    "SELECT 1 FROM c NATURAL JOIN a",
    "SELECT * FROM a WHERE k = 1 UNION ALL SELECT * FROM a WHERE k = 2",
    "SELECT * FROM a WHERE k = CASE WHEN random() > 0 THEN 1 ELSE 2 END",
    "SELECT * FROM a WHERE k = coalesce(NULL, 2, 1) OR k = 1",
    "SELECT * FROM a p, a q WHERE p.k = 1 AND q.k = p.x",
    "SELECT * FROM a p, a q WHERE p.k = 1 AND q.k = -p.k",
    "SELECT * FROM a p, a q WHERE p.k = 1 AND q.k = (p.k = 1) + 1",
    "SELECT * FROM a p, a q WHERE p.k = 1 AND q.k = (p.k IN (5, 6, 7))",
    "SELECT * FROM a p, a q WHERE p.k = 1 AND q.k = EXISTS(SELECT 1 FROM c)",
    "SELECT * FROM a WHERE k = (SELECT count(*) FROM b WHERE k = 1)",
    "SELECT * FROM a WHERE k IN (SELECT row_number() OVER () FROM b WHERE k = 1)",
    "SELECT * FROM a WHERE k IN (SELECT lag(k, 1, 2) OVER (ORDER BY i) FROM b WHERE k = 1)",
    "SELECT * FROM a WHERE k IN (SELECT nth_value(x, 2) OVER (ORDER BY i) FROM b WHERE k = 1)",
    "SELECT * FROM a WHERE k IN (SELECT x FROM b WHERE k = 1 GROUP BY x ORDER BY count(*) LIMIT 2)",
    "SELECT * FROM a WHERE k IN (SELECT k FROM b WHERE k = 1 UNION SELECT 2 ORDER BY 1 LIMIT 5)",
    "SELECT * FROM a WHERE k IN (SELECT value FROM json_each('[1, 2]'))",
    ("WITH RECURSIVE n(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM n LIMIT 5) SELECT * FROM n JOIN "
     "a USING(k)"),
    ("WITH m AS MATERIALIZED (SELECT x FROM b WHERE k = 1) SELECT * FROM m p, m q, a WHERE a.k = "
     "q.x"),
    "SELECT * FROM t WHERE k LIKE '1'",
    "SELECT * FROM t WHERE k GLOB '1*'",
    "SELECT * FROM t WHERE k = CAST('1' AS INT)",
    "SELECT * FROM t WHERE k = x'00ff' OR k = x'00fe'",
    "SELECT * FROM t WHERE k IN (x'41', CAST(x'41' AS TEXT))",
    "SELECT * FROM t WHERE k >= x'01'",
    "SELECT * FROM t WHERE k = x'01' || 'a'",
    "SELECT * FROM t, c WHERE t.k = CAST(c.x AS BLOB)",
    "SELECT * FROM t, c WHERE t.k = replace('c'.'x', '-', '')",
    "SELECT * FROM t WHERE k = CAST(random() AS TEXT)",
    "SELECT * FROM t WHERE k = ifnull(NULL, (SELECT x FROM c))",
    "SELECT * FROM a WHERE k >= 1 AND k <= 1 + 1",
    "SELECT * FROM b WHERE (k, i) >= (1, 1)",
    "SELECT * FROM b WHERE (k, i) BETWEEN (1, 1) AND (2, 1)",
    "SELECT * FROM a WHERE k >= 1 AND k <= (SELECT max(i) FROM b WHERE k = 1)",
    "SELECT * FROM b WHERE k >= 1 AND k <= (SELECT 2) ORDER BY k DESC",
    "SELECT * FROM b WHERE k = 1 AND (x IS NOT NULL OR EXISTS(SELECT 1 FROM a WHERE x = 2))",
    "SELECT * FROM g, a WHERE g.k = 1 AND a.k = g.y",
    "SELECT min(k) FROM a WHERE k > 1",
    "SELECT count(*) FROM a",
    "SELECT DISTINCT k FROM b"};

constexpr const char* kRefusedWrites[] = {
    "INSERT INTO b(i) VALUES(1)",
    "INSERT INTO b VALUES(1, 2, 3) RETURNING (SELECT x FROM a WHERE k = 1)",
    "INSERT INTO a VALUES(1, 1, 1) ON CONFLICT DO UPDATE SET k = k + 1",
    "INSERT INTO a VALUES(1,2,1) ON CONFLICT DO UPDATE SET x=(SELECT x FROM b WHERE k=excluded.x)",
    "INSERT INTO c VALUES(1, 2) ON CONFLICT DO UPDATE SET x = (SELECT x FROM a WHERE k = 1)",
    "DELETE FROM a WHERE x > 1 RETURNING (SELECT count(*) FROM b)",
    "UPDATE a SET k = k + 1 WHERE k = 1",
    "UPDATE a SET k = NULL WHERE k = 1",
    "UPDATE a SET rowid = 2 WHERE k = 1",
    "UPDATE a SET (x, k) = (SELECT 1, 2) WHERE k = 1",
    "UPDATE a SET x = b.x FROM b WHERE a.k = 1",
    "UPDATE a SET x = count(*) FROM c WHERE c.k = a.x",
    "UPDATE a SET x = row_number() OVER () FROM c WHERE c.k = a.x",
    "UPDATE a SET x = c.x FROM c WHERE c.k = a.x LIMIT 1",
    "UPDATE a SET x = c.x FROM c WHERE a.k = (SELECT k FROM b WHERE x = c.x)",
    "UPDATE a SET x = c.x FROM c WHERE a.k = (SELECT b.k FROM c d JOIN t b ON b.k = d.x)",
    "UPDATE a SET x = c.x FROM c WHERE c.k = a.x AND c.x IN (SELECT x FROM b)",
    "UPDATE a SET x = c.x FROM c WHERE c.k = a.x RETURNING (SELECT count(*) FROM b)",
    "UPDATE a SET x = z.x FROM top z WHERE z.k = a.k",
    "UPDATE a SET x = z.n FROM ranked z WHERE z.k = a.k",
    "UPDATE a SET x = z.n FROM (SELECT k, count(*) n FROM b GROUP BY x) z WHERE z.k = a.k",
    "UPDATE a SET x = z.x FROM (SELECT k, x FROM b LIMIT 1) z WHERE z.k = a.k",
    "UPDATE a SET x = z.x FROM b z WHERE z.k = a.x",
    "UPDATE a SET k = c.x FROM c WHERE c.k = a.k",
    "UPDATE t SET k = x'02' WHERE k = x'01' AND x IN (SELECT 1) RETURNING (SELECT count(*) FROM b)",
    "UPDATE a SET x = (SELECT max(x) FROM a)",
    "UPDATE a SET x = (SELECT x FROM b WHERE b.k = 1)",
    "UPDATE a SET x = (SELECT random())",
    "UPDATE a SET x = 1 RETURNING (SELECT count(*) FROM a)",
    "UPDATE OR FAIL a SET x = 1",
    "UPDATE c SET x = (SELECT x FROM a WHERE k = 1)",
    "DELETE FROM c WHERE k IN (SELECT 1 FROM t NATURAL JOIN a)"};

constexpr const char* kOfSelectedRows[] = {
    "DELETE FROM a WHERE (SELECT count(*) FROM a) > 5 RETURNING *",
    "DELETE FROM a WHERE k = (SELECT max(k) FROM a) RETURNING *",
    "DELETE FROM a WHERE k = (SELECT k FROM a ORDER BY x LIMIT 1)",
    "DELETE FROM a WHERE k IN (SELECT k FROM b ORDER BY x LIMIT 1)",
    "DELETE FROM b WHERE (k, i) IN (SELECT k, i FROM b LIMIT 1)"};

constexpr const char* kCopiesThatLeaveTheirShard[] = {
    "INSERT INTO b SELECT 1, x, k FROM a",
    "INSERT INTO b SELECT 1, k + 1, x FROM a",
    "INSERT INTO b SELECT 1, k, x FROM a LIMIT 2",
    "INSERT INTO b SELECT 1, k, x FROM top",
    "INSERT INTO b SELECT 1, k, count(*) FROM a",
    "INSERT INTO b SELECT 1, k, max(k) FROM a",
    "INSERT INTO b SELECT 1, k, x FROM a WHERE x > 0 GROUP BY x",
    "INSERT INTO b SELECT 1, k, lag(x) OVER () FROM a",
    "INSERT INTO b SELECT 1, k, x FROM a WHERE x IN (SELECT x FROM t)",
    "INSERT INTO b SELECT 1, a.k, t.x FROM a, t",
    "INSERT INTO b SELECT 1, k, x FROM a WHERE 1 UNION VALUES(1, 2, 3)",
    "INSERT INTO b SELECT 1, k, x FROM c",
    "WITH a AS (SELECT * FROM main.a LIMIT 1) INSERT INTO b SELECT 1, k, x FROM a"};

constexpr const char* kOfOneKey[] = {
    "SELECT * FROM a WHERE k = ?",
    "SELECT * FROM a WHERE k = 5000000000",
    "SELECT * FROM own WHERE k = 1",
    "SELECT * FROM t WHERE k = 'Ab' OR k = 'ab '",
    "SELECT max(i), count(*) FROM b WHERE k = -1 AND i > 3 GROUP BY x ORDER BY 2 DESC LIMIT 3",
    "SELECT * FROM a LEFT JOIN b USING(k) JOIN c ON c.k = b.x WHERE a.k = :key",
    "SELECT * FROM a WHERE k = '1' AND x IN (SELECT x FROM b WHERE k = 1)",
    "SELECT (SELECT sum(x) FROM b WHERE b.k = a.k) FROM a WHERE k = 1",
    ("SELECT DISTINCT x | 1, x || 'y', ~x, x IS TRUE, x % 2 FROM b, json_each(x) WHERE k = 1 LIMIT "
     "2 OFFSET 1"),
    "SELECT x FROM b WHERE k = 1 INTERSECT SELECT x FROM a WHERE k = 1 ORDER BY 1",
    ("SELECT ntile(2) OVER w, sum(x) OVER w FROM b WHERE k = 1 WINDOW w AS (ORDER BY x RANGE 1 "
     "PRECEDING EXCLUDE TIES)"),
    "SELECT json_group_array(x), group_concat(DISTINCT x) FILTER (WHERE i > 1) FROM b WHERE k = 1",
    "WITH m AS MATERIALIZED (SELECT k FROM b WHERE k = 1) SELECT * FROM m JOIN a USING(k)",
    "SELECT * FROM t WHERE k = x'00ff'",
    "SELECT * FROM t p, t q WHERE p.k = unhex('00' || 'ff') AND q.k = x'00FF' AND q.x = :x",
    "SELECT * FROM t WHERE k IN (CAST(x'ff' AS BLOB), CAST(x'ff' AS TEXT))",
    "SELECT * FROM t WHERE k = mysql_comparand('2024-01-06', 'datetime(3)')",
    "DELETE FROM t WHERE k = mysql_unhex(replace('00-ff', '-', ''))",
    "UPDATE b SET x = c.x FROM c WHERE c.k = b.i AND b.k = 1",
    "UPDATE t SET x = v.column2 FROM (VALUES('a', 1)) v WHERE k = v.column1",
    "UPDATE b SET x = a.x FROM a WHERE a.k = b.k AND a.k = ?",
    "UPDATE a SET x = x + 1 WHERE k = ? RETURNING x",
    "UPDATE a SET k = 1, x = 2 WHERE k = 1",
    "UPDATE b SET i = i + 1 WHERE k = 1",
    "DELETE FROM b WHERE k = 1 AND i < (SELECT max(i) FROM b WHERE k = 1)"};

constexpr const char* kOfEachShard[] = {
    "DELETE FROM a",
    "UPDATE a SET x = c.x FROM c WHERE c.k = a.x",
    "UPDATE g AS z SET x = d.x FROM c LEFT JOIN c d ON d.k = c.x WHERE c.k = z.k RETURNING x",
    "UPDATE b SET x = v.column2 FROM (VALUES(1, 2), (7, 4)) v WHERE k = v.column1",
    "WITH v(k, x) AS (VALUES(x'01', 2), (x'02', 4)) UPDATE t SET x = v.x FROM v WHERE t.k = v.k",
    "UPDATE b SET x = z.n FROM (SELECT x, count(*) n FROM c GROUP BY x) z WHERE z.x = b.i",
    "UPDATE b SET x = a.x FROM a WHERE a.k = b.k",
    "INSERT INTO b SELECT 1, k, x + 1 FROM a WHERE x > 0",
    "DELETE FROM b WHERE k IN (1, 2) OR x = 3",
    "UPDATE g SET x = random() WHERE y > 2",
    "UPDATE a SET x = (SELECT sum(x) FROM b WHERE b.k = a.k) + (SELECT max(x) FROM c)",
    "DELETE FROM a WHERE x > 1 RETURNING *",
    "UPDATE b SET x = 2 WHERE x > 1 RETURNING *",
    "DELETE FROM a WHERE NOT EXISTS(SELECT 1 FROM b WHERE b.k = a.k) RETURNING *"};

class ProverTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(client_.Script(kProverSchema), ""); }
  std::string RouteOf(const std::string& sql) {
    const std::string row = client_.Ask("EXPLAIN SHARDS " + sql);
    return row.substr(0, row.find('|'));
  }

  TestDatabase<> database_{4};
  RoutedClient client_{database_.all()};
};

TEST_F(ProverTest, IsNotFooledByReadsThatLookAsIfTheyHadOneKey) {
  for (const char* sql : kReadsOfManyKeys) {
    const std::string route = RouteOf(sql);
    EXPECT_TRUE(route == "gather" || route == "aggregate") << route << ": " << sql;
  }
}

TEST_F(ProverTest, RefusesWritesThatLeaveTheirKey) {
  for (const char* sql : kRefusedWrites) EXPECT_EQ(RouteOf(sql), "refused") << sql;
}

TEST_F(ProverTest, LeavesItToTheRouterToFindRowsThatDependOnOtherKeys) {
  for (const char* sql : kOfSelectedRows) EXPECT_EQ(RouteOf(sql), "selected rows") << sql;
}

TEST_F(ProverTest, LeavesItToTheRouterToCopyRowsThatDependOnOtherKeys) {
  for (const char* sql : kCopiesThatLeaveTheirShard) EXPECT_EQ(RouteOf(sql), "by row") << sql;
}

TEST_F(ProverTest, ProvesWhatKeepsToItsKey) {
  for (const char* sql : kOfOneKey) EXPECT_EQ(RouteOf(sql), "one key") << sql;
  for (const char* sql : kOfEachShard) EXPECT_EQ(RouteOf(sql), "each shard") << sql;
}

TEST_F(ProverTest, KnowsEveryOpcodeOfTheseReads) {
  const std::unique_ptr<LocalDb> db = *LocalDb::Open();
  const sql::Response objects = client_.Execute("SELECT sql FROM sqlite_schema WHERE sql NOT NULL");
  for (const sql::Row& row : objects.results[0].rows) {
    ASSERT_TRUE(db->Run(sql::ToText(row[0])).ok());
  }
  for (const char* sql : kReadsOfManyKeys) {
    const std::vector<Program> programs = *db->List(sql);
    for (const Instruction& one : programs[0])
      EXPECT_TRUE(FindOpcode(one.opcode).has_value()) << one.opcode << " in " << sql;
  }
}

TEST(ProveTest, WhatItDoesNotUnderstandIsNotProved) {
  const Instruction open{"OpenRead", 0, 2, 0};
  EXPECT_TRUE(Prove({open, {"Halt"}}, {2}).ok());
  EXPECT_FALSE(Prove({open, {"SeekMore", 0}, {"Halt"}}, {2}).ok());
  EXPECT_FALSE(Prove({open, {"Function", 0, 0, 1}, {"Return", 1}}, {2}).ok());
  EXPECT_FALSE(Prove({open, {"OpenEphemeral", 0}}, {2}).ok());
}

}  // namespace
}  // namespace sextant::shard
