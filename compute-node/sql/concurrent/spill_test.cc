// Tests of transactions that outgrow their memory: rollbacks, temporary space and the write lock.
#include <cerrno>
#include <string>

#include "common/base/text.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class SpillTest : public ConcurrentTest {
 protected:
  static constexpr char kSum[] = "SELECT count(*), sum(n) FROM big";
  static constexpr char kBackfill[] = "UPDATE big SET n = n + 1";

  explicit SpillTest(uint64_t spill_bytes = 16 << 10)
      : ConcurrentTest({.connection = {.transaction = {.spill_bytes = spill_bytes}}}) {
    Do(a_, {"CREATE TABLE big(id INTEGER PRIMARY KEY, n NOT NULL, pad)", Insert(4000)});
  }
  ~SpillTest() override {
    TempBudget().SetLimit(kDefaultTempBytes);
    EXPECT_EQ(Do(a_, {"PRAGMA integrity_check"}), "ok;");
    EXPECT_EQ(TempBudget().used(), 0);
  }

  static std::string Insert(int rows) {
    return Text("WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ", rows,
                ") INSERT INTO big(n, pad) SELECT 2, zeroblob(1000) FROM s");
  }
};

TEST_F(SpillTest, PagesAndBothJournalsLeaveTheHeap) {
  const int64_t before = HeapBudget().used();
  Do(a_, {"BEGIN EXCLUSIVE", kBackfill, "SAVEPOINT s", kBackfill});
  EXPECT_LT(HeapBudget().used() - before, 2'000'000);
  EXPECT_GT(TempBudget().used(), 3 * 3'900'000);
  EXPECT_THAT(a_.Run("UPDATE big SET n = nullif(id, 3999)").message(), HasSubstr("NOT NULL"));
  EXPECT_EQ(Do(a_, {kSum}), "4000|16000;");
  EXPECT_EQ(Do(b_, {kSum}), "4000|8000;");
  EXPECT_EQ(Do(a_, {"ROLLBACK TO s", "COMMIT", kSum}), "4000|12000;");
}

TEST_F(SpillTest, ARollbackNeedsNoSpaceAndAppendsNothing) {
  const Lsn head = volume_.head();
  Do(a_, {"BEGIN EXCLUSIVE", kBackfill, Insert(100)});
  TempBudget().SetLimit(0);
  EXPECT_EQ(Do(a_, {"ROLLBACK", kSum}), "4000|8000;");
  EXPECT_EQ(volume_.head(), head);
}

TEST_F(SpillTest, PagesOfAnUndoneSavepointDoNotStayBehindTheEnd) {
  const std::string pages = Do(a_, {"PRAGMA page_count"});
  Do(a_, {"BEGIN EXCLUSIVE", "UPDATE t SET v = 1", "SAVEPOINT s", Insert(500), "ROLLBACK TO s",
          "COMMIT"});
  EXPECT_EQ(Do(b_, {"SELECT sum(v) FROM t"}), "3;");
  EXPECT_LT(std::stoi(Do(b_, {"PRAGMA page_count"})), std::stoi(pages) + 20);
}

// The limits differ by less than a page, so that both the journal and the overlay meet one.
TEST_F(SpillTest, ALackOfTemporarySpaceChangesNothing) {
  for (int64_t limit = 100'000; limit < 110'000; limit += 2000) {
    TempBudget().SetLimit(limit);
    EXPECT_THAT(a_.Run(kBackfill).message(), HasSubstr("--sql-temp-space"));
    EXPECT_EQ(Do(a_, {"UPDATE t SET v = v + 1", kSum}), "4000|8000;");
  }
}

TEST_F(SpillTest, AConcurrentTransactionTakesTheWriteLockInsteadOfReplayingItsLargeStatement) {
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = 11 WHERE id = 1"});
  Do(b_, {"UPDATE t SET v = 21 WHERE id = 2"});
  EXPECT_EQ(Do(a_, {kBackfill, "SELECT changes()"}), "4000;");
  EXPECT_TRUE(HasWriteLock(a_));
  const auto replays = totals().replays;
  EXPECT_EQ(Do(a_, {"COMMIT", kSum}), "4000|12000;");
  EXPECT_EQ(totals().replays, replays);
  EXPECT_EQ(Do(b_, {"SELECT v FROM t"}), "11;21;30;");
}

TEST_F(SpillTest, ATransactionThatSpillsInFewInstructionsIsReplayed) {
  Do(a_, {"BEGIN CONCURRENT", "UPDATE t SET v = zeroblob(200000) WHERE id = 1"});
  ASSERT_FALSE(HasWriteLock(a_));
  Do(b_, {"UPDATE t SET v = 'b' WHERE id = 2"});
  EXPECT_EQ(Do(a_, {"COMMIT", "SELECT length(v) FROM t"}), "200000;1;2;");
}

// A statement of one row has no journal of its own, so only a whole rollback can undo it.
TEST_F(SpillTest, AFileThatCannotBeCreatedEndsTheTransaction) {
  const auto refuse = [](const char*, int, int) {
    errno = EMFILE;
    return -1;
  };
  sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
  Do(a_, {"BEGIN EXCLUSIVE"});
  vfs->xSetSystemCall(vfs, "open", reinterpret_cast<sqlite3_syscall_ptr>(+refuse));
  const Answer answer = a_.Run("INSERT INTO big VALUES(5000, 1, zeroblob(200000))");
  vfs->xSetSystemCall(vfs, "open", nullptr);
  EXPECT_THAT(answer.message(), HasSubstr("limit of open files"));
  EXPECT_FALSE(a_.Run("COMMIT").ok());
  EXPECT_EQ(Do(b_, {kSum}), "4000|8000;");
}

TEST_F(SpillTest, TheJournalModeIsStillCalledMemory) {
  const Answer answer = a_.Run("PRAGMA main.journal_mode;");
  ASSERT_EQ(answer.rows(), "memory;");
  EXPECT_EQ(answer.results[0].columns[0].name, "journal_mode");
}

class BelowSpillTest : public SpillTest {
 protected:
  BelowSpillTest() : SpillTest(5 << 20) {}
};

// SQLite does not write the last page, which the transaction adds and frees.
TEST_F(BelowSpillTest, ATransactionMayGrowBetweenARefusedCommitAndTheNext) {
  Do(a_, {"BEGIN EXCLUSIVE", "UPDATE t SET v = 1", "SAVEPOINT s",
          "INSERT INTO t VALUES(4, zeroblob(7000000))", "ROLLBACK TO s", "RELEASE s"});
  volume_.FailChecks(absl::ResourceExhaustedError("back-pressure"));
  Request commit = MakeRequest({"COMMIT"});
  commit.timeout = absl::Milliseconds(100);
  EXPECT_FALSE(a_.RunInTime(commit).ok());
  volume_.FailChecks(absl::OkStatus());
  Do(a_,
     {"UPDATE t SET v = zeroblob(9000) WHERE id = 1", "UPDATE t SET v = 2 WHERE id = 1", "COMMIT"});
  EXPECT_EQ(Do(b_, {"SELECT sum(v) FROM t"}), "4;");
}

TEST_F(BelowSpillTest, NoFileIsWritten) {
  TempBudget().SetLimit(0);
  Do(a_, {"BEGIN CONCURRENT", kBackfill, "SAVEPOINT s", kBackfill, "ROLLBACK TO s"});
  EXPECT_FALSE(HasWriteLock(a_));
  EXPECT_EQ(Do(a_, {"COMMIT", kSum}), "4000|12000;");
}

}  // namespace
}  // namespace sextant::sql
