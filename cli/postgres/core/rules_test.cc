// Which servers are admitted, when commits count as protected, and which backups are used.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "cli/postgres/core/admission.h"
#include "cli/postgres/core/catalog.h"

namespace sextant::postgres {
namespace {

// Segments have 100 bytes. Timeline 1 is stored up to 204.
class PostgresAdmission : public testing::Test {
 protected:
  absl::StatusOr<Admission> Try() const { return Admit({catalog_, last_}, server_); }
  void ExpectRefusal(const char* words) const {
    const absl::Status status = Try().status();
    EXPECT_TRUE(absl::IsPermissionDenied(status));
    EXPECT_THAT(status.ToString(), testing::HasSubstr(words));
  }
  void ExpectStart(Timeline timeline, WalLsn lsn, const char* overlap) const {
    const absl::StatusOr<Admission> admission = Try();
    ASSERT_TRUE(admission.ok()) << admission.status();
    EXPECT_EQ(admission->timeline, timeline);
    EXPECT_EQ(admission->lsn, lsn);
    EXPECT_EQ(admission->overlap, overlap);
  }
  void ForkAt(WalLsn lsn) { server_.history = {{1, 0, lsn}, {2, lsn}}; }

  Catalog catalog_{7, 15, 100};
  WalChunk last_{.timeline = 1, .lsn = 198, .bytes = "abcdef"};
  ServerFacts server_{7, 15, 100, "", {Span()}, 350};
};

TEST_F(PostgresAdmission, ANewServerBeginsWithItsCurrentSegment) {
  EXPECT_EQ(Admit({}, server_)->lsn, 300);
  EXPECT_EQ(Admit({}, server_)->catalog, catalog_);
}

TEST_F(PostgresAdmission, TheSameServerRepeatsTheEndOfTheStoredSegment) {
  ExpectStart(1, 204, "cdef");
  server_.flushed = 203;
  ExpectRefusal("diverges");
  server_.system_id = 8;
  ExpectRefusal("another server");
}

TEST_F(PostgresAdmission, APromotedStandbyNeedsAllStoredWal) {
  ForkAt(250);
  ExpectStart(1, 204, "cdef");
  ForkAt(204);
  ExpectStart(2, 204, "cdef");
  ForkAt(203);
  ExpectRefusal("diverges");
}

TEST_F(PostgresAdmission, AfterAPromotionTheOldPrimaryAndOtherForksAreRefused) {
  catalog_.forks[2] = {1, 150};
  last_.timeline = 2;
  ExpectRefusal("lacks the stored timeline 2");
  ForkAt(160);
  ExpectRefusal("begins at");
}

TEST_F(PostgresAdmission, AfterARestoreOnlyTheRestoredServerIsAdmitted) {
  catalog_.restore_id = "new";
  catalog_.restored_timeline = 2;
  ExpectRefusal("is fenced");
  ForkAt(204);
  ExpectRefusal("test copy");
  server_.restore_id = "new";
  ForkAt(120);
  ExpectStart(2, 120, "");
  catalog_.restored_timeline = 3;
  ExpectRefusal("is fenced");
  EXPECT_EQ(UnusedTimeline(catalog_), 4);
}

TEST(PostgresProtection, NoOtherStandbyMayTakeThePlaceOfSextant) {
  for (const char* names : {"s", "S", "\"s\"", "1 (s)", "FIRST 2 (a, s)", "any 2(s,\"a, b\")"}) {
    EXPECT_EQ(WhyCommitsDoNotWait("s", names, "on"), "") << names;
  }
  for (const char* names : {"", "a", "*", "s, a", "ANY 1 (s, a)", "2 (s, *)", "2 (s, a, b)"}) {
    EXPECT_THAT(WhyCommitsDoNotWait("s", names, "on"), testing::HasSubstr("standby_names = 's'"));
  }
  EXPECT_EQ(WhyCommitsDoNotWait("s", "s", "remote_write"), "");
  EXPECT_NE(WhyCommitsDoNotWait("s", "s", "local"), "");
  EXPECT_NE(WhyCommitsDoNotWait("s", "s", "off"), "");
}

TEST(PostgresBackups, ABackupOfAnAbandonedBranchIsNotUsed) {
  Catalog catalog{.forks = {{2, {1, 500}}, {3, {1, 200}}}};
  catalog.backups = {{1, 1, 100, 150}, {2, 1, 300, 350}, {3, 2, 600, 650}};
  const auto id = [&](Timeline timeline, WalLsn lsn) {
    const BaseBackup* const backup = NewestBackupFor(catalog, HistoryOf(catalog, timeline), lsn);
    return backup == nullptr ? 0 : backup->id;
  };
  EXPECT_EQ(id(1, 149), 0);
  EXPECT_EQ(id(1, 900), 2);
  EXPECT_EQ(id(2, 649), 2);
  EXPECT_EQ(id(2, 650), 3);
  EXPECT_EQ(id(3, 900), 1);
}

TEST(PostgresBackups, AreDueByWalOrAge) {
  const BackupPolicy policy{.wal_bytes = 50, .interval = absl::Hours(1)};
  const BaseBackup last{.end = 110};
  EXPECT_TRUE(IsBackupDue(policy, nullptr, 100, 0, last.time));
  EXPECT_FALSE(IsBackupDue(policy, &last, 100, 249, last.time + absl::Minutes(59)));
  EXPECT_TRUE(IsBackupDue(policy, &last, 100, 250, last.time));
  EXPECT_TRUE(IsBackupDue(policy, &last, 100, 110, last.time + absl::Hours(1)));
}

}  // namespace
}  // namespace sextant::postgres
