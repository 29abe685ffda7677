// What a segment says that it may have had (docs/design/damage.md, "Witnesses").
#include "gtest/gtest.h"
#include "storage-node/segment/segment_testing.h"

namespace sextant::storage::testing {
namespace {

// The segment has stored LSN 1 and 2.
class SegmentDoubtTest : public ::testing::Test, protected Rig {
 protected:
  SegmentDoubtTest() {
    Store(Batch({Redo(1, 0)}));
    Store(Batch({Redo(2, 1, {.prev_page = 1})}, {.vdl = 1, .pg_lsn_at_vdl = 1}));
  }
  void Store(const log::EncodedBatch& batch) {
    Send(batch);
    Settle();
  }
  void Claim(const protocol::RaiseEpochRequest& request) {
    segment().RaiseEpoch(request, ReplyToken(9));
    Settle();
  }
  void Restart(uint64_t marked, Lsn doubted = {}) {
    segment() = Segment(disk.state);
    for (const auto& [position, bytes] : disk.log)
      segment().Restore(position, log::DecodeBatch(*bytes));
    disk.high_water = {kSegment, disk.log.rbegin()->first, Lsn(marked)};
    segment().FinishRestore(disk.high_water, doubted);
  }
  Lsn MayHaveHad() { return segment().Status().may_have_had; }
};

TEST_F(SegmentDoubtTest, AMarkAboveTheLogIsADoubtUntilTheRecordsArrive) {
  Restart(4);
  EXPECT_FALSE(segment().Status().is_damaged);
  Store(Batch({Redo(3, 2)}));
  Claim(Raise(2, 2));
  Crash();
  EXPECT_EQ(MayHaveHad(), Lsn(4));
  Store(Batch({Redo(4, 3)}, {.epoch = 2}));
  EXPECT_EQ(MayHaveHad(), Lsn());
}

TEST_F(SegmentDoubtTest, ATruncationEndsADoubtForGood) {
  Restart(4);
  Claim(Raise(2, 2, {Cut(2, 3, 100)}));
  EXPECT_EQ(MayHaveHad(), Lsn());
  Crash();
  EXPECT_EQ(MayHaveHad(), Lsn());
}

TEST_F(SegmentDoubtTest, AGapIsInDoubtOnlyIfAWriteMayHaveFilledIt) {
  Store(Batch({Redo(5, 4)}));
  Restart(5);
  EXPECT_EQ(MayHaveHad(), Lsn());
  Restart(5, Lsn(5));
  EXPECT_EQ(MayHaveHad(), Lsn(5));
}

TEST_F(SegmentDoubtTest, ADoubtWithoutABoundOutlastsAFenceButNotATruncation) {
  Restart(2, kUnknownScl);
  Claim(Raise(2, 2));
  Store(Batch({Redo(3, 2)}, {.epoch = 2, .vdl = 3, .pg_lsn_at_vdl = 3}));
  EXPECT_EQ(MayHaveHad(), protocol::kAnyLsn);
  Claim(Raise(2, 2, {Cut(2, 3, 100)}));
  EXPECT_EQ(MayHaveHad(), Lsn());
}

TEST_F(SegmentDoubtTest, ADoubtWithoutABoundEndsWhenItHasCaughtUpWithItsWriter) {
  Restart(2, kUnknownScl);
  Store(Batch({}, {.vdl = 2, .pg_lsn_at_vdl = 2}));
  Store(Batch({}, {.vdl = 3, .pg_lsn_at_vdl = 3}));
  EXPECT_EQ(MayHaveHad(), protocol::kAnyLsn);
  Store(Batch({Redo(3, 2)}));
  EXPECT_EQ(MayHaveHad(), Lsn());
}

TEST_F(SegmentDoubtTest, AMarkThatNamesTheLostFrameBoundsIt) {
  segment() = Segment(disk.state);
  segment().Restore(LogPosition(1), log::DecodeBatch(*disk.log.begin()->second));
  segment().FinishRestore(disk.high_water, kUnknownScl);
  EXPECT_TRUE(segment().Status().is_damaged);
  EXPECT_EQ(MayHaveHad(), Lsn(2));
}

TEST_F(SegmentDoubtTest, DamageInTheMiddleIsBoundedByTheEndOfTheLog) {
  segment().MarkDamaged(LogPosition(1));
  EXPECT_EQ(MayHaveHad(), Lsn(2));
}

TEST_F(SegmentDoubtTest, ALastResortReadsWhatLiesBelowTheDamage) {
  Store(Batch({}, {.vdl = 2, .pg_lsn_at_vdl = 2, .pgmrpl = 2}));
  segment().MarkDamaged(LogPosition(2));
  protocol::ReadPagesRequest read = ReadRequest(1);
  EXPECT_FALSE(segment().PlanPageRead(read).ok());
  read.is_last_resort = true;
  EXPECT_TRUE(segment().PlanPageRead(read).ok());
  const auto listed = segment().PlanPageCopy(
      {.segment = kSegment, .epoch = VolumeEpoch(1), .is_last_resort = true}, 10);
  ASSERT_TRUE(listed.ok());
  EXPECT_EQ(listed->read_point, Lsn(1));
}

}  // namespace
}  // namespace sextant::storage::testing
