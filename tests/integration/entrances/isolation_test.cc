// Checks of what a user may reach: roles, the table of users, and the state of other sessions.
#include <string>
#include <utility>

#include "tests/integration/entrances/entrance_testing.h"

namespace sextant::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST_P(EveryEntrance, AReaderCannotWrite) {
  const std::string contents =
      "SELECT count(*), sum(length(body)), (SELECT group_concat(sql) FROM sqlite_schema), "
      "(SELECT * FROM pragma_user_version), (SELECT * FROM pragma_schema_version) FROM note";
  const Answer before = cluster_.Sql(contents);
  ASSERT_THAT(before, Succeeds());
  // A reader node may say that it does not write before it looks at the role.
  const Refusal refusal =
      entrance_.writes() ? Refusal{"may not write", "PERMISSION_DENIED", "SQLITE_ERROR", "1142"}
                         : Refusal{""};
  const auto reader = Connect(kReader);
  for (const char* sql :
       {"INSERT INTO note VALUES(2, 'x')", "UPDATE note SET body = 'changed'", "DELETE FROM note",
        "REPLACE INTO note VALUES(1, 'x')", "INSERT INTO note VALUES(2, 'x') RETURNING id",
        "WITH n AS (SELECT 2) INSERT INTO note SELECT *, 'x' FROM n",
        "/* SELECT */ DELETE FROM note", "CREATE TABLE made(a)", "CREATE INDEX made ON note(body)",
        "ALTER TABLE note ADD COLUMN a", "DROP TABLE like_users", "PRAGMA user_version = 5",
        "ANALYZE", "VACUUM"}) {
    EXPECT_THAT(reader->Run(sql), IsRefused(refusal)) << sql;
  }
  EXPECT_EQ(reader->Run("SELECT body FROM note WHERE id = 1").text(), "first;");
  EXPECT_EQ(cluster_.Sql(contents).text(), before.text());
  EXPECT_EQ(Connect(kWriter)->Run(Insert(NewId())).ok(), entrance_.writes());
}

const Refusal kUsersAreClosed{"_sextant_user", "PERMISSION_DENIED", "SQLITE_AUTH", "1142"};

TEST_P(EveryEntrance, NobodyReadsTheUsers) {
  for (const char* user : {kReader, kAdmin}) {
    const auto connection = Connect(user);
    for (const char* sql :
         {"SELECT * FROM _sextant_user", "SELECT count(*) FROM main.`_SEXTANT_USER`",
          ("SELECT name, role, hex(sha1) FROM (SELECT 1 name, 1 role, 1 sha1) "
           "NATURAL FULL JOIN _sextant_user"),
          "SELECT 1 FROM (SELECT 'ada' name, 'admin' role) JOIN _sextant_user USING(name, role)",
          "SELECT ('ada', 'admin', x'', x'') IN _sextant_user"}) {
      EXPECT_THAT(connection->Run(sql), IsRefused(kUsersAreClosed)) << user << ": " << sql;
    }
  }
}

TEST_P(EveryEntrance, NobodyCopiesOrChangesTheUsers) {
  const auto admin = Connect(kAdmin);
  for (const char* sql :
       {"INSERT INTO like_users SELECT * FROM _sextant_user",
        "CREATE TABLE copied AS SELECT * FROM _sextant_user",
        "CREATE TEMP TABLE copied AS SELECT name FROM (SELECT 1 name) NATURAL FULL JOIN "
        "_sextant_user",
        "VACUUM INTO (SELECT json_extract('{}', group_concat(name || ':' || role)) "
        "FROM _sextant_user)",
        "UPDATE _sextant_user SET role = 'admin' WHERE name = 'nobody'",
        "DELETE FROM _sextant_user WHERE name = 'nobody'"}) {
    const Answer answer = admin->Run(sql);
    EXPECT_THAT(answer, IsRefused(entrance_.writes() ? kUsersAreClosed : Refusal{""})) << sql;
    EXPECT_THAT(answer.message, Not(HasSubstr("ada:admin"))) << sql;
  }
  EXPECT_EQ(cluster_.Sql("SELECT count(*) FROM like_users").text(), "0;");
}

TEST_P(EveryEntrance, OnlyListedVirtualTablesExist) {
  const auto reader = Connect(kReader);
  for (const char* table : {"sqlite_stmt", "sqlite_dbpage"}) {
    EXPECT_THAT(reader->Run(Text("SELECT * FROM ", table)),
                IsRefused({"no such table", "INVALID_ARGUMENT", "SQLITE_ERROR", "1146"}));
  }
  const std::string unlisted =
      "SELECT name FROM pragma_module_list WHERE name NOT LIKE 'pragma%' "
      "AND name NOT LIKE 'information_schema.%' AND name NOT IN ("
      "'dbstat', 'fts3', 'fts3tokenize', 'fts4', 'fts4aux', 'fts5', 'fts5vocab', 'geopoly', "
      "'json_each', 'json_tree', 'rtree', 'rtree_i32')";
  EXPECT_EQ(reader->Run(unlisted).text(), "");
  const std::string users =
      "SELECT count(*) FROM `information_schema.COLUMNS` WHERE TABLE_NAME = '_sextant_user'";
  EXPECT_EQ(reader->Run(users).text(), "0;");
  EXPECT_EQ(reader->Run("SELECT sum(value) FROM json_each('[1, 2]')").text(), "3;");
}

TEST_P(WritingEntrance, NobodyTakesAReservedName) {
  const auto admin = Connect(kAdmin);
  for (const char* sql :
       {"CREATE TABLE _sextant_x(a)", "CREATE TABLE `_SEXTANT_x` AS SELECT 1",
        "CREATE VIEW _sextant_x AS SELECT 1", "CREATE INDEX _sextant_x ON note(body)",
        "CREATE VIRTUAL TABLE _sextant_x USING fts5(a)",
        "ALTER TABLE like_users RENAME TO _sextant_x"}) {
    ASSERT_THAT(admin->Run(sql),
                IsRefused({"is reserved", "PERMISSION_DENIED", "SQLITE_AUTH", "1142"}))
        << sql;
  }
}

// Which pooled connection the next user gets is not known, so these checks repeat.
constexpr int kRepeats = 3;

// One setting at a time: a connection that is discarded for one setting would hide the others.
TEST_P(EveryEntrance, NoSettingReachesTheNextUser) {
  const std::pair<const char*, const char*> kSettings[] = {
      {"PRAGMA temp.user_version = 77", "PRAGMA temp.user_version"},
      {"PRAGMA temp.application_id = 77", "PRAGMA temp.application_id"},
      {"PRAGMA recursive_triggers = 1", "PRAGMA recursive_triggers"},
      {"PRAGMA max_execution_time = 77000", "PRAGMA max_execution_time"},
      {"CREATE TEMP TABLE mine(a)", "SELECT count(*) FROM sqlite_temp_schema"}};
  for (const auto& [set, get] : kSettings) {
    {
      const auto first = Connect(kWriter);
      const Answer made = first->Run(set);
      // A reader node refuses to write, also to the temporary database.
      if (entrance_.writes()) {
        ASSERT_THAT(made, Succeeds()) << set;
      }
      if (made.ok() && entrance_.has_sessions()) {
        EXPECT_THAT(first->Run(get).text(), Not("0;")) << set;
      }
      EXPECT_EQ(Connect(kOtherWriter)->Run(get).text(), "0;") << "beside " << set;
    }
    for (int i = 0; i < kRepeats; ++i) {
      const auto next = Connect(kOtherWriter);
      // At an edge, a transaction that can write goes to the writer and other reads to the reader.
      if (i == 0 && entrance_.node == Node::kEdge) {
        ASSERT_THAT(next->Run("BEGIN"), Succeeds());
      }
      EXPECT_EQ(next->Run(get).text(), "0;") << "after " << set;
    }
  }
}

TEST_P(WritingEntrance, NoCountOfChangesReachesTheNextUser) {
  for (int i = 0; i < kRepeats; ++i) {
    const int64_t id = NewId();
    EXPECT_EQ(Connect(kWriter)->Run(Insert(id)).last_insert_rowid, id);
    // The first statement of the next user does not name the functions.
    const auto next = Connect(kOtherWriter);
    const Answer ignored = next->Run("INSERT OR IGNORE INTO note VALUES(1, 'ignored')");
    ASSERT_THAT(ignored, Succeeds());
    EXPECT_EQ(ignored.last_insert_rowid, 0);
    if (entrance_.has_sessions()) {
      ASSERT_THAT(next->Run("BEGIN"), Succeeds());
    }
    EXPECT_EQ(next->Run("SELECT last_insert_rowid(), changes(), total_changes()").text(), "0|0|0;");
  }
}

}  // namespace
}  // namespace sextant::testing
