// What is kept of slow statements, and that sessions tell of theirs.
#include "compute-node/sql/statement_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

constexpr Instant kStart = Instant::FromNanos(1'000'000'000);

TEST(StatementWatch, CountsReadsAndKeepsTheSlowOnesByShape) {
  StatementWatch watch;
  watch.Note("SELECT 1", absl::Microseconds(5), kStart, /*is_read=*/true);
  watch.Note("SELECT 2", absl::Milliseconds(20), kStart, true);
  watch.Note("SELECT 3", absl::Milliseconds(40), kStart, true);
  watch.Note("UPDATE t SET a = 1", absl::Milliseconds(30), kStart, false);
  EXPECT_EQ(watch.reads(), 3u);
  const std::vector<SlowStatement> slow = watch.Slowest(kStart);
  ASSERT_EQ(slow.size(), 2u);
  EXPECT_EQ(slow[0].shape, "SELECT ?");
  EXPECT_EQ(slow[0].runs, 2u);
  EXPECT_EQ(slow[0].total, absl::Milliseconds(60));
  EXPECT_EQ(slow[0].longest, absl::Milliseconds(40));
  EXPECT_EQ(slow[1].shape, "UPDATE t SET a = ?");
  EXPECT_THAT(watch.Slowest(kStart + absl::Minutes(11)), ::testing::IsEmpty());
}

TEST(StatementWatch, IsBoundedAndKeepsTheSlowest) {
  StatementWatch watch;
  watch.Note("SELECT old", absl::Hours(1), kStart, false);
  const Instant later = kStart + absl::Minutes(11);
  for (int i = 0; i < 200; ++i) {
    watch.Note(Text("SELECT c", i), absl::Milliseconds(10 + i), later, false);
  }
  const std::vector<SlowStatement> slow = watch.Slowest(later);
  ASSERT_EQ(slow.size(), StatementWatch::kMost);
  EXPECT_EQ(slow.front().shape, "SELECT c199");
  EXPECT_EQ(slow.back().shape, "SELECT c150");
}

TEST(StatementWatch, HearsOfWhatSessionsRun) {
  MemoryVolume volume;
  compute::WriteLock write_lock;
  StatementWatch watch;
  SqlOptions options{.threads = 2};
  options.watch = &watch;
  SqlExecutor executor(&volume, &write_lock, options);
  {
    SqlClient client(executor);
    client.Run("CREATE TABLE t(a)");
    client.Run("INSERT INTO t VALUES(1)");
    EXPECT_EQ(watch.reads(), 0u);
    client.Run("SELECT a FROM t");
    client.Run("SELECT a FROM t");
    client.Run("SELECT nothing FROM t");
    EXPECT_EQ(watch.reads(), 2u);
    // Long enough on any machine.
    client.Run(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 2000000) "
        "SELECT count(*) FROM n");
  }
  const std::vector<SlowStatement> slow = watch.Slowest(run::Now());
  ASSERT_FALSE(slow.empty());
  EXPECT_THAT(slow[0].shape, ::testing::HasSubstr("WHERE i < ?) SELECT count(*) FROM n"));
}

}  // namespace
}  // namespace sextant::sql
