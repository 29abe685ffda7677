// The messages that the installed SQLite gives, and what is read from them.
#include "sql/text/sqlite_message.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string_view>

namespace sextant::sql {
namespace {

TEST(ParseSqliteMessage, KnowsTheMessagesOfThisSqlite) {
  const struct {
    const char* sql;
    Mistake mistake;
    std::string_view subject;
  } cases[] = {{"SELEC 1", Mistake::kSyntax, "SELEC"},
               {"SELECT (", Mistake::kSyntax, ""},
               {"SELECT 'no such table: ", Mistake::kSyntax, ""},
               {"SELECT * FROM u", Mistake::kNoSuchTable, ""},
               {"SELECT t.c FROM t", Mistake::kNoSuchColumn, "t.c"},
               {"SELECT [no such table: u] FROM t", Mistake::kNoSuchColumn, "no such table: u"},
               {"INSERT INTO t(c) VALUES(1)", Mistake::kNoSuchColumn, ""},
               {"SELECT f()", Mistake::kNoSuchFunction, "f"},
               {"DROP INDEX i", Mistake::kNoSuchIndex, ""},
               {"RELEASE s", Mistake::kNoSuchSavepoint, ""},
               {"SELECT a FROM t, t AS u", Mistake::kAmbiguousColumn, "a"},
               {"ALTER TABLE t ADD a", Mistake::kDuplicateColumn, ""},
               {"CREATE TABLE t(a)", Mistake::kAlreadyExists, ""},
               {"INSERT INTO t VALUES(1)", Mistake::kValueCount, ""},
               {"INSERT INTO t(a) VALUES(1, 2)", Mistake::kValueCount, ""},
               {"SELECT abs(1, 2)", Mistake::kWrongCall, "abs"},
               {"SELECT a FROM t ORDER BY sum(a)", Mistake::kWrongCall, "sum"},
               {"COMMIT", Mistake::kOther, ""}};
  sqlite3* db = nullptr;
  ASSERT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  EXPECT_EQ(sqlite3_exec(db, "CREATE TABLE t(a, b)", nullptr, nullptr, nullptr), SQLITE_OK);
  for (const auto& c : cases) {
    EXPECT_EQ(sqlite3_exec(db, c.sql, nullptr, nullptr, nullptr), SQLITE_ERROR) << c.sql;
    const SqliteMessage parsed = ParseSqliteMessage(sqlite3_errmsg(db));
    EXPECT_EQ(parsed.mistake, c.mistake) << sqlite3_errmsg(db);
    EXPECT_EQ(parsed.subject, c.subject) << sqlite3_errmsg(db);
  }
  sqlite3_close(db);
}

}  // namespace
}  // namespace sextant::sql
