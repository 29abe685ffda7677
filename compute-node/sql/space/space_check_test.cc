// A change that cannot fit is refused before a rebuild, at a spill, or before staging.
#include "compute-node/sql/space/space_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "frontend/dialect/translate.h"
#include "sql/sqlite/temp_file.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

// The volume has 4 MiB, and each row of the table fills a page.
class SpaceCheckTest : public ::testing::Test {
 protected:
  static SqlOptions SpillingEarly() {
    SqlOptions options;
    options.connection.cache_kib = 64;
    options.connection.transaction.spill_bytes = 128 << 10;
    options.connection.transaction.max_unstaged_bytes = 2 << 20;
    return options;
  }
  static std::string Insert(int rows) {
    return Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ", rows,
                ") INSERT INTO t(a, b) SELECT i, randomblob(4000) FROM n");
  }

  void SetUp() override {
    ASSERT_EQ(Define("CREATE TABLE t(id INT AUTO_INCREMENT PRIMARY KEY, a INT, b BLOB)"), "");
  }
  void TearDown() override { TempBudget().SetLimit(kDefaultTempBytes); }

  std::string Define(std::string_view text) {
    const absl::StatusOr<mysql::Plan> plan = mysql::Translate(&text);
    if (!plan.ok()) return plan.status().ToString();
    Request request = MakeRequest({plan->sql.sql});
    request.statements[0].mysql = {.source = plan->source, .is_definition = plan->is_definition};
    return client_.Run(std::move(request)).message();
  }
  void Fill(int rows) {
    for (int i = 0; i < rows; i += 10) ASSERT_EQ(client_.Run(Insert(10)).message(), "");
  }

  MemoryVolume volume_{{.pages = 1024}};
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, SpillingEarly()};
  SqlClient client_{executor_};
};

TEST_F(SpaceCheckTest, OnlyALackOfSpaceRefuses) {
  EXPECT_TRUE(CheckSpace(volume_, {.temp_bytes = 1, .database_pages = 1024}).ok());
  EXPECT_TRUE(absl::IsOutOfRange(CheckSpace(volume_, {.database_pages = 1025})));
  volume_.FailChecks(absl::ResourceExhaustedError("the volume is growing"));
  EXPECT_TRUE(CheckSpace(volume_, {.written_pages = 9, .database_pages = 1025}).ok());
  TempBudget().SetLimit(INT64_MAX);
  EXPECT_THAT(CheckSpace(volume_, {.temp_bytes = INT64_MAX / 2}).ToString(), HasSubstr("TMPDIR"));
}

// A check at a spill would name only the part that has been copied.
TEST_F(SpaceCheckTest, ARebuildIsRefusedWithTheSizeOfTheWholeTable) {
  constexpr char kRebuild[] = "ALTER TABLE t MODIFY a INT AFTER b";
  Fill(700);
  const Lsn before = volume_.head();
  EXPECT_THAT(Define(kRebuild), HasSubstr("a volume of at least 5.4"));
  volume_.SetRoomFor(compute::RoomUse::kReuses);
  EXPECT_THAT(Define(kRebuild), HasSubstr("copies of 2.67 MiB; no space on az1-a"));
  volume_.SetRoomFor(compute::RoomUse::kGrows);
  TempBudget().SetLimit(1 << 20);
  EXPECT_THAT(Define(kRebuild), HasSubstr("at least 2.55 MiB of temporary space"));
  EXPECT_EQ(volume_.head(), before);

  TempBudget().SetLimit(kDefaultTempBytes);
  EXPECT_EQ(Define("ALTER TABLE t DROP b"), "") << "the copy lacks the large column";
}

TEST_F(SpaceCheckTest, AStatementIsRefusedAtASpillBeforeItsCommit) {
  const auto refusal = [this](int rows) {
    EXPECT_EQ(client_.Run("BEGIN IMMEDIATE").message(), "");
    std::string message = client_.Run(Insert(rows)).message();
    client_.Run("ROLLBACK");
    return message;
  };
  EXPECT_THAT(refusal(5000), HasSubstr("a volume of at least 4"));
  volume_.SetRoomFor(compute::RoomUse::kFrees);
  EXPECT_THAT(refusal(500), HasSubstr("no space on az1-a"));
  volume_.SetRoomFor(compute::RoomUse::kGrows);
  TempBudget().SetLimit(512 << 10);
  EXPECT_THAT(refusal(500), HasSubstr("--sql-temp-space"));
  Fill(10);
  EXPECT_EQ(client_.Run("SELECT count(*) FROM t").rows(), "10;");
}

TEST_F(SpaceCheckTest, WhatFitsOneCommitNeedsNoSpaceForStaging) {
  Fill(700);
  EXPECT_EQ(client_.Run("UPDATE t SET b = zeroblob(4000) WHERE id <= 400").message(), "");
  volume_.SetRoomFor(compute::RoomUse::kFrees);
  const Answer freed = client_.Script(
      "BEGIN IMMEDIATE; UPDATE t SET b = x'00' WHERE id <= 200; DELETE FROM t WHERE id > 690;"
      "COMMIT");
  EXPECT_EQ(freed.message(), "");
  EXPECT_EQ(client_.Run("DELETE FROM t WHERE id > 400").message(), "");
  EXPECT_EQ(client_.Run("VACUUM").message(), "");
  EXPECT_EQ(client_.Script("PRAGMA integrity_check; SELECT sum(length(b)) FROM t").rows(),
            "ok;800200;");
}

// The update adds no page, but exceeds the memory, and staging needs a new place for each page.
TEST_F(SpaceCheckTest, ACommitIsRefusedBeforeAnythingIsStaged) {
  Fill(700);
  const Lsn before = volume_.head();
  ASSERT_EQ(client_.Run("BEGIN IMMEDIATE").message(), "");
  ASSERT_EQ(client_.Run("UPDATE t SET b = randomblob(4000)").message(), "");
  EXPECT_THAT(client_.Run("COMMIT").message(), HasSubstr("a volume of at least 5."));
  EXPECT_EQ(volume_.head(), before);
}

}  // namespace
}  // namespace sextant::sql
