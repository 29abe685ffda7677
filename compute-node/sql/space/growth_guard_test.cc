// A growing database stops at a page of another engine, and at nothing that Sextant leaves behind.
#include "compute-node/sql/space/growth_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "backup/files/foreign_page_finder.h"
#include "common/auth/user_table.h"
#include "common/base/prng.h"
#include "common/page/scratch.h"
#include "compute-node/sql/shard/prepared_commit.h"
#include "sql/request/database_settings.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/shard_map.h"
#include "sql/sqlite/page_one.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class GrowthGuardTest : public ::testing::Test {
 protected:
  explicit GrowthGuardTest(uint32_t page_bytes = 4096)
      : volume_({.page_bytes = page_bytes, .pages = 1 << 16}) {}

  compute::PageRef Page(PageNo page) {
    return *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
  }
  PageNo End() { return PageNo(DatabasePages(Page(kPageOne)->bytes)); }
  void Put(PageNo page, std::string bytes) {
    bytes.resize(volume_.geometry().page_bytes);
    ASSERT_OK(volume_.Append({{page, Page(page), bytes}}));
  }
  void Must(const std::string& sql) { ASSERT_EQ(client_.Script(sql).message(), "") << sql; }
  // A page at a time. Returns the first error.
  std::string GrowTo(PageNo end) {
    while (End() < end) {
      const Answer answer = client_.Run("INSERT INTO t VALUES(randomblob(3000))");
      if (!answer.ok()) return answer.message();
      ++rows_;
    }
    return "";
  }
  // Its record has several pages, which look like nothing that SQLite writes.
  void Prepare() {
    std::vector<compute::PageWrite> writes;
    for (PageNo page = End(); writes.size() < 4; page = page.Next()) {
      writes.push_back({page, Page(page), std::string(4096, 'p')});
    }
    PreparedCommit commit{.home_volume = VolumeId(uint64_t{1} << 40),
                          .volume = VolumeId(uint64_t{1} << 41)};
    ASSERT_OK(AppendPrepare(volume_, writes, &commit));
  }

  MemoryVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, {.threads = 1}};
  SqlClient client_{executor_};
  int rows_ = 0;
};

TEST_F(GrowthGuardTest, SmallCommitsStopAtThePageUntilItIsFreed) {
  Must("CREATE TABLE t(a)");
  Put(PageNo(20), "engine data");
  EXPECT_THAT(GrowTo(PageNo(30)),
              ::testing::AllOf(HasSubstr("page 20, which holds data of another"),
                               HasSubstr("Volume::Free")));
  EXPECT_TRUE(Page(PageNo(20))->bytes.starts_with("engine data"));
  EXPECT_EQ(client_.Script("SELECT count(*) FROM t; PRAGMA integrity_check").rows(),
            Text(rows_, ";ok;"));
  Must("DELETE FROM t WHERE rowid = 1; INSERT INTO t VALUES('it still fits')");
  Put(PageNo(20), "");
  EXPECT_EQ(GrowTo(PageNo(30)), "");
}

TEST_F(GrowthGuardTest, AVolumeThatIsBeingImportedOnlyCountsItsObjects) {
  Put(PageNo(backup::kImportNotePage), std::string(backup::kImportNote));
  for (const char* sql :
       {auth::kHasUserTable, kHasSettingsTable, shard::kHasMap,
        "SELECT count(*) FROM main.sqlite_schema", "select COUNT( * )\nfrom main.sqlite_schema"}) {
    EXPECT_EQ(client_.Run(sql).rows(), "0;") << sql;
  }
  for (const char* sql :
       {"SELECT name FROM main.sqlite_schema", "SELECT count(*) FROM t",
        "SELECT count(*) FROM main.sqlite_schema UNION SELECT name FROM sqlite_schema",
        "CREATE TABLE t(a)"}) {
    EXPECT_THAT(client_.Run(sql).message(), HasSubstr(backup::kImportIsUnfinished)) << sql;
  }
}

TEST_F(GrowthGuardTest, APageThatIsAddedAndFreedWithoutAWriteCounts) {
  Must("CREATE TABLE t(a)");
  Put(PageNo(100), "engine data");
  const Answer answer =
      client_.Script("BEGIN; INSERT INTO t VALUES(zeroblob(1000000)); DELETE FROM t; COMMIT");
  EXPECT_THAT(answer.message(), HasSubstr("page 100,"));
  EXPECT_EQ(End(), PageNo(2));
}

TEST_F(GrowthGuardTest, ANewPageIsForeignEvenIfItLooksLikeAnOverflowPage) {
  Must("CREATE TABLE t(a)");
  Put(PageNo(5), std::string(100, '\0') + "engine data");
  EXPECT_THAT(client_.Run("INSERT INTO t VALUES(zeroblob(99999))").message(), HasSubstr("page 5,"));
}

TEST_F(GrowthGuardTest, ScratchPagesAndAnInterruptedImportPass) {
  Must("CREATE TABLE t(a); CREATE INDEX i ON t(a); INSERT INTO t VALUES(randomblob(50000))");
  const PageNo end = End();
  Put(kPageOne, "");  // an import writes it last
  Put(end + 3, "x" + page::ScratchMark());
  SqlExecutor later(&volume_, &write_lock_, {.threads = 1});
  SqlClient client(later);
  ASSERT_EQ(client.Run("CREATE TABLE t(a)").message(), "");
  while (End() < end + 10) {
    ASSERT_EQ(client.Run("INSERT INTO t VALUES(randomblob(3000))").message(), "");
  }
}

TEST_F(GrowthGuardTest, AnAbortedFirstSplitLeavesNothingInTheWay) {
  Must("CREATE TABLE t(a)");
  Prepare();
  ASSERT_OK(AppendOutcome(volume_, {}));
  EXPECT_EQ(GrowTo(PageNo(30)), "");
}

TEST_F(GrowthGuardTest, AShardGrowsOverItsPreparedCommits) {
  Must(Text("CREATE TABLE t(a); ", shard::kDecisionsDefinition));
  Prepare();
  ASSERT_OK(AppendOutcome(volume_, {{PageNo(1), Lsn(), true, Page(PageNo(1))->bytes}}));
  EXPECT_EQ(GrowTo(PageNo(30)), "");
}

class RegrowthTest : public GrowthGuardTest,
                     public ::testing::WithParamInterface<std::tuple<uint32_t, const char*>> {
 protected:
  RegrowthTest() : GrowthGuardTest(std::get<0>(GetParam())) {}
};

INSTANTIATE_TEST_SUITE_P(Layouts, RegrowthTest,
                         ::testing::Combine(::testing::Values(512, 4096),
                                            ::testing::Values("NONE", "FULL", "INCREMENTAL")));

TEST_P(RegrowthTest, TheLeftoversOfAShrunkDatabasePass) {
  Must(Text("PRAGMA auto_vacuum = ", std::get<1>(GetParam()),
            "; CREATE TABLE t(a, b); CREATE INDEX i ON t(b)"));
  Prng prng(7);
  int shrinks = 0;
  for (int step = 0; step < 300 && !HasFailure(); ++step) {
    const std::string insert =
        Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ",
             prng.Next() % 30, ") INSERT INTO t SELECT randomblob(", prng.Next() % 9000,
             "), hex(randomblob(", prng.Next() % 700, ")) FROM n;");
    const std::string removal = Text("DELETE FROM t WHERE rowid % 4 <> ", prng.Next() % 5, ";");
    const std::vector<std::string> choices = {insert,
                                              insert,
                                              insert,
                                              removal,
                                              "VACUUM",
                                              "PRAGMA incremental_vacuum",
                                              Text("BEGIN;", insert, removal, "COMMIT")};
    const PageNo before = End();
    Must(choices[prng.Next() % choices.size()]);
    if (End() < before) ++shrinks;
  }
  EXPECT_GT(shrinks, 10);
}

}  // namespace
}  // namespace sextant::sql
