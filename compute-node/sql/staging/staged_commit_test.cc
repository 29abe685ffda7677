// The edges of a staged commit. tests/staging checks the states of random transactions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/volume_file.h"
#include "sql/sqlite/page_one.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

class StagedVolume final : public MemoryVolume {
 public:
  static constexpr uint32_t kPageBytes = 65536;

  StagedVolume() : MemoryVolume({.page_bytes = kPageBytes, .pages = 1 << 15}) {}

  absl::Status CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const override {
    if (refusals == 0) return MemoryVolume::CheckAppend(bytes, pages);
    --refusals;
    return absl::ResourceExhaustedError("retry");
  }
  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override {
    EXPECT_EQ(refusals, 0);
    if (on_append) on_append();
    return MemoryVolume::Append(std::move(writes));
  }
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override {
    if (!next_wait.ok()) return done(std::exchange(next_wait, absl::OkStatus()));
    MemoryVolume::WhenDurable(lsn, timeout, std::move(done));
  }

  mutable int refusals = 0;
  absl::Status next_wait;
  std::function<void()> on_append;
};

class StagedCommitTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kPageBytes = StagedVolume::kPageBytes;
  static constexpr char kUpdate[] = "UPDATE t SET a = 3";

  // This transaction is staged on a volume that has no database yet.
  void SetUp() override {
    const Answer answer = client_.Script(
        "CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
        "WHERE i < 20) SELECT 2 AS a, zeroblob(40000) AS b FROM n");
    ASSERT_EQ(answer.message(), "");
  }
  std::string State() {
    return SqlClient(executor_).Script("PRAGMA integrity_check; SELECT sum(a) FROM t").rows();
  }
  compute::PageRef Page(PageNo page) {
    return *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
  }

  StagedVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_,
                        &write_lock_,
                        {.connection = {.transaction = {.spill_bytes = 4 * kPageBytes,
                                                        .max_unstaged_bytes = 4 * kPageBytes}}}};
  SqlClient client_{executor_};
};

TEST_F(StagedCommitTest, ItWaitsForBackPressure) {
  const uint64_t before = VolumeFile::staged_commits();
  volume_.on_append = [this] { volume_.refusals = 2; };
  EXPECT_EQ(client_.Run(kUpdate).message(), "");
  EXPECT_EQ(VolumeFile::staged_commits(), before + 1);
  EXPECT_EQ(State(), "ok;60;");
}

TEST_F(StagedCommitTest, ARollbackAppendsNothing) {
  const Lsn head = volume_.head();
  EXPECT_EQ(client_.Script(Text("BEGIN IMMEDIATE;", kUpdate, "; ROLLBACK")).message(), "");
  EXPECT_EQ(volume_.head(), head);
}

TEST_F(StagedCommitTest, KillStopsACommitStatement) {
  ASSERT_EQ(client_.Script(Text("BEGIN IMMEDIATE;", kUpdate)).message(), "");
  volume_.on_append = [this] { client_.session().Interrupt(absl::CancelledError("killed")); };
  EXPECT_EQ(client_.Run("COMMIT").message(), "killed");
  EXPECT_EQ(State(), "ok;40;");
}

TEST_F(StagedCommitTest, AFailoverBeforeTheSwitchHasAKnownOutcome) {
  volume_.on_append = [this, is_first = true]() mutable {
    if (!std::exchange(is_first, false)) return;
    volume_.next_wait = absl::FailedPreconditionError("outcome unknown: fenced");
  };
  EXPECT_EQ(client_.Run(kUpdate).message(), "fenced; the transaction is rolled back");
  EXPECT_EQ(State(), "ok;40;");
}

TEST_F(StagedCommitTest, ThePagesOfAnotherEngineAreNotOverwritten) {
  const PageNo other(DatabasePages(Page(kPageOne)->bytes) + 5);
  ASSERT_OK(volume_.Append({{other, Page(other), std::string(kPageBytes, 'x')}}));
  const Lsn head = volume_.head();
  EXPECT_THAT(client_.Run("INSERT INTO t SELECT * FROM t").message(),
              ::testing::HasSubstr("data of another engine"));
  EXPECT_EQ(volume_.head(), head);
  EXPECT_EQ(State(), "ok;40;");
  EXPECT_THAT(client_.Run(kUpdate).message(), ::testing::HasSubstr("data of another engine"));
  SqlExecutor roomy(&volume_, &write_lock_,
                    {.connection = {.transaction = {.spill_bytes = 4 * kPageBytes}}});
  EXPECT_EQ(SqlClient(roomy).Run(kUpdate).message(), "") << "its pages can stay in place";
  EXPECT_EQ(Page(other)->lsn, head);
  EXPECT_EQ(State(), "ok;60;");
}

TEST_F(StagedCommitTest, ThePageOfTheLockByteIsLeftAlone) {
  // The added pages are neither used nor free, so the moved ones must go behind them.
  const PageNo lock = LockBytePage(kPageBytes);
  std::string page_one = Page(kPageOne)->bytes;
  SetDatabasePages(page_one.data(), static_cast<uint32_t>(lock.value() - 5));
  const std::string setting(kPageBytes, 's');
  ASSERT_OK(volume_.Append({{kPageOne, Page(kPageOne), page_one}, {lock, Page(lock), setting}}));
  EXPECT_EQ(client_.Run(kUpdate).message(), "");
  EXPECT_GT(DatabasePages(Page(kPageOne)->bytes), lock.value());
  EXPECT_TRUE(Page(lock)->bytes == setting);
  EXPECT_EQ(client_.Script("PRAGMA integrity_check(t); SELECT sum(a) FROM t").rows(), "ok;60;");
}

TEST_F(StagedCommitTest, ADamagedFreeListIsRefused) {
  std::string page_one = Page(kPageOne)->bytes;
  SetFreeList(page_one.data(), FirstTrunk(page_one), CountFreePages(page_one) + 1);
  ASSERT_OK(volume_.Append({{kPageOne, Page(kPageOne), page_one}}));
  const Lsn head = volume_.head();
  EXPECT_THAT(client_.Run(kUpdate).message(), ::testing::HasSubstr("count of free pages is wrong"));
  EXPECT_EQ(volume_.head(), head);
}

}  // namespace
}  // namespace sextant::sql
