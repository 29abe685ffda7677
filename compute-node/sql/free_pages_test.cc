// Pages that a database does not use any more hold nothing in the end, and nobody notices.
#include "compute-node/sql/free_pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
  }
  std::string Run(const std::string& sql) { return Query(connection_->db(), sql); }
  void EraseAll() {
    absl::StatusOr<bool> has_erased = true;
    while (has_erased.ok() && *has_erased) has_erased = pages_.Erase();
    EXPECT_OK(has_erased);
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
  FreePages pages_{&volume_};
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

TEST_F(FreePagesTest, WhatVacuumLeavesBehindTheEndGoes) {
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Run(kFill);
  EXPECT_OK(pages_.Look());
  Run("DELETE FROM t WHERE i <= 40; VACUUM");
  EXPECT_GT(PagesThatHoldSomething(), 1200u);
  // Not the database's, and written later: whatever it is, it stays.
  EXPECT_OK(pages_.Look());
  const auto view = *volume_.OpenView(volume_.head());
  const PageNo other(1000);
  const compute::PageRef base = *volume_.ReadPage(*view, other);
  EXPECT_OK(volume_.Append({{other, base, std::string(4096, 'x')}}));
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 300u);
  EXPECT_EQ((*volume_.ReadPage(**volume_.OpenView(volume_.head()), other))->bytes[0], 'x');
  EXPECT_EQ(Run("PRAGMA integrity_check; SELECT count(*) FROM t"), "ok\n10\n");
}

TEST_F(FreePagesTest, WithoutRoomForItsRedoNothingIsErased) {
  Run("CREATE TABLE t(i INTEGER PRIMARY KEY, b)");
  Run(kFill);
  Run("DELETE FROM t");
  volume_.FailChecks(absl::ResourceExhaustedError("full"));
  EXPECT_FALSE(pages_.Erase().ok());
  volume_.FailChecks(absl::OkStatus());
  EraseAll();
  EXPECT_LT(PagesThatHoldSomething(), 10u);
}

}  // namespace
}  // namespace sextant::sql
