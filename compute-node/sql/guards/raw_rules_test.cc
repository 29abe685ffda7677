// SQL on a raw volume manages users and settings, and cannot reach the pages of others.
#include "compute-node/sql/guards/raw_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "common/auth/user_table.h"
#include "common/raw/layout.h"
#include "compute-node/sql/shard/prepared_commit.h"
#include "compute-node/sql/space/free_pages.h"
#include "compute-node/sql/staging/replace_database.h"
#include "sql/sqlite/page_one.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/query.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class RawRulesTest : public ::testing::Test {
 protected:
  static constexpr PageNo kFirstOfOthers{raw::kSystemBytes / 4096};

  // The session has a connection from before the mark.
  RawRulesTest() {
    EXPECT_EQ(client_.Run("PRAGMA user_version = 0").message(), "");
    std::string header = Page(kPageOne)->bytes;
    raw::MarkAsRaw(&header);
    EXPECT_OK(volume_.Append({{kPageOne, Page(kPageOne), header}}));
  }
  compute::PageRef Page(PageNo page) {
    return *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
  }
  Answer ManageUsers(const std::string& sql) {
    Request request = MakeRequest({sql});
    request.manages_users = true;
    return client_.Run(request);
  }

  MemoryVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, {.threads = 1}};
  SqlClient client_{executor_};
};

TEST_F(RawRulesTest, StatementsThatWouldStoreSomethingAreRefused) {
  const Lsn before = volume_.head();
  for (const char* sql :
       {"CREATE TABLE t(a)", "CREATE TABLE t AS SELECT 1", "CREATE VIEW v AS SELECT 1",
        "CREATE VIRTUAL TABLE f USING fts5(a)", "VACUUM", "/**/ vacuum main", "ANALYZE",
        "PRAGMA user_version = 3", "PRAGMA main.application_id(3)", "PRAGMA auto_vacuum = FULL",
        "PRAGMA incremental_vacuum"}) {
    EXPECT_THAT(client_.Run(sql).message(), HasSubstr("this database is a raw volume")) << sql;
  }
  EXPECT_EQ(volume_.head(), before);
}

TEST_F(RawRulesTest, UsersSettingsAndQueriesWork) {
  EXPECT_EQ(ManageUsers(auth::kMakeUserTable).message(), "");
  EXPECT_EQ(ManageUsers("INSERT INTO _sextant_user VALUES('ada', 'admin', x'', x'')").message(),
            "");
  for (const char* sql : {"CREATE INDEX i ON _sextant_user(role)",
                          "CREATE TRIGGER g AFTER INSERT ON _sextant_user BEGIN SELECT 1; END"}) {
    EXPECT_THAT(ManageUsers(sql).message(), HasSubstr("raw volume")) << sql;
  }
  for (const char* sql :
       {"ALTER DATABASE SET foreign_keys = on", "SELECT 1", "PRAGMA user_version",
        "SELECT * FROM json_each('[1]'), dbstat", "CREATE TEMP TABLE mine(a PRIMARY KEY)"}) {
    EXPECT_EQ(client_.Run(sql).message(), "") << sql;
  }
  EXPECT_TRUE(raw::IsRawHeader(Page(kPageOne)->bytes));
}

TEST_F(RawRulesTest, WithoutTheAuthorizerNoCommitLeavesItsPagesOrRemovesTheMark) {
  VolumeVfs vfs(&volume_);
  const std::unique_ptr<Connection> connection = *Connection::Open(vfs, {});
  connection->file().SetHoldsWriteLock(true);
  sqlite3* const db = connection->db();
  sqlite3_set_authorizer(db, nullptr, nullptr);
  ASSERT_EQ(Query(db, "CREATE TABLE t(a); INSERT INTO t VALUES(randomblob(4000000))"), "");
  while (Query(db, "INSERT INTO t VALUES(randomblob(3000))").empty()) {
    ASSERT_LE(DatabasePages(Page(kPageOne)->bytes), kFirstOfOthers.value());
  }
  EXPECT_THAT(connection->file().TakeError().message(), HasSubstr("may take 4MiB"));
  EXPECT_EQ(DatabasePages(Page(kPageOne)->bytes), kFirstOfOthers.value());
  EXPECT_THAT(Query(db, "DELETE FROM t; VACUUM"), HasSubstr("error"));
  EXPECT_TRUE(raw::IsRawHeader(Page(kPageOne)->bytes));
  EXPECT_THAT(volume_.PagesChangedAfter(Lsn()), ::testing::Each(::testing::Lt(kFirstOfOthers)));
}

TEST_F(RawRulesTest, NothingIsStoredBehindTheDatabase) {
  const auto is_refused = testing::StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("raw"));
  PreparedCommit commit;
  EXPECT_THAT(AppendPrepare(volume_, {}, &commit).status(), is_refused);
  EXPECT_THAT(ReplaceDatabase(volume_, {}, {.timeout = absl::Minutes(1)}).status(), is_refused);
}

// An engine may store a copy of the pages of a SQL volume.
TEST_F(RawRulesTest, TheEraserIgnoresATruncationNoteAmongThePagesOfOthers) {
  const auto read = [this](PageNo page) { return Page(page); };
  const PageNo data = kFirstOfOthers + 100;
  ASSERT_OK(volume_.Append({{data, Page(data), std::string(4096, 'x')}}));
  ASSERT_OK(volume_.Append(*WriteTruncationNote({kFirstOfOthers, kFirstOfOthers + 2000}, read)));
  FreePages pages(&volume_, [this](Lsn after) { return volume_.PagesChangedAfter(after); });
  EXPECT_EQ(*pages.Find({.settled = volume_.head(), .min_bytes = 1}), FreePages::Found::kNothing);
}

}  // namespace
}  // namespace sextant::sql
