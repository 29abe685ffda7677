// Pages that a database does not use any more hold nothing in the end, and nobody notices.
#include "compute-node/sql/space/free_pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "common/page/scratch.h"
#include "compute-node/sql/connection.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/query.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

class FreePagesTest : public ::testing::Test {
 protected:
  FreePagesTest() {
    auto connection = Connection::Open(vfs_, {});
    EXPECT_OK(connection);
    connection_ = *std::move(connection);
    connection_->file().SetHoldsWriteLock(true);
    FailOver();
  }
  std::string Run(const std::string& sql) { return Query(connection_->db(), sql); }
  FreePages::Policy Eager() const { return {.settled = volume_.head(), .min_bytes = 1}; }
  // False: there is nothing to erase.
  bool FindSome(const FreePages::Policy& policy) {
    absl::StatusOr<FreePages::Found> found = FreePages::Found::kNothingYet;
    while (found.ok() && *found == FreePages::Found::kNothingYet) found = pages_->Find(policy);
    EXPECT_OK(found);
    return found.ok() && *found == FreePages::Found::kPages;
  }
  void EraseAll(const FreePages::Policy& policy) {
    while (FindSome(policy)) ASSERT_OK(pages_->Erase());
  }
  void EraseAll() { EraseAll(Eager()); }
  // A new writer knows nothing of the last one's work.
  void FailOver() {
    pages_.emplace(&volume_, [this](Lsn after) {
      return is_redo_known_ ? std::optional(volume_.PagesChangedAfter(after)) : std::nullopt;
    });
  }
  compute::PageRef Page(PageNo page) {
    return *volume_.ReadPage(**volume_.OpenView(volume_.head()), page);
  }
  uint64_t PagesThatHoldSomething() {
    const auto view = *volume_.OpenView(volume_.head());
    uint64_t count = 0;
    for (uint64_t page = 0; page < 4096; ++page) {
      const auto image = volume_.ReadPage(*view, PageNo(page));
      EXPECT_OK(image);
      count += (*image)->bytes.find_first_not_of('\0') != std::string::npos;
    }
    return count;
  }

  MemoryVolume volume_;
  VolumeVfs vfs_{&volume_};
  std::unique_ptr<Connection> connection_;
  bool is_redo_known_ = true;
  std::optional<FreePages> pages_;
};

constexpr char kFill[] =
    "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE x<50)"
    " INSERT INTO t(b) SELECT randomblob(100000) FROM c";

TEST_F(FreePagesTest, WhatRowsHeldIsGoneAndTheOthersStand) {
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Run(kFill);
  const uint64_t full = PagesThatHoldSomething();
  EXPECT_GT(full, 1200u);
  const std::string left = Run("DELETE FROM t WHERE i > 10; SELECT i, hex(b) FROM t");
  EXPECT_GE(PagesThatHoldSomething() + 2, full) << "SQLite leaves them";
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 300u);
  EXPECT_EQ(Run("SELECT i, hex(b) FROM t"), left);
  EXPECT_EQ(Run("PRAGMA integrity_check"), "ok\n");
  const uint64_t appends = volume_.counters().appends;
  EraseAll();
  EXPECT_EQ(volume_.counters().appends, appends) << "nothing is erased twice";
  Run(kFill);
  EXPECT_EQ(Run("PRAGMA integrity_check; SELECT count(*) FROM t"), "ok\n60\n");
  Run("DROP TABLE t");
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 10u);
}

TEST_F(FreePagesTest, AnErasureLogsNoZeros) {
  Run(Text("CREATE TABLE t(i INTEGER PRIMARY KEY, b);", kFill, "; DROP TABLE t"));
  const MemoryVolume::Counters before = volume_.counters();
  EraseAll();
  const uint64_t records = volume_.counters().records - before.records;
  EXPECT_GT(records, 1200u);
  EXPECT_LT(volume_.counters().redo_bytes - before.redo_bytes, 48 * records);
}

TEST_F(FreePagesTest, WhatVacuumLeavesBehindTheEndGoes) {
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Run(kFill);
  Run("DELETE FROM t WHERE i <= 40; VACUUM");
  EXPECT_GT(PagesThatHoldSomething(), 1200u);
  // Not the database's, and written later: whatever it is, it stays.
  const PageNo other(1000);
  EXPECT_OK(volume_.Append({{other, Page(other), std::string(4096, 'x')}}));
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 300u);
  EXPECT_EQ(Page(other)->bytes[0], 'x');
  EXPECT_EQ(Run("PRAGMA integrity_check; SELECT count(*) FROM t"), "ok\n10\n");
}

TEST_F(FreePagesTest, WithoutRoomForItsRedoNothingIsErased) {
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Run(kFill);
  Run("DELETE FROM t");
  volume_.FailChecks(absl::ResourceExhaustedError("full"));
  ASSERT_TRUE(FindSome(Eager()));
  EXPECT_FALSE(pages_->Erase().ok());
  volume_.FailChecks(absl::OkStatus());
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 10u);
}

TEST_F(FreePagesTest, FewOrRecentlyFreedPagesStay) {
  Run(Text("CREATE TABLE t(i INTEGER PRIMARY KEY, b);", kFill));
  const Lsn filled = volume_.head();
  Run("DELETE FROM t WHERE i <= 10");
  EXPECT_FALSE(FindSome({.settled = volume_.head(), .min_bytes = 4 << 20}));
  Run("DELETE FROM t");
  EXPECT_FALSE(FindSome({.settled = filled, .min_bytes = 4 << 20}));
  EraseAll({.settled = volume_.head(), .min_bytes = 4 << 20});
  EXPECT_LT(PagesThatHoldSomething(), 10u);
}

TEST_F(FreePagesTest, ANewWriterGoesOnAndErasesNoPageTwice) {
  for (const char* freeing : {"DROP TABLE t", "DROP TABLE t; VACUUM"}) {
    Run(Text("CREATE TABLE t(i INTEGER PRIMARY KEY, b);", kFill, ";", kFill, ";", freeing));
    const uint64_t used = PagesThatHoldSomething();
    const uint64_t records = volume_.counters().records;
    for (int step = 0; step < 10; ++step) {
      FailOver();
      ASSERT_TRUE(FindSome(Eager()));
      ASSERT_OK(pages_->Erase());
    }
    FailOver();
    EraseAll();
    EXPECT_LT(PagesThatHoldSomething(), 10u) << freeing;
    EXPECT_EQ(volume_.counters().records - records, used - PagesThatHoldSomething());
    FailOver();
    volume_.Evict();
    const uint64_t fetches = volume_.counters().fetches;
    EXPECT_FALSE(FindSome(Eager()));
    EXPECT_LT(volume_.counters().fetches - fetches, used / 10) << "it reads only a sample";
  }
}

TEST_F(FreePagesTest, CutPagesAreFoundAfterGrowthAndFurtherCuts) {
  const PageNo other(3000);  // close behind the database, and older than its end
  ASSERT_OK(volume_.Append({{other, Page(other), std::string(4, '\0') + std::string(4092, 'x')}}));
  Run(Text("CREATE TABLE t(i INTEGER PRIMARY KEY, b);", kFill, ";", kFill));
  Run(Text("DELETE FROM t; VACUUM;", kFill, "; DELETE FROM t; VACUUM"));
  FailOver();
  EraseAll();
  EXPECT_EQ(PagesThatHoldSomething(), 3u);
  EXPECT_EQ(Page(other)->bytes.back(), 'x');
}

TEST_F(FreePagesTest, ANoteIsFoundFromEveryEndAndPassesForScratch) {
  const CutPages cut{PageNo(100), PageNo(3500)};
  const auto read = [this](PageNo page) { return absl::StatusOr<compute::PageRef>(Page(page)); };
  ASSERT_OK(volume_.Append(*WriteTruncationNote(cut, read)));
  for (PageNo end = cut.begin; end + 64 < cut.end; end = end.Next()) {
    const auto note = FindTruncationNote(end, PageNo(16384), read);
    ASSERT_TRUE(note.ok() && note->has_value() && (*note)->cut == cut) << end;
  }
  for (const PageNo place : PlacesOfNote(cut)) EXPECT_TRUE(page::IsScratchPage(Page(place)->bytes));
}

// The rows are always the same, so SQLite reuses pages without changing them.
TEST_F(FreePagesTest, APageThatIsReusedMeanwhileIsNeverErased) {
  const auto fill = [](uint64_t rows) {
    return Text("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE x<", rows,
                ") INSERT OR IGNORE INTO t SELECT x, printf('%.100000c', 'r') FROM c");
  };
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Prng prng(5);
  int erasures = 0;
  for (int round = 0; round < 60; ++round) {
    Run(Text(fill(110), "; DELETE FROM t WHERE i > ", prng.Below(20),
             prng.OneIn(3) ? "; VACUUM" : ""));
    FailOver();
    for (uint64_t steps = prng.Below(12); steps > 0 && FindSome(Eager()); --steps) {
      ASSERT_OK(pages_->Erase());
    }
    if (!FindSome(Eager())) continue;
    Run(Text("BEGIN;", fill(prng.Below(110)), "; DELETE FROM t WHERE i > ", prng.Below(200),
             "; COMMIT", prng.OneIn(4) ? "; VACUUM" : ""));
    is_redo_known_ = !prng.OneIn(8);
    ASSERT_OK(pages_->Erase());
    ++erasures;
    ASSERT_EQ(Run("PRAGMA integrity_check; SELECT i FROM t WHERE b <> printf('%.100000c', 'r')"),
              "ok\n")
        << round;
  }
  EXPECT_GT(erasures, 30);
}

TEST_F(FreePagesTest, CommitsThatReusePagesDoNotStopTheErasure) {
  Run(Text("CREATE TABLE u(b); CREATE TABLE t(i INTEGER PRIMARY KEY, b);", kFill, ";", kFill));
  Run("DROP TABLE t");
  const FreePages::Policy policy = Eager();
  ASSERT_TRUE(FindSome(policy));
  const char* const kChurn = "DELETE FROM u; INSERT INTO u VALUES(randomblob(20000))";
  for (Run(kChurn); FindSome(policy); Run(kChurn)) {
    Run(kChurn);
    ASSERT_OK(pages_->Erase());
  }
  EXPECT_LT(PagesThatHoldSomething(), 500u) << "only the leaves of the busy trunk stay";
  EXPECT_EQ(Run("PRAGMA integrity_check"), "ok\n");
}

}  // namespace
}  // namespace sextant::sql
