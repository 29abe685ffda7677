// The journal's rules (docs/design/storage.md, "Journal"), one by one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "common/base/text.h"
#include "storage-node/store/journal/journal_testing.h"

namespace sextant::storage {
namespace {

using Operation = JournalDisk::Operation;

class JournalTest : public ::testing::Test, protected JournalRig {
 protected:
  void SetUp() override {
    Open();
    for (uint32_t pg = 0; pg < 3; ++pg) ASSERT_TRUE(Commit(Create(pg)).ok());
    ASSERT_TRUE(journal->Maintain().ok());
  }
  // So many frames of one block each.
  void Write(int frames, uint32_t pg = 0, size_t bytes = 3000) {
    for (int i = 0; i < frames; ++i) {
      ASSERT_TRUE(Commit(Append({pg}, bytes)).ok());
      ASSERT_TRUE(journal->Maintain().ok());
    }
  }
  std::string& FirstFile() { return *disk.files.begin()->second; }
  const JournalCounters& counters() const { return *options.counters; }
  // Runs `work` in the middle of the next read of a file.
  void DuringNextRead(std::function<void()> work) {
    during = [work = std::move(work)](Operation operation) mutable {
      if (operation == Operation::kRead && work) std::exchange(work, nullptr)();
      return absl::OkStatus();
    };
  }
};

TEST_F(JournalTest, ACommitIsOneWriteAndDoesNotTouchTheBackingStore) {
  int steps = 0;
  step = [&] {
    ++steps;
    return absl::OkStatus();
  };
  ASSERT_TRUE(Commit(Append({0, 1}, 100)).ok());
  EXPECT_EQ(steps, 1);
  EXPECT_EQ(Load(), model);
  EXPECT_TRUE(LoadFrom(backing.get()).at(Segment(0)).batches.empty());
  EXPECT_EQ(noted[Segment(1)], LogPosition(1)) << "the witness would not miss this frame";
}

TEST_F(JournalTest, NewFilesGetZerosOnlyWhileFramesAreSmall) {
  options = {.file_bytes = 1 << 20};
  Open();
  std::vector<bool> zeroed;
  disk.on_create = [&](const auto& has_time) { zeroed.push_back(has_time()); };
  // Each file is collected late, so the ring grows. The model would be slow for so many bytes.
  uint64_t position = 0;
  const auto write = [&](int frames, size_t bytes) {
    zeroed.clear();
    const auto batch = std::make_shared<const std::string>(bytes, 'x');
    for (int i = 0; i < frames; ++i) {
      EXPECT_TRUE(journal->Commit({.log = {{Segment(0), LogPosition(++position), batch}}}).ok());
      EXPECT_TRUE(journal->Maintain().ok());
    }
    EXPECT_FALSE(zeroed.empty());
    return zeroed;
  };
  EXPECT_THAT(write(300, 3000), ::testing::Each(true));
  EXPECT_THAT(write(3, 400 << 10), ::testing::Each(true)) << "a few large commits are no load";
  write(8, 400 << 10);
  EXPECT_THAT(write(8, 400 << 10), ::testing::Each(false));
  EXPECT_TRUE(write(600, 3000).back());
}

TEST_F(JournalTest, AnyFlippedBitOfTheLastFrameLeavesItsTailInDoubt) {
  Write(2, 0, 20);
  const uint64_t salt = disk.files.begin()->first.salt;
  const JournalFrame last = ScanFrames(FirstFile(), salt).frames.back().frame;
  Open();
  EXPECT_EQ(journal->DoubtedThrough(Segment(0)), Lsn());
  for (uint32_t at = 0; at < last.size; ++at) {
    FirstFile()[kJournalBlockBytes + at] ^= 4;
    Open();
    const bool hits_table = at < last.batches[0].offset;
    EXPECT_EQ(journal->DoubtedThrough(Segment(0)), hits_table ? kUnknownScl : Lsn(2)) << at;
    EXPECT_EQ(journal->DoubtedThrough(Segment(1)), hits_table ? kUnknownScl : Lsn()) << at;
    EXPECT_EQ(Load().at(Segment(0)).mark, LogPosition(1)) << "a doubt is not damage";
    FirstFile()[kJournalBlockBytes + at] ^= 4;
  }
}

TEST_F(JournalTest, TheMarkKeepsADoubtAfterItsFrameIsGone) {
  Write(2);
  FirstFile()[kJournalBlockBytes + 2000] ^= 4;
  Open();
  ASSERT_TRUE(journal->Close().ok());
  EXPECT_EQ(backing->LoadHighWater(Segment(0)).value(),
            (LogHighWater{Segment(0), LogPosition(1), Lsn(2)}));
}

TEST_F(JournalTest, LogThatIsCollectedSoonNeverLeavesTheJournal) {
  for (int round = 0; round < 20; ++round) {
    Write(8);
    ASSERT_TRUE(Commit(Collect(0, /*kept=*/3)).ok());
  }
  EXPECT_EQ(counters().frames, 160u);
  EXPECT_EQ(counters().moved_bytes, 0u);
  EXPECT_LE(disk.files.size(), options.max_files);
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, LogThatOutgrowsTheRingIsMoved) {
  Write(100);
  EXPECT_EQ(counters().frames, 100u);
  EXPECT_GT(counters().moved_bytes, 0u);
  EXPECT_EQ(counters().file_bytes, options.max_files * options.file_bytes);
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, FilesThatAreMostlyPaddingDoNotMakeTheRingGrow) {
  Write(100, /*pg=*/0, /*bytes=*/100);
  EXPECT_EQ(counters().frames, 100u);
  EXPECT_EQ(disk.files.size(), JournalRing::kMinFiles);
}

TEST_F(JournalTest, ALargeCommitAndOneThatFindsTheRingFullGoToTheBackingStore) {
  ASSERT_TRUE(Commit(Append({0}, options.max_frame_bytes() + 1)).ok());
  EXPECT_EQ(counters().bypasses, 1u);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Commit(Append({0}, 100)).ok());
  EXPECT_EQ(counters().frames, 8u);
  EXPECT_EQ(counters().bypasses, 3u);
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, RecordsAreReadFromMemoryFromFilesAndFromTheBackingStore) {
  Write(60);
  for (const auto& [position, batch] : model.at(Segment(0)).batches) {
    EXPECT_EQ(journal->ReadBatch(Segment(0), position).value(), batch);
    EXPECT_EQ(journal->ReadRecord(Segment(0), position, 2990, 10).value(), batch.substr(2990));
    for (const uint32_t offset : {2991u, UINT32_MAX}) {
      EXPECT_TRUE(absl::IsDataLoss(journal->ReadRecord(Segment(0), position, offset, 10).status()));
    }
  }
  EXPECT_TRUE(absl::IsNotFound(journal->ReadBatch(Segment(0), LogPosition(61)).status()));
}

// The frames of other segments follow, and the backing store knows no mark.
TEST_F(JournalTest, AFlippedBitCostsOneFrameAndTheMarkShowsIt) {
  Write(1, /*pg=*/1, /*bytes=*/40);
  Write(2, /*pg=*/2, /*bytes=*/40);
  LoadedLogs expected = model;
  expected.at(Segment(1)).batches.clear();
  const JournalFileName name = disk.files.begin()->first;
  const uint32_t size = ScanFrames(FirstFile(), name.salt).frames.at(0).frame.size;
  for (uint32_t bit = 0; bit < size * 8; ++bit) {
    const char mask = static_cast<char>(1 << bit % 8);
    FirstFile()[bit / 8] ^= mask;
    Open();
    ASSERT_EQ(Load(), expected) << "bit " << bit;
    ASSERT_EQ(ScanFrames(FirstFile(), name.salt).damaged_blocks, 1u);
    FirstFile()[bit / 8] ^= mask;
  }
}

TEST_F(JournalTest, DamageThatAppearsWhileTheNodeRunsIsNeitherServedNorMoved) {
  Write(10);
  FirstFile()[1000] ^= 1;
  EXPECT_TRUE(absl::IsDataLoss(journal->ReadBatch(Segment(0), LogPosition(1)).status()));
  ASSERT_TRUE(journal->Close().ok());
  model.at(Segment(0)).batches.erase(LogPosition(1));
  EXPECT_EQ(LoadFrom(backing.get()), model);
}

TEST_F(JournalTest, AFileThatWasCutShortIsEmptiedAndRemoved) {
  Write(4);
  const JournalFileName name = disk.files.begin()->first;
  FirstFile().resize(2 * kJournalBlockBytes + 100);
  Open();
  ASSERT_TRUE(journal->Maintain().ok());
  EXPECT_FALSE(disk.files.contains(name));
  EXPECT_EQ(Load().at(Segment(0)).batches.size(), 2u);
}

TEST_F(JournalTest, AFrameOfAnEarlierTurnDoesNotCount) {
  Write(8, /*pg=*/0, /*bytes=*/100);
  const std::shared_ptr<std::string> file = disk.files.begin()->second;
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): The file may change.
  const std::string earlier = *file;
  Write(8, /*pg=*/1, /*bytes=*/100);
  ASSERT_EQ(disk.files.rbegin()->second, file) << "the file was not reused";
  ASSERT_EQ(*file, earlier);
  EXPECT_TRUE(ScanFrames(*file, disk.files.rbegin()->first.salt).frames.empty());
}

// A user's rows can contain any bytes, and the scan looks at every block behind a damaged frame.
TEST_F(JournalTest, AFrameInsideABatchDoesNotCount) {
  const StoreWrite forged = Append({1}, 100);
  const IncarnationId incarnation = model.at(Segment(1)).state.incarnation;
  JournalFrame frame{.batches = {{Segment(1), incarnation, LogPosition(1)}}};
  std::string inner;
  EncodeFrame(forged.log, &frame, &inner);
  SealFrame(/*salt=*/2, &inner);
  ASSERT_TRUE(Commit(Append({0}, 100)).ok());
  const auto first = ScanFrames(FirstFile(), disk.files.begin()->first.salt).frames.at(0);
  StoreWrite write = Append({0}, 1);
  write.log[0].batch = std::make_shared<std::string>(
      std::string(kJournalBlockBytes - first.frame.batches[0].offset, 'x') + inner);
  ASSERT_TRUE(Commit(write).ok());
  ASSERT_EQ(FirstFile().find(inner), 2 * kJournalBlockBytes);
  FirstFile()[kJournalBlockBytes] ^= 1;
  Open();
  EXPECT_TRUE(Load().at(Segment(1)).batches.empty());
}

TEST_F(JournalTest, AFailedWriteIsFinal) {
  during = [](Operation) { return absl::UnavailableError("input/output error"); };
  const absl::Status first = Commit(Append({0}, 100));
  EXPECT_THAT(std::string(first.message()), ::testing::HasSubstr("input/output error"));
  during = [](Operation) { return absl::OkStatus(); };
  EXPECT_EQ(Commit(Append({0}, 100)), first);
  EXPECT_EQ(journal->Maintain(), first);
  EXPECT_EQ(backing->WritePage(Segment(0), PageNo(1), {Lsn(1), "page"}), first);
}

// RESOURCE_EXHAUSTED would tell the segment that it may use the position again.
TEST_F(JournalTest, AWriteWithoutSpaceIsNoRefusal) {
  during = [](Operation) { return absl::ResourceExhaustedError("no space left on device"); };
  EXPECT_EQ(Commit(Append({0}, 100)).code(), absl::StatusCode::kAborted);
}

TEST_F(JournalTest, AFullDiskRefusesBatchesAndTakesPromises) {
  Write(3);
  free_bytes = 0;
  store_disk->SetFull(true);
  EXPECT_TRUE(absl::IsResourceExhausted(Commit(Append({0}, 100))));
  EXPECT_TRUE(Commit(Collect(0, /*kept=*/1)).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(journal->Close()));
  Open();
  EXPECT_EQ(Load(), model);
  free_bytes = UINT64_MAX;
  store_disk->SetFull(false);
  Write(3);
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, CommitsGoOnWhereNoFileCanBeCreated) {
  ASSERT_TRUE(journal->Close().ok());
  Open();
  during = [](Operation) { return absl::ResourceExhaustedError("no space left on device"); };
  EXPECT_TRUE(absl::IsResourceExhausted(journal->Maintain()));
  EXPECT_TRUE(Commit(Append({0}, 100)).ok());
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, TheRingShrinksWhenTheDiskIsShortOfSpace) {
  Write(24);
  ASSERT_EQ(disk.files.size(), 4u);
  ASSERT_TRUE(Commit(Collect(0)).ok());
  free_bytes = options.file_bytes;
  ASSERT_TRUE(journal->Maintain().ok());
  EXPECT_EQ(disk.files.size(), JournalRing::kMinFiles);
}

TEST_F(JournalTest, TheRingGrowsWithTheLogAndShrinksWhenThatIsCollected) {
  options.max_files = 1024;
  Open();
  Write(800);
  EXPECT_EQ(counters().moved_bytes, 0u);
  EXPECT_GE(disk.files.size(), 100u);
  ASSERT_TRUE(Commit(Collect(0, /*kept=*/20)).ok());
  ASSERT_TRUE(journal->Maintain().ok());
  EXPECT_LE(disk.files.size(), JournalRing::kSpareFiles + 6);
  EXPECT_EQ(counters().moved_bytes, 0u);
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, AStopLeavesALargeJournalAsItIs) {
  options.most_bytes_at_stop = 10'000;
  Open();
  Write(6);
  EXPECT_TRUE(absl::IsFailedPrecondition(journal->Close()));
  EXPECT_EQ(counters().moved_bytes, 0u);
  Open();
  EXPECT_EQ(Load(), model);
}

TEST_F(JournalTest, AJournalThatIsSwitchedOffIsEmptied) {
  Write(20);
  options.max_files = 0;
  Open();
  Write(2);
  EXPECT_TRUE(disk.files.empty());
  EXPECT_EQ(LoadFrom(backing.get()), model);
}

TEST_F(JournalTest, OneFileHoldsTheSamePositionOfTwoIncarnations) {
  Write(1, /*pg=*/1);
  Write(2);
  ASSERT_TRUE(Commit(Create(0)).ok());
  Write(1);
  ASSERT_TRUE(journal->Close().ok());
  EXPECT_EQ(LoadFrom(backing.get()), model);
}

TEST_F(JournalTest, AMoveDoesNotBringBackWhatWasDroppedMeanwhile) {
  Write(10);
  DuringNextRead([&] { ASSERT_TRUE(Commit(Create(0)).ok()); });
  ASSERT_TRUE(journal->Close().ok());
  ASSERT_TRUE(model.at(Segment(0)).batches.empty());
  EXPECT_EQ(LoadFrom(backing.get()), model);
}

TEST_F(JournalTest, AReadThatIsOvertakenByTheNextTurnFindsTheMovedBatch) {
  for (const bool is_whole : {true, false}) {
    SCOPED_TRACE(is_whole);
    ASSERT_TRUE(Commit(Create(0)).ok());
    Write(1, /*pg=*/0, /*bytes=*/100);
    Open();
    DuringNextRead([&] { Write(40, /*pg=*/1, /*bytes=*/200); });
    const absl::StatusOr<std::string> read =
        is_whole ? journal->ReadBatch(Segment(0), LogPosition(1))
                 : journal->ReadRecord(Segment(0), LogPosition(1), 0, 100);
    EXPECT_EQ(read.value_or("an error"), model.at(Segment(0)).batches.at(LogPosition(1)));
  }
}

// Otherwise the loss of a frame would leave a log that begins behind its mark: damaged for good.
TEST_F(JournalTest, TheMarkIsStoredWithTheDropOfTheLog) {
  Write(2);
  ASSERT_TRUE(Commit(Collect(0)).ok());
  disk.files.clear();
  Open();
  EXPECT_EQ(Load(), model);
}

}  // namespace
}  // namespace sextant::storage
