// Statements that are said again mean what they mean by then: a session, which keeps them prepared,
// answers as a plain SQLite connection that prepares each anew.
#include <gtest/gtest.h>

#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

class ReuseTest : public SessionTest {
 protected:
  // "1|a;2|b;" of all rows.
  static std::string Plain(const std::vector<std::string>& sqls) {
    sqlite3* db = nullptr;
    SEXTANT_CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
    std::string rows;
    const auto add = [](void* to, int count, char** values, char**) {
      for (int i = 0; i < count; ++i) {
        *static_cast<std::string*>(to) +=
            Text(i > 0 ? "|" : "", values[i] != nullptr ? values[i] : "NULL");
      }
      *static_cast<std::string*>(to) += ";";
      return 0;
    };
    for (const std::string& sql : sqls) {
      EXPECT_EQ(sqlite3_exec(db, sql.c_str(), add, &rows, nullptr), SQLITE_OK)
          << sqlite3_errmsg(db);
    }
    sqlite3_close(db);
    return rows;
  }
  // Says `say` after `setup`, and again after each of `changes`.
  void ExpectSame(std::vector<std::string> setup, const std::vector<std::string>& say,
                  const std::vector<std::string>& changes) {
    std::vector<std::string> sqls = std::move(setup);
    sqls.insert(sqls.end(), say.begin(), say.end());
    for (const std::string& change : changes) {
      sqls.push_back(change);
      sqls.insert(sqls.end(), say.begin(), say.end());
    }
    SqlClient client(*executor_);
    std::string rows;
    for (const std::string& sql : sqls) {
      const Answer answer = client.Run(sql);
      EXPECT_TRUE(answer.ok()) << sql << ": " << answer.message();
      rows += answer.rows();
    }
    EXPECT_EQ(rows, Plain(sqls));
  }
};

const std::vector<std::string> kFillNote = {"INSERT INTO note VALUES('x')",
                                            "SELECT count(*) FROM note"};

TEST_F(ReuseTest, ATableHidesAnAttachedOneOfItsName) {
  ExpectSame({"ATTACH '' AS one", "ATTACH '' AS two", "CREATE TABLE two.note(a)"}, kFillNote,
             {"CREATE TABLE one.note(a)", "CREATE TABLE note(a)", "CREATE TEMP TABLE note(a)",
              "DROP TABLE temp.note", "DROP TABLE main.note", "DROP TABLE one.note"});
}

TEST_F(ReuseTest, AViewHidesAnAttachedTable) {
  ExpectSame({"ATTACH '' AS side", "CREATE TABLE side.note(a)"}, {"SELECT count(*) FROM note"},
             {"CREATE VIEW note AS SELECT 1 UNION SELECT 2", "DROP VIEW note"});
}

TEST_F(ReuseTest, WhatWasAttachedIsGone) {
  ExpectSame({"ATTACH '' AS side", "CREATE TABLE side.note(a)"}, kFillNote,
             {"CREATE TABLE main.note(a)", "DETACH side"});
}

TEST_F(ReuseTest, ATemporaryTriggerIsFired) {
  ExpectSame({"CREATE TABLE note(a)", "CREATE TABLE log(a)"},
             {"INSERT INTO note VALUES(1)", "SELECT count(*) FROM log"},
             {"CREATE TEMP TRIGGER t AFTER INSERT ON note BEGIN INSERT INTO log VALUES(1); END",
              "DROP TRIGGER t"});
}

TEST_F(ReuseTest, SettingsAreMadeAndToldEachTime) {
  ExpectSame({"PRAGMA cache_size = 5"},
             {"PRAGMA cache_size", "SELECT 'a' LIKE 'A'", "PRAGMA foreign_keys"},
             {"PRAGMA cache_size = 10", "PRAGMA cache_size = 20", "PRAGMA cache_size = 10",
              "PRAGMA case_sensitive_like = 1", "PRAGMA case_sensitive_like = 0",
              "PRAGMA case_sensitive_like = 1", "PRAGMA foreign_keys = 1",
              "PRAGMA foreign_keys = 0", "PRAGMA foreign_keys = 1"});
}

TEST_F(ReuseTest, PlansAreOfNow) {
  ExpectSame({"CREATE TABLE note(a, b)"}, {"EXPLAIN QUERY PLAN SELECT b FROM note WHERE a = 1"},
             {"CREATE INDEX by_a ON note(a)", "DROP INDEX by_a"});
}

}  // namespace
}  // namespace sextant::sql
