// A VACUUM that exceeds one transaction: its result, and every state on the way there.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/free_pages.h"
#include "sql/changes/deriver.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/file_history.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

// It has a limit on the redo of a commit, and calls a function before each append.
class WatchedVolume final : public MemoryVolume {
 public:
  explicit WatchedVolume(uint32_t page_bytes)
      : MemoryVolume({.page_bytes = page_bytes, .pages = 1 << 16, .keeps_versions = true}) {}

  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override {
    if (bytes > max_mtr_bytes) return absl::InvalidArgumentError("split the transaction");
    return MemoryVolume::CheckAppend(bytes, pages);
  }
  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override {
    if (before_append) before_append();
    Commit& commit = commits.emplace_back();
    for (const compute::PageWrite& write : writes) commit.pages.push_back(write.page);
    absl::StatusOr<Lsn> lsn = MemoryVolume::Append(std::move(writes));
    commit.lsn = head();
    return lsn;
  }

  struct Commit {
    Lsn lsn;
    std::vector<PageNo> pages;
  };
  std::vector<Commit> commits;
  uint64_t max_mtr_bytes = UINT64_MAX;
  std::function<void()> before_append;
};

class PagesAt final : public changes::PageView {
 public:
  PagesAt(MemoryVolume* volume, Lsn lsn) : volume_(*volume), view_(*volume->OpenView(lsn)) {}
  absl::StatusOr<changes::PageBytes> Read(PageNo page) override {
    const compute::PageRef image = *volume_.ReadPage(*view_, page);
    return changes::PageBytes(image, &image->bytes);
  }

 private:
  MemoryVolume& volume_;
  const std::unique_ptr<compute::ReadView> view_;
};

// Every kind of page, and a schema of several pages. Most of the rows are then deleted.
std::string VariedDatabase() {
  std::string sql =
      "CREATE TABLE t(a, b); CREATE INDEX long_keys ON t(b); CREATE TABLE heap(a);"
      "CREATE TABLE w(k TEXT PRIMARY KEY, v) WITHOUT ROWID; CREATE VIEW v AS SELECT 1;"
      "CREATE TABLE s(i INTEGER PRIMARY KEY AUTOINCREMENT); CREATE VIRTUAL TABLE f USING fts5(x);"
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) "
      "INSERT INTO t SELECT i, hex(randomblob(iif(i % 50 = 0, 5000, i % 400))) FROM n;"
      "INSERT INTO w SELECT a || b, a FROM t; INSERT INTO heap SELECT a FROM t;"
      "INSERT INTO s VALUES(77); INSERT INTO f VALUES('some words'); PRAGMA user_version = 9;"
      "DELETE FROM t WHERE a % 5 > 1; DELETE FROM w WHERE v % 5 > 1; DELETE FROM heap WHERE a % 2;";
  for (int i = 0; i < 6; ++i) {
    sql += Text("CREATE TABLE wide", i, "(c DEFAULT '", std::string(900 * i, 'd'), "');");
  }
  return sql;
}

constexpr char kContent[] =
    "PRAGMA integrity_check; PRAGMA user_version; SELECT rowid, * FROM t; SELECT * FROM w;"
    "SELECT rowid, * FROM heap; SELECT * FROM sqlite_sequence; SELECT * FROM f('words');"
    "SELECT name, sql FROM sqlite_schema ORDER BY name";

class LargeVacuumTest : public ::testing::Test {
 protected:
  explicit LargeVacuumTest(uint32_t page_bytes = 4096) : volume_(page_bytes) {}

  std::string Must(const std::string& script) {
    const Answer answer = client_.Script(script);
    EXPECT_EQ(answer.message(), "") << script.substr(0, 100);
    return answer.rows();
  }
  void Fill(int auto_vacuum = 0) {
    Must(Text("PRAGMA auto_vacuum = ", auto_vacuum, ";", VariedDatabase()));
    content_ = Must(kContent);
    ASSERT_TRUE(content_.starts_with("ok;9;"));
    volume_.max_mtr_bytes = 64 * (volume_.geometry().page_bytes + 64);
    volume_.commits.clear();
  }
  bool HasContentAt(Lsn lsn) {
    Request request = MakeRequest({kContent}, /*is_script=*/true);
    request.as_of_lsn = lsn;
    const Answer answer = SqlClient(executor_).Run(std::move(request));
    EXPECT_EQ(answer.message(), "");
    EXPECT_EQ(answer.rows().substr(0, 200), content_.substr(0, 200));
    return answer.rows() == content_;
  }
  compute::PageRef Page(PageNo page) {
    return *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
  }
  void EraseFreePages() {
    FreePages pages(&volume_, [this](Lsn after) { return volume_.PagesChangedAfter(after); });
    const FreePages::Policy policy{.settled = volume_.head(), .min_bytes = 1};
    for (FreePages::Found found{}; (found = *pages.Find(policy)) != FreePages::Found::kNothing;) {
      if (found == FreePages::Found::kPages) {
        ASSERT_OK(pages.Erase());
      }
    }
  }

  WatchedVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, {.threads = 3}};
  SqlClient client_{executor_};
  std::string content_;
};

// The page size, and auto_vacuum before and after.
class LargeVacuumStatesTest : public LargeVacuumTest,
                              public ::testing::WithParamInterface<std::tuple<uint32_t, int, int>> {
 protected:
  LargeVacuumStatesTest() : LargeVacuumTest(std::get<0>(GetParam())) {}
};

// A crash leaves one of these commits, and readers see nothing else.
TEST_P(LargeVacuumStatesTest, EveryCommitIsAValidDatabaseWithTheSameRows) {
  const auto [page_bytes, mode_before, mode_after] = GetParam();
  Fill(mode_before);
  const uint64_t pages_before = DatabasePages(Page(kPageOne)->bytes);
  Lsn before = volume_.head();
  PagesAt start(&volume_, before);
  const auto deriver = changes::Deriver::Open(start, {}, {});
  ASSERT_OK(deriver);

  Must(Text("PRAGMA auto_vacuum = ", mode_after, "; VACUUM"));
  EXPECT_EQ(Must("PRAGMA freelist_count; PRAGMA auto_vacuum"), Text("0;", mode_after, ";"));
  const PageNo end(DatabasePages(Page(kPageOne)->bytes));
  EXPECT_LT(end.value(), pages_before);
  EXPECT_GT(volume_.commits.size(), 6u);
  for (const WatchedVolume::Commit& commit : volume_.commits) {
    ASSERT_TRUE(HasContentAt(commit.lsn)) << commit.lsn;
  }

  EraseFreePages();
  for (PageNo page = end; page < PageNo(3 * pages_before + 2000); page = page.Next()) {
    ASSERT_EQ(Page(page)->bytes, std::string(page_bytes, '\0')) << page;
  }
  sextant::testing::CountingSink sink;
  for (const WatchedVolume::Commit& commit : volume_.commits) {
    PagesAt old(&volume_, std::exchange(before, commit.lsn));
    PagesAt now(&volume_, commit.lsn);
    ASSERT_OK((*deriver)->Step(old, now, commit.pages, sink));
  }
  EXPECT_EQ(sink.rows, 0u);
  Must("UPDATE heap SET a = -1 WHERE a = 450");
  PagesAt old(&volume_, before);
  PagesAt now(&volume_, volume_.head());
  ASSERT_OK((*deriver)->Step(old, now, volume_.commits.back().pages, sink));
  EXPECT_EQ(sink.rows, 1u);
}

INSTANTIATE_TEST_SUITE_P(Formats, LargeVacuumStatesTest,
                         ::testing::Values(std::tuple(4096, 0, 0), std::tuple(512, 0, 0),
                                           std::tuple(512, 0, 2), std::tuple(512, 2, 2),
                                           std::tuple(1024, 1, 0), std::tuple(4096, 1, 1)));

TEST_F(LargeVacuumTest, ASmallDatabaseTakesOneCommit) {
  Fill();
  volume_.max_mtr_bytes = UINT64_MAX;
  Must("VACUUM");
  EXPECT_EQ(volume_.commits.size(), 1u);
}

TEST_F(LargeVacuumTest, OnlyAVacuumOfMainOutsideATransactionIsOne) {
  Fill();
  Must("ATTACH '' AS other; CREATE TABLE other.t(a); VACUUM other; VACUUM temp; EXPLAIN VACUUM");
  EXPECT_THAT(client_.Script("BEGIN; VACUUM").message(), HasSubstr("within a transaction"));
  Must("ROLLBACK");
  EXPECT_THAT(client_.Run("VACUUM INTO 'vacuum-copy'").message(), HasSubstr("refused"));
  EXPECT_TRUE(volume_.commits.empty());
  EXPECT_EQ(client_.Run("/* all */ vacuum \"MAIN\";").message(), "");
  EXPECT_THAT(client_.Run("ATTACH 'vacuum-copy' AS c").message(), HasSubstr("refused"));
  EXPECT_EQ(Must("PRAGMA cache_spill; PRAGMA cache_spill = 1"),
            Text((kDefaultLargeBytes / volume_.geometry().page_bytes) | 1, ";off;"));
  EXPECT_EQ(TempBudget().used(), 0);
}

TEST_F(LargeVacuumTest, AfterAFailureAtAnyCommitItCanBeRepeated) {
  Fill();
  for (size_t last = 0;; ++last) {
    size_t appends = 0;
    volume_.before_append = [&] {
      if (appends++ == last) volume_.FailAppends(absl::FailedPreconditionError("fenced"));
    };
    const Answer answer = client_.Run("VACUUM");
    volume_.before_append = nullptr;
    volume_.FailAppends(absl::OkStatus());
    if (answer.ok()) break;
    EXPECT_EQ(answer.message(), "VACUUM did not finish, and no row has changed: fenced");
    EraseFreePages();
    Must("INSERT INTO heap VALUES(zeroblob(50000)); DELETE FROM heap WHERE length(a) > 9");
    ASSERT_TRUE(Must(kContent) == content_) << last;
  }
  EXPECT_EQ(Must("PRAGMA freelist_count"), "0;");
  EXPECT_TRUE(HasContentAt(volume_.head()));
}

TEST_F(LargeVacuumTest, OpenTransactionsGoOn) {
  Fill();
  SqlClient reader(executor_);
  SqlClient writer(executor_);
  ASSERT_EQ(reader.Script("BEGIN READ ONLY; SELECT count(*) FROM heap").rows(), "450;");
  ASSERT_EQ(writer.Run("BEGIN CONCURRENT").message(), "");
  ASSERT_EQ(writer.Run("UPDATE heap SET a = 'new' WHERE rowid = 900").message(), "");
  Must("VACUUM");
  EXPECT_EQ(writer.Run("COMMIT").message(), "");
  EXPECT_TRUE(reader.Script(kContent).rows() == content_);
  EXPECT_EQ(Must("PRAGMA integrity_check; SELECT rowid FROM heap WHERE a = 'new'"), "ok;900;");
}

TEST_F(LargeVacuumTest, ItCanBeInterrupted) {
  Fill();
  volume_.before_append = [this] { client_.session().Interrupt(absl::CancelledError("killed")); };
  EXPECT_EQ(client_.Run("VACUUM").message(), "killed");
  EXPECT_EQ(volume_.commits.size(), 1u);
  volume_.before_append = nullptr;
  EXPECT_EQ(SqlClient(executor_).Run("CREATE TABLE later(a)").message(), "");
}

TEST_F(LargeVacuumTest, LackOfSpaceIsReportedBeforeAnythingIsWritten) {
  Fill();
  {
    const absl::Cleanup restore = [] { TempBudget().SetLimit(kDefaultTempBytes); };
    TempBudget().SetLimit(100 << 10);
    EXPECT_THAT(client_.Run("VACUUM").message(), HasSubstr("raise --sql-temp-space"));
  }
  volume_.SetRoomFor(compute::RoomUse::kReuses);
  EXPECT_THAT(client_.Run("VACUUM").message(), HasSubstr("no space on az1-a"));
  volume_.SetRoomFor(compute::RoomUse::kGrows);
  volume_.max_mtr_bytes = 20 << 10;
  EXPECT_THAT(client_.Run("VACUUM").message(), HasSubstr("exceeds --max-mtr"));
  EXPECT_TRUE(volume_.commits.empty());
  EXPECT_EQ(TempBudget().used(), 0);
}

TEST_F(LargeVacuumTest, ThePagesOfAnotherEngineAreNotOverwritten) {
  Fill();
  const PageNo other(DatabasePages(Page(kPageOne)->bytes) + 100);
  ASSERT_OK(volume_.Append({{other, Page(other), std::string(4096, 'x')}}));
  EXPECT_THAT(client_.Run("VACUUM").message(), HasSubstr("data of another engine"));
  EraseFreePages();
  EXPECT_EQ(Page(other)->bytes, std::string(4096, 'x'));
}

TEST_F(LargeVacuumTest, TheCopyIsNotHeldInMemory) {
  Must("CREATE TABLE t(a)");
  for (int i = 0; i < 24; ++i) Must("INSERT INTO t VALUES(zeroblob(500000))");
  volume_.max_mtr_bytes = 1 << 20;
  SqlExecutor frugal(&volume_, &write_lock_, {.connection = {.max_memory_bytes = 4 << 20}});
  EXPECT_EQ(SqlClient(frugal).Run("VACUUM").message(), "");
}

class LargeVacuumOfLargePagesTest : public LargeVacuumTest {
 protected:
  static constexpr uint32_t kPageBytes = 65536;
  LargeVacuumOfLargePagesTest() : LargeVacuumTest(kPageBytes) {}
};

TEST_F(LargeVacuumOfLargePagesTest, ThePageOfTheLockByteIsLeftAlone) {
  Fill();
  for (int i = 0; i < 3; ++i) Must("INSERT INTO wide0 VALUES(randomblob(1000000))");
  // Free pages that were never written bring the end close to that page.
  const PageNo lock = LockBytePage(kPageBytes);
  std::string page_one = Page(kPageOne)->bytes;
  const PageNo place(DatabasePages(page_one));
  Trunk trunk{.next = FirstTrunk(page_one)};
  for (PageNo leaf = place.Next(); leaf + 20 < lock; leaf = leaf.Next())
    trunk.leaves.push_back(leaf);
  SetFreeList(page_one.data(), place, CountFreePages(page_one) + 1 + trunk.leaves.size());
  SetDatabasePages(page_one.data(), static_cast<uint32_t>(trunk.leaves.back().value() + 1));
  const std::string setting(kPageBytes, 's');
  ASSERT_OK(volume_.Append({{kPageOne, Page(kPageOne), page_one},
                            {place, Page(place), EncodeTrunk(trunk, kPageBytes)},
                            {lock, Page(lock), setting}}));
  volume_.commits.clear();
  Must("VACUUM");
  EXPECT_GT(volume_.commits.size(), 6u);
  for (const WatchedVolume::Commit& commit : volume_.commits) ASSERT_TRUE(HasContentAt(commit.lsn));
  EraseFreePages();
  EXPECT_TRUE(Page(lock)->bytes == setting);
}

}  // namespace
}  // namespace sextant::sql
