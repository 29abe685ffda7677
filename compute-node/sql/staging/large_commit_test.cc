// Which way a large commit takes, and what it leaves to others.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "common/page/scratch.h"
#include "compute-node/sql/space/free_pages.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

class SmallCommitsVolume final : public MemoryVolume {
 public:
  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override {
    if (bytes > 1 << 20) return absl::InvalidArgumentError("split the transaction");
    return MemoryVolume::CheckAppend(bytes, pages);
  }
  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override {
    if (on_append) on_append();
    return MemoryVolume::Append(std::move(writes));
  }
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override {
    timeouts.push_back(timeout);
    MemoryVolume::WhenDurable(lsn, timeout, std::move(done));
  }

  std::function<void()> on_append;
  std::vector<absl::Duration> timeouts;
};

// Each row of `t` fills a page, and a commit takes the redo of about 250 pages.
class LargeCommitTest : public ::testing::Test {
 protected:
  static constexpr char kRewrite[] = "UPDATE t SET body = randomblob(4000)";

  ~LargeCommitTest() override {
    HeapBudget().SetLimit(kDefaultHeapBytes);
    TempBudget().SetLimit(kDefaultTempBytes);
    EXPECT_EQ(SqlClient(executor_).Run("PRAGMA integrity_check").rows(), "ok;");
  }

  std::string Must(const std::string& sql) {
    const Answer answer = client_.Script(sql);
    EXPECT_EQ(answer.message(), "") << sql;
    return answer.rows();
  }
  static std::string Fill(int rows, int bytes = 4000) {
    return Text("CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n ",
                "LIMIT ", rows, ") SELECT randomblob(", bytes, ") AS body, 2 AS flag FROM n");
  }
  bool IsStaged(const std::string& sql) {
    const uint64_t before = VolumeFile::staged_commits();
    Must(sql);
    return VolumeFile::staged_commits() > before;
  }
  uint64_t RedoOf(const std::string& sql) {
    const uint64_t before = volume_.counters().redo_bytes;
    Must(sql);
    return volume_.counters().redo_bytes - before;
  }
  // Returns how many pages have any content afterwards.
  int EraseFreePages() {
    const FreePages::Policy policy{.settled = volume_.head(),
                                   .min_bytes = 64 << 10,
                                   .large_commits = write_lock_.progress().large_commits()};
    for (FreePages::Found found;
         (found = *free_pages_.Find(policy)) != FreePages::Found::kNothing;) {
      if (found == FreePages::Found::kPages) {
        EXPECT_OK(free_pages_.Erase());
      }
    }
    const auto view = *volume_.OpenView(volume_.head());
    int count = 0;
    for (PageNo page; page < PageNo(2000); page = page.Next()) {
      count += page::IsBlank((*volume_.ReadPage(*view, page))->bytes) ? 0 : 1;
    }
    return count;
  }

  SmallCommitsVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_,
                        &write_lock_,
                        {.connection = {.transaction = {.cache_bytes = 128 << 10,
                                                        .commit_timeout = absl::Hours(1)}}}};
  SqlClient client_{executor_};
  FreePages free_pages_{&volume_, [this](Lsn after) { return volume_.PagesChangedAfter(after); }};
};

TEST_F(LargeCommitTest, AddedPagesAreStagedAndOthersOnlyIfTheirRedoDoesNotFit) {
  EXPECT_TRUE(IsStaged(Fill(200)));
  EXPECT_FALSE(IsStaged(kRewrite));
  EXPECT_TRUE(IsStaged("INSERT INTO t SELECT * FROM t"));
  EXPECT_FALSE(IsStaged("UPDATE t SET flag = 3"));
  EXPECT_TRUE(IsStaged(kRewrite));
  EXPECT_EQ(Must("SELECT sum(flag) FROM t"), "1200;");
}

TEST_F(LargeCommitTest, AFlagBehindABlobNeedsNeitherTheBlobNorAFile) {
  Must(Fill(400, 20000));
  const std::string pages = Must("PRAGMA page_count");
  TempBudget().SetLimit(0);
  EXPECT_LT(RedoOf("UPDATE t SET flag = 3"), 400 * 50);
  EXPECT_EQ(Must("PRAGMA page_count"), pages);
}

TEST_F(LargeCommitTest, ATransactionLargerThanTheMemoryTakesAShareAndIsStaged) {
  Must(Fill(6000));
  HeapBudget().SetLimit(kMinHeapBytes);
  Must("BEGIN IMMEDIATE; UPDATE t SET flag = 3");
  EXPECT_GT(HeapBudget().used(), kMinHeapBytes / 4);
  EXPECT_LT(HeapBudget().used(), kMinHeapBytes * 3 / 4);
  EXPECT_GT(TempBudget().used(), kMinHeapBytes);
  EXPECT_TRUE(IsStaged("COMMIT"));
  EXPECT_LT(HeapBudget().used(), kMinHeapBytes / 4);
  EXPECT_EQ(Must("SELECT sum(flag) FROM t"), "18000;");
}

TEST_F(LargeCommitTest, StagingHasItsOwnTimeoutAndIsNoPartOfTheExecution) {
  Must(Fill(400));
  Must("PRAGMA max_execution_time = 3000");
  volume_.timeouts.clear();
  std::optional<Instant> limit;
  volume_.on_append = [&] {
    limit = limit.value_or(run::Now() + absl::Seconds(3));
    EXPECT_TRUE(Eventually([&] { return run::Now() > *limit; }));
  };
  EXPECT_TRUE(IsStaged(kRewrite));
  EXPECT_EQ(volume_.timeouts.at(0), absl::Hours(1));
  volume_.on_append = nullptr;
}

TEST_F(LargeCommitTest, OtherWritersWaitForTheLockAndNotBehindItsRedo) {
  Must(Fill(200));
  volume_.SetAutomatic(false);
  auto answer = client_.Start(kRewrite);
  EXPECT_TRUE(Eventually([&] { return volume_.head() > volume_.vdl(); }));
  const absl::Duration worked = write_lock_.progress().working_time();
  EXPECT_TRUE(Eventually([&] { return write_lock_.progress().working_time() > worked; }));
  volume_.SetAutomatic(true);
  EXPECT_EQ(answer.get().message(), "");
}

TEST_F(LargeCommitTest, TheVolumeDecidesWhenTheWaitForItsRedoIsOver) {
  Must(Fill(200));
  volume_.SetAutomatic(false);
  auto answer = client_.Start(kRewrite);
  EXPECT_TRUE(Eventually([&] {
    volume_.ExpireWaits();
    return answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }));
  volume_.SetAutomatic(true);
  EXPECT_NE(answer.get().message(), "");
}

TEST_F(LargeCommitTest, WithFullVacuumACommitGivesBackOnlyInProportionToItsOwnWork) {
  Must("PRAGMA auto_vacuum = FULL; CREATE TABLE small(a);" + Fill(400));
  ASSERT_TRUE(IsStaged(kRewrite));
  EXPECT_LT(RedoOf("INSERT INTO small VALUES(1)"), 200);
  const std::string free_pages = Must("PRAGMA freelist_count");
  EXPECT_EQ(Must("DELETE FROM t WHERE rowid <= 5; PRAGMA freelist_count"), free_pages);
  Must("PRAGMA incremental_vacuum");
  EXPECT_EQ(Must("PRAGMA freelist_count"), "0;");
  ASSERT_TRUE(IsStaged(kRewrite));
  EXPECT_EQ(
      Must("PRAGMA auto_vacuum = INCREMENTAL; PRAGMA auto_vacuum = FULL; PRAGMA freelist_count"),
      "0;");
}

TEST_F(LargeCommitTest, WhatEachStagingLeavesInFreePagesIsErased) {
  Must(Fill(400));
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(IsStaged(kRewrite));
    EXPECT_LT(EraseFreePages(), 410) << i;
  }
  volume_.on_append = [this, appends = 0]() mutable {
    if (++appends == 8) client_.session().Interrupt(absl::CancelledError("killed"));
  };
  EXPECT_EQ(client_.Run(kRewrite).message(), "killed");
  EXPECT_LT(EraseFreePages(), 410);
}

}  // namespace
}  // namespace sextant::sql
