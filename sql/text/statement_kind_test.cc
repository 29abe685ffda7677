// What statements may do, by their words.
#include "sql/text/statement_kind.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace sextant::sql {
namespace {

TEST(Classify, ReadsMayGoAnywhere) {
  for (const char* sql : {"SELECT 1", " \n-- DELETE it\n/* DROP */ select 'insert'", "values(1)",
                          "EXPLAIN DELETE FROM t", "WITH a AS (SELECT 1) SELECT * FROM a",
                          "PRAGMA table_info(t)", "PRAGMA foreign_keys", ""}) {
    EXPECT_FALSE(Classify(sql).may_change) << sql;
    EXPECT_FALSE(Classify(sql).needs_writer) << sql;
    EXPECT_FALSE(Classify(sql).may_commit) << sql;
  }
}

TEST(Classify, WritesNeedTheWriter) {
  for (const char* sql : {"INSERT INTO t VALUES(1)", "create table t(a)", "VACUUM",
                          "WITH a AS (SELECT 1) INSERT INTO t SELECT * FROM a",
                          "PRAGMA user_version = 3", "pragma main.user_version(3)",
                          "PRAGMA case_sensitive_like(1)", "PRAGMA optimize", "selectt"}) {
    EXPECT_TRUE(Classify(sql).may_change) << sql;
    EXPECT_TRUE(Classify(sql).needs_writer) << sql;
  }
}

TEST(Classify, TransactionsBeginAtTheWriterUnlessTheyOnlyRead) {
  EXPECT_TRUE(Classify("BEGIN").needs_writer);
  EXPECT_FALSE(Classify("BEGIN").may_change);
  EXPECT_FALSE(Classify("BEGIN TRANSACTION READ ONLY").needs_writer);
  EXPECT_TRUE(Classify("SAVEPOINT a").needs_writer);
  EXPECT_TRUE(Classify("COMMIT").may_commit);
  EXPECT_TRUE(Classify("COMMIT").may_change);
  EXPECT_FALSE(Classify("ROLLBACK").may_commit);
  EXPECT_FALSE(Classify("ROLLBACK").may_change);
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
    for (const char* sql : c.sqls) kinds.push_back(Classify(sql));
    EXPECT_EQ(MayHaveCommitted(c.in_transaction, kinds), c.may_have) << c.sqls.front();
  }
  EXPECT_TRUE(MayHaveCommitted(true, {ClassifyScript("ROLLBACK; INSERT INTO t VALUES(1)")}));
  EXPECT_FALSE(MayHaveCommitted(true, {ClassifyScript("INSERT INTO t VALUES(1); SELECT 2")}));
}

TEST(IsOpenAfter, FollowsTheTransaction) {
  const auto after = [](bool in_transaction, const char* sql, bool is_script = false) {
    return IsOpenAfter(in_transaction, {is_script ? ClassifyScript(sql) : Classify(sql)});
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

TEST(Classify, SkipsWhatSqliteSkips) {
  for (const std::string start : {"", "\xEF\xBB\xBF", " \xEF\xBB\xBF\xEF\xBB\xBF", ";;",
                                  "/* SELECT */", "-- x\n;\xEF\xBB\xBF"}) {
    EXPECT_EQ(Classify(start + "commit").verb, Verb::kCommit) << start;
    EXPECT_EQ(Classify(start + "END TRANSACTION").verb, Verb::kCommit) << start;
    EXPECT_EQ(Classify(start + "RELEASE s").verb, Verb::kRelease) << start;
    EXPECT_EQ(Classify(start + "ROLLBACK").verb, Verb::kRollback) << start;
    EXPECT_EQ(Classify(start).verb, Verb::kEmpty) << start;
  }
}

TEST(Classify, WhatIsNotRecognizedMayHaveCommitted) {
  for (const char* sql : {"COMMITS", "\xC2\xA0 COMMIT", "(SELECT 1)", "'x'", "WITH", "WITH a AS (",
                          "WITH a AS (SELECT 1) COMMIT", "WITH ) SELECT 1"}) {
    EXPECT_TRUE(MayHaveCommitted(true, {Classify(sql)})) << sql;
    EXPECT_TRUE(MayHaveCommitted(true, {ClassifyScript(std::string("SELECT 1;") + sql)})) << sql;
    EXPECT_TRUE(Classify(sql).needs_writer) << sql;
  }
}

TEST(Classify, CommentsStringsAndNamesAreNotKeywords) {
  const std::string long_comment = "/*" + std::string(1000, ' ') + "*/";
  EXPECT_EQ(Classify("ROLLBACK /* to be safe */").verb, Verb::kRollback);
  EXPECT_EQ(Classify("ROLLBACK; TO").verb, Verb::kRollback);
  EXPECT_EQ(Classify("ROLLBACK TRANSACTION t" + long_comment + "TO s").verb, Verb::kRollbackTo);
  EXPECT_TRUE(Classify("BEGIN -- only once").needs_writer);
  EXPECT_FALSE(Classify("BEGIN READONLY").needs_writer);
  EXPECT_TRUE(Classify("PRAGMA" + long_comment + "\"optimize\"").may_change);
  EXPECT_TRUE(Classify("PRAGMA user_version(1) -- table_info").may_change);
  EXPECT_EQ(
      Classify("WITH replace(a) AS (VALUES(1)) SELECT replace(a, ')', 'delete') FROM replace").verb,
      Verb::kSelect);
  EXPECT_EQ(Classify("WITH a AS (SELECT (1)), b AS MATERIALIZED (SELECT 2) DELETE FROM t").verb,
            Verb::kDelete);
  // Taken for the start of a transaction, this would let the client repeat the INSERT.
  EXPECT_TRUE(MayHaveCommitted(
      false, {ClassifyScript("SELECT 'begin'"), Classify("INSERT INTO t VALUES(1)")}));
  for (const char* script : {"SELECT CASE 1 WHEN 1 THEN 2 END; ROLLBACK TO s",
                             "CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END; SELECT 'commit'"}) {
    EXPECT_TRUE(IsOpenAfter(true, {ClassifyScript(script)})) << script;
    EXPECT_FALSE(MayHaveCommitted(true, {ClassifyScript(script)})) << script;
  }
}

TEST(AsksOwnWrites, KnowsTheFunctions) {
  EXPECT_TRUE(AsksOwnWrites("SELECT 1, Last_Insert_Rowid()"));
  EXPECT_TRUE(AsksOwnWrites("SELECT total_changes()"));
  EXPECT_FALSE(AsksOwnWrites("SELECT a FROM t"));
}

TEST(Classify, ScriptsAreReadStatementByStatement) {
  EXPECT_FALSE(ClassifyScript("SELECT 1; SELECT 2").may_change);
  EXPECT_FALSE(ClassifyScript("BEGIN READ ONLY; SELECT 1").needs_writer);
  EXPECT_TRUE(ClassifyScript("BEGIN; SELECT 1").needs_writer);
  EXPECT_TRUE(ClassifyScript("SELECT 1; UPDATE t SET a = 1").may_change);
  EXPECT_TRUE(ClassifyScript("SELECT 1; COMMIT").may_commit);
  EXPECT_FALSE(ClassifyScript("UPDATE t SET a = 1").may_commit);
}

}  // namespace
}  // namespace sextant::sql
