// What SQL cannot reach: the table of users, reserved names, and what other sessions left behind.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/auth/user_table.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/program_check.h"
#include "compute-node/sql/guards/table_references.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/query.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class SchemaGuardTest : public ::testing::Test {
 protected:
  SchemaGuardTest() {
    Unguarded(Text(auth::kMakeUserTable,
                   "; INSERT INTO _sextant_user VALUES('ada', 'admin', x'01', x'02');"
                   "CREATE TABLE c(name TEXT, role TEXT, sha256 BLOB, sha1 BLOB)"));
  }
  ~SchemaGuardTest() override { executor_.Stop(); }

  // Runs SQL that an earlier release would have let pass. Returns the LSN of its commit.
  Lsn Unguarded(const std::string& sql) {
    VolumeVfs vfs(&volume_);
    const auto connection = Connection::Open(vfs, {});
    SEXTANT_CHECK(connection.ok());
    (*connection)->file().SetHoldsWriteLock(true);
    EXPECT_EQ(Query((*connection)->db(), sql), "");
    return (*connection)->file().last_commit();
  }
  // Both alone and in a script, which are compiled in different ways.
  static void ExpectDenied(SqlClient& client, const std::string& sql, const char* why) {
    for (const Answer& answer : {client.Run(sql), client.Script("SELECT 1 WHERE 0;" + sql)}) {
      ASSERT_FALSE(answer.ok()) << sql;
      EXPECT_EQ(answer.error->code, absl::StatusCode::kPermissionDenied) << sql;
      EXPECT_THAT(answer.message(), HasSubstr(why)) << sql;
    }
  }

  static constexpr char kJoin[] =
      "SELECT name FROM (SELECT 1 name) NATURAL FULL JOIN _sextant_user";
  MemoryVolume volume_{{.keeps_versions = true}};
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, {.threads = 2}};
};

TEST_F(SchemaGuardTest, NoStatementNamesTheTableOfUsers) {
  SqlClient client(executor_);
  for (const char* table : {"_sextant_user", "\"_SEXTANT_user\"", "'_sextant_user'",
                            "main.[_sextant_user]", "'main'/**/.`_sextant_user`"}) {
    for (const char* start :
         {"SELECT name FROM (SELECT 1 name) NATURAL FULL JOIN ",
          "SELECT 1 FROM c AS window JOIN c d ON (1, 2) = (1, 2), ",
          "SELECT 1 WHERE (1, 2, 3, 4) IN ",
          "SELECT 1 FROM c NATURAL JOIN (SELECT 1) NATURAL JOIN ", "INSERT INTO c SELECT * FROM ",
          "UPDATE c SET role = 1 FROM c AS d NATURAL JOIN ", "EXPLAIN INSERT INTO c SELECT * FROM ",
          "CREATE TABLE d AS SELECT 1 FROM c NATURAL JOIN ", "CREATE VIEW v AS SELECT 1 FROM c, ",
          "CREATE TEMP VIEW v AS SELECT 1 FROM ", "DELETE FROM ", "DROP TABLE "}) {
      ExpectDenied(client, Text(start, table), "_sextant_user is closed");
    }
  }
  for (const char* sql :
       {"SELECT 1 FROM (('_sextant_user') JOIN (SELECT 'ada' name) USING(name))",
        "SELECT 1 FROM (SELECT 'ada' name), '_sextant_user' USING(name)",
        "VACUUM INTO (SELECT json_extract('{}', name) FROM _sextant_user)",
        "VACUUM main INTO (SELECT json_extract('{}', name) FROM _sextant_user)",
        "CREATE TRIGGER t AFTER DELETE ON c BEGIN INSERT INTO c SELECT * FROM _sextant_user; END",
        "CREATE TRIGGER t AFTER INSERT ON _sextant_user BEGIN SELECT 1; END",
        "CREATE VIEW v AS SELECT '_sextant_user'", "CREATE TABLE f(name REFERENCES _sextant_user)",
        "ALTER TABLE c ADD COLUMN who REFERENCES '_sextant_user'(name)",
        "CREATE VIRTUAL TABLE f USING fts5(name, content='_sextant_user')",
        "CREATE INDEX i ON _sextant_user(sha1)", "ALTER TABLE _sextant_user RENAME TO x"}) {
    ExpectDenied(client, sql, "_sextant_user is closed");
  }
}

TEST_F(SchemaGuardTest, TheNameIsAValueAndTheWholeDatabaseCanBeMaintained) {
  SqlClient client(executor_);
  EXPECT_EQ(client
                .Run("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN "
                     "('_sextant_user', '_sextant_user') AND name IS DISTINCT FROM '_sextant_user'")
                .rows(),
            "c;");
  EXPECT_EQ(client.Run("SELECT count(*) FROM pragma_table_info('_sextant_user')").rows(), "4;");
  EXPECT_EQ(client.Run("INSERT INTO c(name, role) VALUES('a', '_sextant_user')").message(), "");
  EXPECT_EQ(client.Script("ANALYZE; SELECT tbl FROM sqlite_stat1").rows(), "c;");
  EXPECT_EQ(client.Script("VACUUM; VACUUM main; PRAGMA integrity_check").rows(), "ok;");
}

// The connection has read the schema before these objects exist, so only the program shows them.
TEST_F(SchemaGuardTest, AProgramThatOpensTheTableIsRefusedWhateverItsTextSays) {
  SqlClient client(executor_);
  client.Run("PRAGMA recursive_triggers = ON");  // it keeps its connection
  Unguarded(Text("CREATE VIEW v AS ", kJoin,
                 "; CREATE VIEW by_index AS SELECT 1 FROM (SELECT 'ada' name) JOIN _sextant_user "
                 "USING(name); CREATE TABLE t(a); CREATE TRIGGER copy AFTER INSERT ON t BEGIN "
                 "INSERT INTO c SELECT * FROM _sextant_user; END"));
  for (const char* sql : {"SELECT *, '_sextant' FROM v", "SELECT *, '_sextant' FROM by_index",
                          "INSERT INTO t VALUES('_sextant')"}) {
    ExpectDenied(client, sql, "_sextant_user is closed");
  }
}

std::string RandomFrom(Prng& prng, int depth) {
  const auto pick = [&](const std::vector<std::string>& texts) {
    return texts[prng.Below(texts.size())];
  };
  std::string from;
  for (uint64_t i = 0, items = prng.Between(1, 3); i < items; ++i) {
    if (i > 0) from += pick({",", " JOIN ", " CROSS JOIN ", " LEFT OUTER JOIN ", " FULL JOIN "});
    const std::string inner = depth > 0 ? RandomFrom(prng, depth - 1) : "c";
    from += pick({"c", "c", "c", "json_each('[1]', '$')", "(VALUES(1), (2))", "(" + inner + ")",
                  "(SELECT 1 FROM " + inner + " ORDER BY 1)",
                  "(WITH w AS (SELECT 1) SELECT 1 FROM w UNION SELECT 2 FROM " + inner + ")",
                  pick({"", "main.", "'main' . "}) +
                      pick({"_sextant_user", "'_SEXTANT_USER'", "[_sextant_user]"})});
    from +=
        pick({"", "", " window", " AS 'from'", " \"where\"", " offset", " /* ) */", " AS filter"});
    if (i > 0)
      from += pick(
          {"", " USING(name)", " ON (1, 2) IS DISTINCT FROM (SELECT 1, 2)", " ON 1 IN (1, 2)"});
  }
  return from;
}

TEST(TableReferencesTest, FindsEveryTableThatSqliteOpens) {
  InitializeSqlite();
  sqlite3* db = nullptr;
  ASSERT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  ASSERT_EQ(Query(db, Text(auth::kMakeUserTable, "; CREATE TABLE c(name)")), "");
  Prng prng(1);
  int opened = 0;
  for (int i = 0; i < 3000; ++i) {
    const std::string sql = "SELECT 1 FROM " + RandomFrom(prng, 2);
    bool opens = false;
    if (OpensTable(db, sql, auth::kUserTable, &opens) != SQLITE_OK || !opens) continue;
    ++opened;
    ASSERT_THAT(TableReferences(sql), ::testing::Contains(auth::kUserTable)) << sql;
  }
  EXPECT_GT(opened, 200);
  sqlite3_close(db);
}

TEST_F(SchemaGuardTest, WhatManagesUsersIsNotCachedForOthers) {
  SqlClient client(executor_);
  Request request = MakeRequest({kJoin});
  request.manages_users = true;
  EXPECT_EQ(client.Run(request).rows(), "1;ada;");
  ExpectDenied(client, kJoin, "is closed");
}

TEST_F(SchemaGuardTest, ObjectsOfAnEarlierReleaseAreClosedAlsoInThePast) {
  const Lsn then = Unguarded(
      Text("CREATE VIEW outer_view AS SELECT name FROM \"a\"\"b\"; CREATE VIEW [a\"b] AS ", kJoin,
           "; CREATE VIRTUAL TABLE f USING fts5(name, content=outer_view);"
           "CREATE TABLE child(name REFERENCES _sextant_user);"
           "CREATE TRIGGER copy AFTER INSERT ON child BEGIN "
           "INSERT INTO c SELECT * FROM _sextant_user; END"));
  SqlClient client(executor_);
  for (const char* sql :
       {"SELECT * FROM outer_view", "SELECT * FROM 'a\"b'", "SELECT * FROM f",
        "ALTER TABLE f RENAME TO g", "INSERT INTO child VALUES(1)", "PRAGMA foreign_key_check",
        "CREATE VIRTUAL TABLE g USING fts4(name, content=\"outer_view\")"}) {
    ExpectDenied(client, sql, "refers to the table _sextant_user");
  }
  EXPECT_TRUE(client.Script("BEGIN; DROP VIEW outer_view; SELECT 1; ROLLBACK").ok());
  ExpectDenied(client, "SELECT * FROM outer_view", "drop outer_view");

  EXPECT_EQ(client
                .Script("DROP TABLE f; DROP VIEW outer_view; DROP VIEW [a\"b]; DROP TABLE child;"
                        "CREATE VIEW outer_view AS SELECT 'new'")
                .message(),
            "");
  Request past = MakeRequest({"SELECT * FROM outer_view"});
  EXPECT_EQ(client.Run(past).rows(), "new;");
  past.as_of_lsn = then;
  EXPECT_THAT(client.Run(past).message(), HasSubstr("refers to the table"));
  EXPECT_EQ(client.Run("SELECT * FROM outer_view").rows(), "new;");
}

TEST_F(SchemaGuardTest, NothingGetsAReservedName) {
  SqlClient client(executor_);
  client.Script("CREATE VIRTUAL TABLE f USING fts5(a); CREATE TEMP TABLE t(a); ATTACH '' AS other");
  for (const char* sql :
       {"CREATE TABLE _sextant_x(a)", "CREATE TABLE IF NOT EXISTS \"_Sextant_X\" AS SELECT 1",
        "CREATE TEMP TABLE _sextant_x(a)", "CREATE TABLE other.'_sextant_x'(a)",
        "CREATE VIEW [_sextant_x] AS SELECT 1", "CREATE INDEX `_sextant_x` ON c(name)",
        "CREATE TRIGGER _sextant_x AFTER INSERT ON c BEGIN SELECT 1; END",
        "CREATE TEMP TRIGGER _sextant_x AFTER INSERT ON c BEGIN SELECT 1; END",
        "CREATE VIRTUAL TABLE _sextant USING fts5(a)", "ALTER TABLE f RENAME TO _sextant",
        "ALTER TABLE main.c RENAME/**/TO '_SEXTANT_x'", "ALTER TABLE t RENAME TO _sextant_user"}) {
    ExpectDenied(client, sql, "is reserved");
  }
  EXPECT_EQ(client
                .Script("CREATE TABLE _sextants(_sextant_a); "
                        "ALTER TABLE _sextants RENAME _sextant_a TO _sextant_b")
                .message(),
            "");
}

TEST_F(SchemaGuardTest, AReservedNameOfAnEarlierReleaseKeepsWorking) {
  Unguarded("CREATE TABLE _sextant_x(a); CREATE INDEX _sextant_i ON _sextant_x(a)");
  SqlClient client(executor_);
  const std::string create = "CREATE TABLE IF NOT EXISTS _sextant_x(a)";
  const Answer answer = client.Script(
      create +
      "; INSERT INTO _sextant_x VALUES(1); ALTER TABLE _sextant_x ADD COLUMN b DEFAULT 2;"
      "CREATE INDEX i ON _sextant_x(b); VACUUM; SELECT * FROM _sextant_x");
  EXPECT_EQ(answer.message() + answer.rows(), "1|2;");
  EXPECT_EQ(client.Run(create).message(), "");
  EXPECT_EQ(client.Run("ALTER TABLE _sextant_x RENAME TO x").message(), "");
  ExpectDenied(client, create, "is reserved");
}

TEST_F(SchemaGuardTest, NothingOfASessionReachesTheNextOne) {
  for (const char* setting : {"temp.user_version", "temp.application_id", "temp.cache_size",
                              "recursive_triggers", "analysis_limit"}) {
    SqlClient first(executor_), next(executor_);
    const std::string before = next.Run(Text("PRAGMA ", setting)).rows();
    EXPECT_EQ(first.Run(Text("PRAGMA ", setting, " = 77")).message(), "");
    EXPECT_EQ(next.Run(Text("PRAGMA ", setting)).rows(), before) << setting;
    EXPECT_NE(first.Run(Text("PRAGMA ", setting)).rows(), before) << setting;
  }
  SqlClient client(executor_);
  for (const char* table : {"sqlite_stmt", "sqlite_dbpage"}) {
    EXPECT_THAT(client.Run(Text("SELECT * FROM ", table)).message(), HasSubstr("no such table"));
  }
  Request pointer = MakeRequest({"SELECT fts3_tokenizer(?)"});
  pointer.statements[0].parameters = {std::string("simple")};
  EXPECT_THAT(client.Run(pointer).message(), HasSubstr("not authorized"));
}

}  // namespace
}  // namespace sextant::sql
