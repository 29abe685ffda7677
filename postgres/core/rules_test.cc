// Which servers are admitted, when commits count as protected, and which backups are used.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "postgres/core/admission.h"
#include "postgres/core/catalog.h"
#include "postgres/core/wal_decoder.h"

namespace sextant::postgres {
namespace {

// Segments have 100 bytes. Timeline 1 is stored up to 204.
class PostgresAdmission : public testing::Test {
 protected:
  Stored stored() const { return {catalog_, last_, 0, 9}; }
  absl::StatusOr<Admission> Try() const { return Admit(stored(), server_); }
  void ExpectRefusal(const char* words) const {
    const absl::Status status = Try().status();
    EXPECT_TRUE(IsRefusal(status));
    EXPECT_THAT(status.ToString(), testing::HasSubstr(words));
  }
  void ExpectStart(Timeline timeline, WalLsn lsn,
                   Admission::Kind kind = Admission::kContinues) const {
    const absl::StatusOr<Admission> admission = Try();
    ASSERT_TRUE(admission.ok()) << admission.status();
    EXPECT_EQ(admission->timeline, timeline);
    EXPECT_EQ(admission->lsn, lsn);
    EXPECT_EQ(admission->kind, kind);
  }
  void ForkAt(WalLsn lsn) { server_.history = {{1, 0, lsn}, {2, lsn}}; }

  ServerCatalog catalog_{{{7, 15, 100}}};
  WalChunk last_{.timeline = 1, .lsn = 198, .bytes = "abcdef"};
  ServerFacts server_{7, 15, 100, "", {Span()}, 350};
};

TEST_F(PostgresAdmission, ANewServerBeginsWithItsCurrentSegment) {
  EXPECT_EQ(Admit({}, server_)->lsn, 300);
  EXPECT_EQ(Admit({}, server_)->catalog, catalog_);
}

TEST_F(PostgresAdmission, TheSameServerContinuesAtTheStoredEnd) {
  ExpectStart(1, 204);
  server_.flushed = 203;
  ExpectRefusal("diverges");
  server_.system_id = 8;
  ExpectRefusal("another server");
}

TEST_F(PostgresAdmission, APromotedStandbyMayBeAheadOrForkBeforeTheStoredEnd) {
  ForkAt(250);
  ExpectStart(1, 204);
  EXPECT_EQ(Try()->end, 250);
  ForkAt(204);
  ExpectStart(2, 204);
  ForkAt(200);
  ExpectStart(2, 200);
}

TEST_F(PostgresAdmission, APromotionFencesTheOldPrimaryUntilAStandbyHasStoredWal) {
  catalog_.fenced_timeline = 1;
  ExpectRefusal("is fenced");
  catalog_.current().forks[2] = {1, 250};  // of a standby that was lost at once
  ForkAt(204);
  ExpectStart(2, 204);
  EXPECT_EQ(Try()->catalog.fenced_timeline, 1);
}

TEST_F(PostgresAdmission, AfterAPromotionTheOldPrimaryAndOtherForksAreRefused) {
  catalog_.current().forks[2] = {1, 150};
  last_.timeline = 2;
  ExpectRefusal("lacks the stored timeline 2");
  ForkAt(160);
  ExpectRefusal("begins at");
}

TEST_F(PostgresAdmission, AfterARestoreOnlyTheServerThatReachedItsTargetIsAdmitted) {
  ApplyFence({"restore-2", 2, {1, 120}}, &catalog_);
  ExpectRefusal("is fenced");
  ForkAt(120);
  ExpectRefusal("test copy");
  server_.restore_id = "restore-2";
  ExpectStart(2, 120, Admission::kRestored);
  ForkAt(112);
  ExpectRefusal("the restore's target is 0/78");
  catalog_.current().forks.clear();  // release 0.4.0 stored no target
  ExpectStart(2, 112, Admission::kRestored);
  catalog_.restored_timeline = 3;
  ExpectRefusal("is fenced");
  EXPECT_EQ(UnusedTimeline(catalog_), 4);
}

TEST_F(PostgresAdmission, AStandbyOfTheRestoredServerIsAdmittedAndACopyIsNot) {
  ApplyFence({"restore-2", 2, {1, 120}}, &catalog_);
  last_.timeline = 2;
  server_.history = {{1, 0, 120}, {2, 120, 204}, {3, 204}};
  ExpectStart(3, 204);
  server_.restore_id = "restore-1";
  ExpectStart(3, 204);
  server_.restore_id = "copy-3";
  ExpectRefusal("test copy");
}

TEST_F(PostgresAdmission, AnUpgradeBeginsAGenerationAndKeepsTheEarlierBackups) {
  catalog_.current().backups = {{.id = 1}};
  server_ = {8, 17, 100, "", {Span()}, 150};
  ExpectRefusal("another server");  // pg_upgrade never goes back in the WAL
  server_.flushed = 350;
  EXPECT_TRUE(IsWalGap(Try().status()));
  catalog_ = AdmitAsNewGeneration(stored(), server_).catalog;
  EXPECT_EQ(catalog_.generations, (std::vector<Generation>{{7, 15, 100, {}, {{.id = 1}}, 0, 9},
                                                           {8, 17, 100, {}, {}, 9}}));
  server_ = {7, 15, 100, "", {Span()}, 350};
  ExpectRefusal("another server");
}

TEST_F(PostgresAdmission, AnUnknownVersionIsRefusedUnlessTheServerIsAttachedAlready) {
  server_ = {8, kNewestVersion, 100, "", {Span()}, 350};
  EXPECT_EQ(CheckVersion({}, server_).value(), "");
  ++server_.major_version;
  EXPECT_TRUE(absl::IsUnimplemented(CheckVersion({}, server_).status()));
  EXPECT_TRUE(absl::IsUnimplemented(CheckVersion(stored(), server_).status())) << "pg_upgrade";
  catalog_ = AdmitAsNewGeneration({}, server_).catalog;
  EXPECT_THAT(CheckVersion(stored(), server_).value(), testing::HasSubstr("commits may stop"));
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
  Generation generation{.forks = {{2, {1, 500}}, {3, {1, 200}}}};
  generation.backups = {{1, 1, 100, 150}, {2, 1, 300, 350}, {3, 2, 600, 650}};
  const auto id = [&](Timeline timeline, WalLsn lsn) {
    const BaseBackup* const backup =
        NewestBackupFor(generation, HistoryOf(generation, timeline), lsn);
    return backup == nullptr ? 0 : backup->id;
  };
  EXPECT_EQ(id(1, 149), 0);
  EXPECT_EQ(id(1, 900), 2);
  EXPECT_EQ(id(2, 649), 2);
  EXPECT_EQ(id(2, 650), 3);
  EXPECT_EQ(id(3, 900), 1);
}

TEST(PostgresBackups, AreKeptForAPeriodByCountAndForTheCurrentTimeline) {
  const auto hour = [](int hours) { return absl::UnixEpoch() + absl::Hours(hours); };
  ServerCatalog catalog;
  for (const int id : {1, 2, 3, 4}) {
    const WalLsn start = 100 * id;
    catalog.current().backups.push_back({start / 100, 1, start, start + 1, start / 10, hour(id)});
  }
  const auto first_kept = [&](size_t count, int hours, const History& history = {Span()}) {
    return FirstKeptPosition({.keep_count = count, .keep_period = absl::Hours(hours)}, catalog,
                             history, hour(5));
  };
  EXPECT_EQ(first_kept(1, 0), 40);
  EXPECT_EQ(first_kept(2, 0), 30);
  EXPECT_EQ(first_kept(1, 3), 20);
  EXPECT_EQ(first_kept(1, 9), 10);
  EXPECT_EQ(first_kept(1, 0, {{1, 0, 250}, {2, 250}}), 20);

  BeginGeneration({8, 17, 100}, 50, &catalog);
  EXPECT_EQ(first_kept(1, 0), 40);
  catalog.current().backups.push_back({5, 1, 900, 901, 55, hour(5)});
  ForgetBefore(first_kept(1, 0), &catalog);
  EXPECT_EQ(catalog.generations.size(), 1);
}

TEST(PostgresBackups, AreDueByWalOrAge) {
  const BackupPolicy policy{.wal_bytes = 50, .interval = absl::Hours(1)};
  const BaseBackup last{.end = 110};
  EXPECT_TRUE(IsBackupDue(policy, nullptr, 100, 0, last.time));
  EXPECT_FALSE(IsBackupDue(policy, &last, 100, 249, last.time + absl::Minutes(59)));
  EXPECT_TRUE(IsBackupDue(policy, &last, 100, 250, last.time));
  EXPECT_TRUE(IsBackupDue(policy, &last, 100, 110, last.time + absl::Hours(1)));
}

TEST(PostgresPolicy, AnOmittedFlagKeepsWhatIsStored) {
  const BackupPolicy stored{1 << 20, absl::Hours(48), 5, absl::Hours(720)};
  EXPECT_EQ(DecodePolicy(EncodePolicy(stored)).value(), stored);
  EXPECT_FALSE(DecodePolicy(EncodePolicy(stored) + "x").ok());
  EXPECT_EQ(PolicyOf({}, stored, {}), stored);
  EXPECT_EQ(PolicyOf({.keep_count = 3}, stored, {}).keep_period, stored.keep_period);
  const BackupPolicy shorter = PolicyOf({.keep_period = absl::Hours(1)}, stored, {});
  EXPECT_EQ(shorter.keep_period, absl::Hours(1));
  EXPECT_EQ(shorter.keep_count, 5U);
  EXPECT_EQ(PolicyOf({}, std::nullopt, {}), BackupPolicy());
  EXPECT_EQ(PolicyOf({.keep_count = 3}, std::nullopt, {}).keep_period, absl::ZeroDuration());
}

TEST(PostgresPolicy, BackupsWithoutAStoredPolicyStay) {
  ServerCatalog catalog;
  for (uint64_t day = 0; day <= 30; ++day) {
    catalog.current().backups.push_back(
        {.timeline = 1, .wal_position = day, .time = absl::UnixEpoch() + absl::Hours(24 * day)});
  }
  const BackupPolicy policy = PolicyOf({}, std::nullopt, catalog);
  EXPECT_EQ(policy.keep_period, absl::Hours(24 * 30));
  const absl::Time now = catalog.current().backups.back().time;
  EXPECT_EQ(FirstKeptPosition(policy, catalog, {{.timeline = 1}}, now), 0U);
}

}  // namespace
}  // namespace sextant::postgres
