// A steady load translates and compiles nothing, and each session keeps its own foreign key checks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "frontend/dialect/database_translator.h"
#include "frontend/dialect/translate.h"
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class SwitchesTest : public ConcurrentTest {
 protected:
  SwitchesTest() {
    Do(b_,
       {"ALTER DATABASE SET concurrent_transactions = on, foreign_keys = on, "
        "mysql_semantics = on, mysql_isolation = on",
        "CREATE TABLE parent(id INT PRIMARY KEY, n INT)",
        "CREATE TABLE child(id INT PRIMARY KEY, parent INT REFERENCES parent)",
        "CREATE TABLE follower(id INT PRIMARY KEY, child INT REFERENCES child ON DELETE CASCADE)"});
  }

  // Returns the rows, or the error.
  static std::string Mysql(SqlClient& client, std::string_view text, bool checks) {
    const mysql::Plan plan = mysql::Translate(&text).value();
    Request request = MakeRequest({plan.sql.sql});
    request.statements[0].kind = plan.sql_kind;
    request.statements[0].mysql = {.isolation = Isolation::kRepeatableRead, .source = plan.source};
    if (plan.verb != mysql::Verb::kSelect) request.statements[0].mysql->foreign_keys = checks;
    const Answer answer = client.Run(request);
    return answer.ok() ? answer.rows() : answer.message();
  }

  // Another commit makes it catch up, read on a second connection, and be replayed at its end.
  void Transact(int id, bool checks) {
    const auto run = [&](const std::string& sql) { return Mysql(a_, sql, checks); };
    Do(a_, {"BEGIN"});
    run("SELECT count(*) FROM parent");
    EXPECT_EQ(run(Text("INSERT INTO parent VALUES (", id, ", 0), (", id + 1, ", 0)")), "");
    EXPECT_EQ(run(Text("INSERT INTO child VALUES (", id, ", ", id, ")")), "");
    EXPECT_EQ(Mysql(b_, Text("UPDATE t SET v = ", id, " WHERE id = 1"), checks), "");
    EXPECT_EQ(run(Text("UPDATE parent SET n = n + 1 WHERE id >= ", id)), "");
    EXPECT_EQ(run(Text("DELETE FROM parent WHERE id = ", id + 1)), "");
    EXPECT_EQ(run(Text("SELECT n FROM parent WHERE id >= ", id)), "1;");
    EXPECT_EQ(Mysql(b_, Text("UPDATE t SET v = ", id + 1, " WHERE id = 1"), checks), "");
    Do(a_, {"COMMIT"});
  }

  static std::pair<uint64_t, uint64_t> Counts() {
    return {mysql::DatabaseTranslator::translations(), StatementCache::compilations()};
  }
};

TEST_F(SwitchesTest, ASteadyLoadTranslatesAndCompilesNothing) {
  int id = 100;
  for (const bool checks : {false, true}) {
    for (int i = 0; i < 4; ++i) Transact(id += 2, checks);
    const auto before = Counts();
    const uint64_t replays = totals().replays;
    for (int i = 0; i < 5; ++i) Transact(id += 2, checks);
    EXPECT_EQ(Counts(), before) << "checks: " << checks;
    EXPECT_GE(totals().replays, replays + 10);
  }
}

TEST_F(SwitchesTest, TranslationsOutlastASwitch) {
  EXPECT_EQ(Mysql(a_, "INSERT INTO child VALUES (11, 99)", /*checks=*/false), "");
  const auto before = Counts();
  EXPECT_THAT(Mysql(a_, "INSERT INTO child VALUES (12, 99)", /*checks=*/true),
              HasSubstr("foreign key constraint fails"));
  EXPECT_EQ(Counts().first, before.first);
  EXPECT_GT(Counts().second, before.second);
}

TEST_F(SwitchesTest, NoSessionInheritsTheSwitchOfAnother) {
  int id = 0;
  for (const char* sql : {"PRAGMA foreign_keys", "SELECT * FROM pragma_foreign_keys"}) {
    for (int i = 0; i < 2; ++i) {
      EXPECT_EQ(Mysql(a_, Text("INSERT INTO child VALUES (", ++id, ", 99)"), /*checks=*/false), "");
      EXPECT_EQ(Do(b_, {sql}), "1;") << sql;
    }
  }
  EXPECT_EQ(Mysql(a_, "INSERT INTO child VALUES (10, 99)", /*checks=*/false), "");
  EXPECT_THAT(b_.Run("INSERT INTO child VALUES(11, 99)").message(), HasSubstr("FOREIGN KEY"));
  Do(b_, {"PRAGMA foreign_keys = OFF"});
  EXPECT_THAT(Mysql(b_, "INSERT INTO child VALUES (11, 99)", /*checks=*/true),
              HasSubstr("foreign"));
  EXPECT_EQ(Do(b_, {"INSERT INTO child VALUES(11, 99)", "PRAGMA foreign_keys"}), "0;");
}

TEST_F(SwitchesTest, AStatementKeepsItsChecksAfterAReplayHasSwitchedThemOff) {
  Do(b_, {"INSERT INTO child VALUES(1, NULL)", "INSERT INTO follower VALUES(1, 1)"});
  Do(a_, {"BEGIN"});
  EXPECT_EQ(Mysql(a_, "DELETE FROM child WHERE id = 1", /*checks=*/true), "");
  Do(b_, {"UPDATE t SET v = 0"});
  EXPECT_THAT(Mysql(a_, "INSERT INTO child SELECT id, 99 FROM t", /*checks=*/true),
              HasSubstr("foreign key constraint fails"));
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT count(*) FROM follower"}), "0;");
}

}  // namespace
}  // namespace sextant::sql
