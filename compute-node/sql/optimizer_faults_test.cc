// Queries that SQLite 3.40 answers wrongly unless some of its optimizations are off.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ostream>

#include "compute-node/sql/connection.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/query.h"

namespace sextant::sql {
namespace {

struct Fault {
  const char* name;
  const char* data;
  const char* query;
  const char* answer;
};

void PrintTo(const Fault& fault, std::ostream* out) { *out << fault.name; }

constexpr Fault kFaults[] = {
    {"JoinOverAnIndexOnAnExpression",
     "CREATE TABLE users(id INTEGER PRIMARY KEY, email TEXT, born INT);"
     "CREATE INDEX by_email ON users(lower(email));"
     "CREATE TABLE visits(email TEXT);"
     "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 100)"
     "  INSERT INTO users SELECT 1000 + i, 'User' || i || '@Example.org', 1980 FROM n;"
     "INSERT INTO visits SELECT u.email FROM users AS u, (SELECT 1 FROM users LIMIT 20);"
     "ANALYZE",
     "SELECT count(*) FROM visits JOIN users ON lower(users.email) = lower(visits.email)"
     "  WHERE born > 1900",
     "2000\n"},
    {"RangeBehindAListInAnIndex",
     "CREATE TABLE events(tenant TEXT, kind INT, day INT NOT NULL, PRIMARY KEY(tenant, kind, day));"
     "WITH n(i) AS (VALUES(0) UNION ALL SELECT i + 1 FROM n WHERE i < 1997)"
     "  INSERT INTO events SELECT 'other' || (i / 10), i / 6, i FROM n;"
     "INSERT INTO events VALUES('acme', 234, 6), ('acme', 345, 7);"
     "ANALYZE",
     "SELECT * FROM events WHERE tenant = 'acme' AND kind IN (235, 345) AND day <= 3", ""},
    {"NewestFirstBehindAnUnusedLeftJoin",
     "CREATE TABLE countries(id INTEGER PRIMARY KEY, name TEXT);"
     "CREATE TABLE authors(id INTEGER PRIMARY KEY, country INT);"
     "CREATE TABLE posts(id INTEGER PRIMARY KEY, author INT);"
     "INSERT INTO authors VALUES(7, 1);"
     "INSERT INTO posts VALUES(1, 7), (2, 7), (3, 7), (4, 7)",
     "SELECT posts.id FROM authors LEFT JOIN countries ON countries.id = authors.country"
     "  JOIN posts ON posts.author = authors.id WHERE authors.id = 7"
     "  ORDER BY posts.id DESC LIMIT 2",
     "4\n3\n"},
    // Without the + they are unsorted, in 3.53 too; docs/reference/sql.md names this way around it.
    {"TextsThatEqualOneNumber",
     "CREATE TABLE a(k INTEGER PRIMARY KEY, x INT); INSERT INTO a VALUES(1, 2);"
     "CREATE TABLE c(k TEXT PRIMARY KEY); INSERT INTO c VALUES('2'), ('02'), ('2.0')",
     "SELECT c.k FROM a JOIN c ON c.k = a.x WHERE a.k = 1 ORDER BY +c.k", "02\n2\n2.0\n"},
};

class OptimizerFaultsTest : public ::testing::TestWithParam<Fault> {};

TEST_P(OptimizerFaultsTest, IsAnsweredRightly) {
  MemoryVolume volume;
  VolumeVfs vfs(&volume);
  auto connection = Connection::Open(vfs, {});
  ASSERT_TRUE(connection.ok()) << connection.status();
  (*connection)->file().SetHoldsWriteLock(true);
  ASSERT_EQ(Query((*connection)->db(), GetParam().data), "");
  EXPECT_EQ(Query((*connection)->db(), GetParam().query), GetParam().answer);
  // What another statement has switched off is on again, and no more than that.
  PreparedStatement window;
  ASSERT_EQ((*connection)->statements().Prepare("SELECT count(*) OVER ()", &window), SQLITE_OK);
  PreparedStatement plain;
  ASSERT_EQ((*connection)->statements().Prepare("SELECT 1", &plain), SQLITE_OK);
  EXPECT_EQ(Query((*connection)->db(), GetParam().query), GetParam().answer);
}

// SQLite 3.40 takes the average when the first rows are changed, and misses others.
TEST(OptimizerFaults, RowsAreFoundBeforeAnyIsChanged) {
  MemoryVolume volume;
  VolumeVfs vfs(&volume);
  auto connection = Connection::Open(vfs, {});
  ASSERT_TRUE(connection.ok()) << connection.status();
  (*connection)->file().SetHoldsWriteLock(true);
  sqlite3* const db = (*connection)->db();
  ASSERT_EQ(Query(db,
                  "CREATE TABLE users(id INTEGER PRIMARY KEY, banned INT, score INT);"
                  "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 40)"
                  "  INSERT INTO users SELECT i, i <= 10, iif(i <= 10, 1000, i) FROM n"),
            "");
  for (const char* sql :
       {"UPDATE users SET score = 0 WHERE banned OR score < (SELECT avg(score) FROM users);",
        "UPDATE users SET score = iif(banned, 1000, id)",
        "DELETE FROM users WHERE banned OR score < (SELECT avg(score) FROM users) -- all"}) {
    PreparedStatement statement;
    ASSERT_EQ((*connection)->statements().Prepare(sql, &statement), SQLITE_OK) << sql;
    EXPECT_EQ(sqlite3_step(statement.get()), SQLITE_DONE) << sqlite3_errmsg(db);
    EXPECT_EQ(sqlite3_changes(db), 40) << sql;
  }
}

TEST(OptimizerFaults, StatementsAreReusedAllTheSame) {
  MemoryVolume volume;
  VolumeVfs vfs(&volume);
  auto connection = Connection::Open(vfs, {});
  ASSERT_TRUE(connection.ok()) << connection.status();
  for (int runs = 0; runs < 3; ++runs) {
    PreparedStatement statement;
    ASSERT_EQ((*connection)->statements().Prepare("SELECT 1", &statement), SQLITE_OK);
    EXPECT_EQ(sqlite3_stmt_status(statement.get(), SQLITE_STMTSTATUS_RUN, 0), runs);
    EXPECT_EQ(sqlite3_step(statement.get()), SQLITE_ROW);
  }
}

INSTANTIATE_TEST_SUITE_P(Queries, OptimizerFaultsTest, ::testing::ValuesIn(kFaults),
                         [](const auto& fault) { return std::string(fault.param.name); });

}  // namespace
}  // namespace sextant::sql
