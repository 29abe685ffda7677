// What statements may do, by their words.
#include "common/sql/statement_kind.h"

#include <gtest/gtest.h>

namespace sextant::client {
namespace {

TEST(KindOf, ReadsMayGoAnywhere) {
  for (const char* sql : {"SELECT 1", " \n-- DELETE it\n/* DROP */ select 'insert'", "values(1)",
                          "EXPLAIN DELETE FROM t", "WITH a AS (SELECT 1) SELECT * FROM a",
                          "PRAGMA table_info(t)", "PRAGMA foreign_keys", ""}) {
    EXPECT_FALSE(KindOf(sql, false).may_change) << sql;
    EXPECT_FALSE(KindOf(sql, false).needs_writer) << sql;
    EXPECT_FALSE(KindOf(sql, false).may_commit) << sql;
  }
}

TEST(KindOf, WritesNeedTheWriter) {
  for (const char* sql : {"INSERT INTO t VALUES(1)", "create table t(a)", "VACUUM",
                          "WITH a AS (SELECT 1) INSERT INTO t SELECT * FROM a",
                          "PRAGMA user_version = 3", "pragma main.user_version(3)",
                          "PRAGMA case_sensitive_like(1)", "PRAGMA optimize", "selectt"}) {
    EXPECT_TRUE(KindOf(sql, false).may_change) << sql;
    EXPECT_TRUE(KindOf(sql, false).needs_writer) << sql;
  }
}

TEST(KindOf, TransactionsBeginAtTheWriterUnlessTheyOnlyRead) {
  EXPECT_TRUE(KindOf("BEGIN", false).needs_writer);
  EXPECT_FALSE(KindOf("BEGIN", false).may_change);
  EXPECT_FALSE(KindOf("BEGIN TRANSACTION READ ONLY", false).needs_writer);
  EXPECT_TRUE(KindOf("SAVEPOINT a", false).needs_writer);
  EXPECT_TRUE(KindOf("COMMIT", false).may_commit);
  EXPECT_TRUE(KindOf("COMMIT", false).may_change);
  EXPECT_FALSE(KindOf("ROLLBACK", false).may_commit);
  EXPECT_FALSE(KindOf("ROLLBACK", false).may_change);
}

TEST(MayHaveCommitted, FollowsTheTransaction) {
  struct Case {
    bool in_transaction;
    std::vector<const char*> sqls;
    bool may_have;
  };
  for (const Case& c : std::vector<Case>{
           {true, {"INSERT INTO t VALUES(1)", "SELECT 1"}, false},
           {true, {"ROLLBACK", "SELECT 1"}, false},
           {true, {"ROLLBACK", "INSERT INTO t VALUES(1)", "SELECT 1"}, true},
           {true, {"rollback transaction to s", "INSERT INTO t VALUES(1)"}, false},
           {true, {"ROLLBACK", "BEGIN", "INSERT INTO t VALUES(1)"}, false},
           {true, {"RELEASE s"}, true},
           {true, {"END"}, true},
           {false, {"SELECT 1"}, false},
           {false, {"INSERT INTO t VALUES(1)"}, true},
           {false, {"BEGIN", "INSERT INTO t VALUES(1)"}, false},
           {false, {"BEGIN", "INSERT INTO t VALUES(1)", "COMMIT"}, true},
           {false, {"SAVEPOINT s", "INSERT INTO t VALUES(1)", "ROLLBACK", "DROP TABLE t"}, true}}) {
    std::vector<StatementKind> kinds;
    for (const char* sql : c.sqls) kinds.push_back(KindOf(sql, false));
    EXPECT_EQ(MayHaveCommitted(c.in_transaction, kinds), c.may_have) << c.sqls.front();
  }
  EXPECT_TRUE(MayHaveCommitted(true, {KindOf("ROLLBACK; INSERT INTO t VALUES(1)", true)}));
  EXPECT_FALSE(MayHaveCommitted(true, {KindOf("INSERT INTO t VALUES(1); SELECT 2", true)}));
}

TEST(IsOpenAfter, FollowsTheTransaction) {
  const auto after = [](bool in_transaction, const char* sql, bool is_script = false) {
    return IsOpenAfter(in_transaction, {KindOf(sql, is_script)});
  };
  EXPECT_TRUE(after(false, "BEGIN"));
  EXPECT_TRUE(after(false, "SAVEPOINT s"));
  EXPECT_TRUE(after(true, "INSERT INTO t VALUES(1)"));
  EXPECT_TRUE(after(true, "ROLLBACK TO s"));
  EXPECT_TRUE(after(true, "RELEASE s")) << "it may be an inner one";
  EXPECT_FALSE(after(false, "INSERT INTO t VALUES(1)"));
  EXPECT_FALSE(after(true, "ROLLBACK"));
  EXPECT_FALSE(after(true, "END"));
  EXPECT_FALSE(after(false, "BEGIN; DROP TABLE t; COMMIT", true));
  EXPECT_TRUE(after(false, "COMMIT; BEGIN; DROP TABLE t", true));
}

TEST(AsksOwnWrites, KnowsTheFunctions) {
  EXPECT_TRUE(AsksOwnWrites("SELECT 1, Last_Insert_Rowid()"));
  EXPECT_TRUE(AsksOwnWrites("SELECT total_changes()"));
  EXPECT_FALSE(AsksOwnWrites("SELECT a FROM t"));
}

TEST(KindOf, ScriptsAreReadWordByWord) {
  EXPECT_FALSE(KindOf("SELECT 1; SELECT 2", true).may_change);
  EXPECT_FALSE(KindOf("BEGIN READ ONLY; SELECT 1", true).needs_writer);
  EXPECT_TRUE(KindOf("BEGIN; SELECT 1", true).needs_writer);
  EXPECT_TRUE(KindOf("SELECT 1; UPDATE t SET a = 1", true).may_change);
  EXPECT_TRUE(KindOf("SELECT 1; COMMIT", true).may_commit);
  EXPECT_FALSE(KindOf("UPDATE t SET a = 1", true).may_commit);
}

}  // namespace
}  // namespace sextant::client
