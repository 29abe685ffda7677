// The journal's rules for damaged files (docs/design/storage.md, "Journal"), one by one.
#include <gtest/gtest.h>

#include <utility>

#include "storage-node/store/journal/journal_testing.h"

namespace sextant::storage {
namespace {

class JournalDamageTest : public ::testing::Test, protected JournalRig {
 protected:
  void SetUp() override {
    Open();
    ASSERT_TRUE(Commit(Create(0)).ok());
    ASSERT_TRUE(journal->Maintain().ok());
    first_ = disk.files.begin()->first;
    bytes_ = disk.files.begin()->second;
  }
  // So many frames of one block each.
  void Write(int frames, size_t bytes = 3000) {
    for (int i = 0; i < frames; ++i) {
      ASSERT_TRUE(Commit(Append({0}, bytes)).ok());
      ASSERT_TRUE(journal->Maintain().ok());
    }
  }
  void MakeUnreadable(size_t block) {
    JournalDisk::MakeUnreadable(bytes_.get(), block * kJournalBlockBytes);
  }
  void Lose(uint64_t position) { model.at(Segment(0)).batches.erase(LogPosition(position)); }
  void Scrub() {
    for (const JournalTurn turn : journal->Turns()) journal->Verify(turn);
    ASSERT_TRUE(journal->Maintain().ok());
  }
  bool IsEndUnreadable() { return ReadJournal(files.get()).value().IsEndUnreadable(); }
  // The first file is set aside, and a crash now loses nothing more.
  void ExpectSetAside() {
    EXPECT_EQ(disk.set_aside.size(), 1u);
    EXPECT_TRUE(disk.set_aside.contains(first_));
    Open();
    EXPECT_EQ(Load(), model);
  }

  JournalFileName first_;
  std::shared_ptr<std::string> bytes_;
};

TEST_F(JournalDamageTest, AnUnreadableSectorCostsOneFrameAtTheStart) {
  Write(5);
  MakeUnreadable(2);
  Lose(3);
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_EQ(Load(), model);
  EXPECT_FALSE(IsEndUnreadable());
  ASSERT_TRUE(journal->Maintain().ok());
  ExpectSetAside();
}

TEST_F(JournalDamageTest, AnUnreadableSectorWithoutAFrameCostsNothing) {
  Write(2);
  MakeUnreadable(6);
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_FALSE(IsEndUnreadable());
  ASSERT_TRUE(journal->Maintain().ok());
  ExpectSetAside();
}

TEST_F(JournalDamageTest, AnUnreadableSectorWhereTheNextFrameWouldBeginIsReported) {
  Write(3);
  const std::string intact = *bytes_;
  MakeUnreadable(3);
  EXPECT_TRUE(IsEndUnreadable());
  *bytes_ = intact;
  ASSERT_EQ(disk.files.size(), 2u);
  JournalDisk::MakeUnreadable(disk.files.rbegin()->second.get(), 0);
  EXPECT_TRUE(IsEndUnreadable()) << "a large frame would have begun the next file";
}

TEST_F(JournalDamageTest, AFileWhoseLastFrameIsInDoubtIsKept) {
  Write(2, /*bytes=*/1000);
  (*bytes_)[kJournalBlockBytes + 500] ^= 1;
  Open();
  ASSERT_TRUE(journal->Close().ok());
  EXPECT_TRUE(disk.set_aside.contains(first_));
}

// The files of the later frames may be reused first, and the bad frame would then be the end again.
TEST_F(JournalDamageTest, ADoubtThatLaterFramesHaveEndedDoesNotReturn) {
  constexpr size_t kInTheTable = 16;
  Write(3);
  const LoadedLogs before = model;
  Write(1);
  (*bytes_)[3 * kJournalBlockBytes + kInTheTable] ^= 1;
  model = before;
  Open();
  ASSERT_TRUE(journal->Maintain().ok());
  ASSERT_TRUE(IsEndUnreadable());
  Write(1);
  Open();
  ASSERT_FALSE(IsEndUnreadable());
  ASSERT_TRUE(journal->Maintain().ok());
  ExpectSetAside();
}

TEST_F(JournalDamageTest, TheScrubLeavesIntactFilesAlone) {
  Write(20);
  Scrub();
  EXPECT_TRUE(disk.set_aside.empty());
}

// The bit is in the frame's header, so the checksum of the batch is still right.
TEST_F(JournalDamageTest, TheScrubReadsTheDiskAndSavesTheBatchFromMemory) {
  Write(3);
  disk.page_cache[first_] = *bytes_;
  (*bytes_)[2 * kJournalBlockBytes + 1] ^= 1;
  Scrub();
  ExpectSetAside();
}

TEST_F(JournalDamageTest, TheScrubFindsAnUnreadableSectorOfABatchThatIsNotInMemory) {
  Write(3);
  Open();
  MakeUnreadable(1);
  EXPECT_TRUE(absl::IsDataLoss(journal->ReadRecord(Segment(0), LogPosition(2), 0, 9).status()));
  Scrub();
  Lose(2);
  ExpectSetAside();
}

TEST_F(JournalDamageTest, AFileInWhichAMoveMeetsDamageIsNotReused) {
  Write(2, /*bytes=*/100);
  Open();
  MakeUnreadable(0);
  ASSERT_TRUE(journal->Maintain().ok());
  Lose(1);
  ExpectSetAside();
}

TEST_F(JournalDamageTest, DeletedFilesAreSavedAndTakeNoMoreFrames) {
  Write(12);
  disk.files.clear();
  journal->FindMissingFiles();
  ASSERT_TRUE(journal->Maintain().ok());
  Write(1);
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalDamageTest, AFileThatIsDeletedJustBeforeItsReuseEndsNothing) {
  Write(2, /*bytes=*/100);
  Open();
  disk.files.clear();
  ASSERT_TRUE(journal->Maintain().ok());
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalDamageTest, ADamagedFileStaysWhileAFrameIsWrittenToIt) {
  Write(1);
  MakeUnreadable(0);
  during = [&, is_first = true](JournalDisk::Operation) mutable {
    if (!std::exchange(is_first, false)) return absl::OkStatus();
    Scrub();
    // The write must not go on in a file that has left the journal.
    return disk.set_aside.empty() ? absl::OkStatus() : PowerOff();
  };
  ASSERT_TRUE(Commit(Append({0}, 100)).ok());
  EXPECT_TRUE(journal->needs_maintenance());
  ASSERT_TRUE(journal->Maintain().ok());
  ExpectSetAside();
}

TEST_F(JournalDamageTest, FramesShareNoSectorOfADiskWithLargeOnes) {
  ASSERT_TRUE(journal->Close().ok());
  disk.sector_bytes = 4 * kJournalBlockBytes;
  Open();
  ASSERT_TRUE(journal->Maintain().ok());
  ASSERT_TRUE(Commit(Append({0}, 100)).ok());
  ASSERT_TRUE(Commit(Append({0}, 100)).ok());
  const ScannedFile scanned = ReadJournal(files.get()).value().files.at(0).scanned;
  ASSERT_EQ(scanned.frames.size(), 2u);
  EXPECT_EQ(scanned.frames[1].offset, disk.sector_bytes);
  EXPECT_EQ(scanned.damaged_blocks, 0u) << "padding is no damage";
}

}  // namespace
}  // namespace sextant::storage
