// The archiver reports what the target holds now, and repairs what the target has lost.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "backup/restore/inventory.h"
#include "common/run/clock.h"
#include "tests/support/archiver_testing.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class ArchiveHealthTest : public ArchiverTest {
 protected:
  using ArchiverTest::ArchiverTest;

  void SetUp() override {
    StartArchiver();
    ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(InsertAndArchive());
  }

  bool InsertAndArchive() {
    EXPECT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
    return testing::Await([&] { return IsArchived(last_); });
  }
  // Until the status rests on a listing that began after this call, and says "up to date".
  bool BecomesUpToDate() {
    const Instant now = run::Now();
    return testing::Await([&] {
      const ArchiverStatus status = archiver_->status();
      return status.progress.listed_at > now && status.behind == absl::ZeroDuration();
    });
  }
  std::string CountRows(const std::string& key = "") {
    return Ask({}, "SELECT count(*) FROM t", key);
  }
  std::vector<LogChunk> Log() {
    std::vector<LogChunk> log = OpenArchive()->catalog().log;
    std::erase_if(log, [](const LogChunk& chunk) { return chunk.is_sign_of_life(); });
    return log;
  }
  std::string PathOfLastButOneChunk() { return OpenArchive()->PathOf(NameOf(Log().end()[-2])); }
  void ExpectRepair() {
    ASSERT_TRUE(BecomesUpToDate()) << archiver_->status().trouble;
    EXPECT_EQ(CountRows(), "3;");
    EXPECT_THAT(archiver_->status().progress.loss, HasSubstr("the target has lost"));
  }
};

TEST_F(ArchiveHealthTest, RefillsAnEmptiedTarget) {
  fs::rename(OpenArchive()->PathOf(""), folder_.path() + "/deleted");
  ExpectRepair();
}

TEST_F(ArchiveHealthTest, ReportsATargetThatWasEmptiedWhileNoWriterRan) {
  StopArchiver();
  fs::remove_all(OpenArchive()->PathOf(""));
  RestartWriter();
  StartArchiver();
  ExpectRepair();
}

TEST_F(ArchiveHealthTest, ClosesAHoleInTheLog) {
  fs::remove(PathOfLastButOneChunk());
  ExpectRepair();
  EXPECT_EQ(TakeInventory(*OpenArchive())->holes.size(), 1u);
}

TEST_F(ArchiveHealthTest, NoticesAPieceThatWasCutShort) {
  fs::resize_file(PathOfLastButOneChunk(), 10);
  ExpectRepair();
}

TEST_F(ArchiveHealthTest, ReplacesASnapshotThatLacksPages) {
  fs::remove(OpenArchive()->PathOf(PagesName(OpenArchive()->catalog().snapshots.back().id, 0)));
  ExpectRepair();
}

TEST_F(ArchiveHealthTest, WritesNothingIntoAnEmptyMountPoint) {
  StopArchiver();  // nothing is under way while the disk goes
  const std::string disk = folder_.path() + "/disk";
  fs::rename(root_, disk);
  fs::create_directory(root_);
  ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
  RestartWriter();
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return !archiver_->status().trouble.empty(); }));
  const ArchiverStatus status = archiver_->status();
  EXPECT_THAT(status.trouble, HasSubstr("not mounted"));
  EXPECT_EQ(status.progress.lsn, Lsn());
  EXPECT_GT(status.behind, absl::ZeroDuration());
  EXPECT_TRUE(fs::is_empty(root_));

  fs::rename(disk, root_);
  ASSERT_TRUE(BecomesUpToDate());
  EXPECT_EQ(CountRows(), "4;");
  EXPECT_THAT(TakeInventory(*OpenArchive())->holes, ::testing::IsEmpty());
}

TEST_F(ArchiveHealthTest, AnIdleWriterNoticesThatTheTargetIsGone) {
  fs::rename(root_, folder_.path() + "/disk");
  ASSERT_TRUE(testing::Await([&] { return archiver_->status().progress.lsn == Lsn(); }));
  ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
  EXPECT_TRUE(testing::Await([&] { return !archiver_->status().trouble.empty(); }));
  EXPECT_FALSE(fs::exists(root_));

  // The operator gives the archive up, and repeats `backup start`.
  ASSERT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::Hours(1), .request = 2}));
  ASSERT_TRUE(BecomesUpToDate());
  EXPECT_EQ(CountRows(), "4;");
}

TEST_F(ArchiveHealthTest, ARestoreDoesNotGuessWithoutTheHistoryFile) {
  StopArchiver();
  fs::remove_all(OpenArchive()->PathOf(kHistoryFolder));
  EXPECT_THAT(CountRows(), HasSubstr("--timeline"));
  StartArchiver();
  ASSERT_TRUE(BecomesUpToDate());
  EXPECT_EQ(CountRows(), "3;");
}

TEST_F(ArchiveHealthTest, TakesUpAKeyThatWasReplacedInPlace) {
  const std::string key = folder_.path() + "/key";
  std::ofstream(key) << std::string(64, 'a');
  ASSERT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::Hours(1), .key_file = key}));
  ASSERT_TRUE(testing::Await([&] { return HasVerified(2); }));
  std::ofstream(key) << std::string(64, 'b');
  ASSERT_TRUE(testing::Await([&] { return HasVerified(3); }));
  ASSERT_TRUE(InsertAndArchive());
  EXPECT_EQ(CountRows(key), "4;");
}

TEST_F(ArchiveHealthTest, MakesRoomInAFullTarget) {
  // A second snapshot makes the first one, and its log, expendable.
  const std::string key = folder_.path() + "/key";
  std::ofstream(key) << std::string(64, 'a');
  ASSERT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::Hours(1), .key_file = key}));
  ASSERT_TRUE(testing::Await([&] { return HasVerified(2); }));
  StopArchiver();
  faults_->is_full = true;
  ASSERT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::ZeroDuration(), .key_file = key}));
  ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
  RestartWriter();  // the next one has no room even for its history file
  StartArchiver();
  ASSERT_TRUE(BecomesUpToDate()) << archiver_->status().trouble;
  EXPECT_EQ(CountRows(key), "4;");
}

TEST_F(ArchiveHealthTest, ArchivesTheLastCommitsWhenItIsStopped) {
  StopArchiver();
  archiver_ = std::make_unique<Archiver>(&volume(), &cluster_->write_lock(),
                                         ArchiverOptions{.interval = absl::Hours(1)});
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
  ASSERT_OK(Set(std::nullopt));
  ASSERT_TRUE(testing::Await([&] { return !archiver_->status().setting; }));
  EXPECT_EQ(CountRows(), "4;");
}

// As a release without timelines continued the log after a forced promotion, or in a copy.
TEST_F(ArchiveHealthTest, ReplayRefusesASplice) {
  StopArchiver();
  const std::unique_ptr<Archive> archive = OpenArchive();
  const LogChunk last = Log().back();
  const LogChunk spliced{last.through, last.through + 1, VolumeEpoch(1000), last.time_us};
  // The link of the volume points below the end of the log. Then only that of the page does.
  for (const Lsn previous : {last.after, last.through}) {
    LogRun run;
    run.Append(archive->volume(),
               {.lsn = spliced.through,
                .prev_volume_lsn = previous,
                .prev_page_lsn = last.after,
                .page = PageNo(1),
                .epoch = spliced.epoch,
                .is_cpl = true},
               "");
    ASSERT_OK(archive->Put(NameOf(spliced), EncodeLogRun(run)));
    EXPECT_THAT(CountRows(), HasSubstr("mixes two histories"));
    EXPECT_EQ(Ask({.lsn = last.through}, "SELECT count(*) FROM t"), "3;");
  }
}

// Two writers of such a release share an epoch. All links fit, and only the bytes differ.
TEST_F(ArchiveHealthTest, ARestoreRefusesRivalsOfOneEpoch) {
  StopArchiver();
  const std::unique_ptr<Archive> archive = OpenArchive();
  const LogChunk last = Log().back();
  LogChunk chunk{last.through, last.through + 1, VolumeEpoch(1000), last.time_us};
  const auto put = [&](const std::string& payload) {
    LogRun run;
    run.Append(archive->volume(),
               {.lsn = chunk.through,
                .prev_volume_lsn = chunk.after,
                .page = PageNo(50),
                .epoch = chunk.epoch,
                .is_cpl = true},
               payload);
    ++chunk.time_us;
    return archive->Put(NameOf(chunk), EncodeLogRun(run));
  };
  ASSERT_OK(put("\1\1x"));
  ASSERT_OK(put("\1\1x"));
  EXPECT_EQ(CountRows(), "3;") << "one writer may store a commit twice";
  ASSERT_OK(put("\1\1y"));
  EXPECT_THAT(CountRows(), HasSubstr("mixes two histories"));
  EXPECT_EQ(Ask({.lsn = last.through}, "SELECT count(*) FROM t"), "3;");
}

class ArchiveOnSmallDisksTest : public ArchiveHealthTest {
 protected:
  ArchiveOnSmallDisksTest()
      : ArchiveHealthTest({.adjust_writer = embedded::UseSmallLogBudget,
                           .adjust_storage = embedded::CollectEagerly}) {}
};

TEST_F(ArchiveOnSmallDisksTest, ReportsTheHoleOfAnEndedHoldAndIsRestorableAgain) {
  const Lsn archived = last_;
  faults_->is_gone = true;
  // Until the archiver notices, it would read the next commits into its memory.
  ASSERT_TRUE(testing::Await([&] { return archiver_->status().progress.lsn == Lsn(); }));
  const std::string insert = "INSERT INTO t VALUES (0, 0, randomblob(50000))";
  ASSERT_EQ(Sql(insert), "");
  const Lsn missed = last_;
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Sql(insert), "");
  cluster_->SetRoom(3 * embedded::kSmallRoomKept);
  ASSERT_TRUE(testing::Await([&] { return embedded::IsCollectedBeyond(cluster_.get(), missed); }));

  faults_->is_gone = false;
  ASSERT_TRUE(testing::Await([&] { return HasVerified(2) && IsArchived(last_); }))
      << archiver_->status().trouble << archiver_->status().progress.trouble;
  EXPECT_THAT(archiver_->status().progress.loss, HasSubstr("the volume no longer has it"));
  EXPECT_EQ(TakeInventory(*OpenArchive())->holes.size(), 1u);
  EXPECT_EQ(Ask({.lsn = archived}, "SELECT count(*) FROM t"), "3;");
  EXPECT_THAT(Ask({.lsn = missed}, ""), HasSubstr("does not cover that point in time"));
  EXPECT_EQ(CountRows(), "7;");
}

}  // namespace
}  // namespace sextant::backup
