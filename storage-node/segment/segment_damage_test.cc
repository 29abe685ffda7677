// Damage found at rest: a batch of the log that cannot be read any more, and stored page versions.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage-node/segment/gossip.h"
#include "storage-node/segment/page_repair.h"
#include "storage-node/segment/scrub.h"
#include "storage-node/segment/segment_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

using namespace sextant::storage::testing;  // NOLINT: test tools
using ::sextant::testing::StatusIs;
using ::testing::SizeIs;

// Three batches: 1 to 3, 4 to 6, 7 to 9.
Rig ThreeBatches() {
  Rig rig;
  for (uint64_t first : {1, 4, 7}) {
    rig.Send(Batch({Redo(first, first - 1, {.prev_page = first - 1}),
                    Redo(first + 1, first, {.prev_page = first}),
                    Redo(first + 2, first + 1, {.prev_page = first + 1})}));
    rig.Settle();
  }
  rig.Send(Batch({}, {.vdl = 9, .pg_lsn_at_vdl = 9}));
  rig.Settle();
  return rig;
}

TEST(SegmentDamageTest, ADamagedBatchIsMissedUntilItsRecordsComeAgain) {
  Rig rig = ThreeBatches();
  Rig peer = rig.Clone();
  EXPECT_EQ(rig.segment().MarkDamaged(LogPosition(2)), 3u);
  EXPECT_EQ(rig.segment().MarkDamaged(LogPosition(2)), 0u) << "known already";
  protocol::SegmentStatus status = rig.segment().Status();
  EXPECT_EQ(status.scl, Lsn(3));
  EXPECT_TRUE(status.is_damaged);
  EXPECT_EQ(status.records_ahead, 3u);
  EXPECT_TRUE(Gossip::IsLacking(status));
  EXPECT_THAT(rig.segment().PlanPageRead(rig.ReadRequest(9)),
              StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_OK(rig.segment().PlanPageRead(rig.ReadRequest(3)));
  const auto log = rig.segment().PlanLogRead({.segment = kSegment, .epoch = VolumeEpoch(1)});
  ASSERT_OK(log);
  EXPECT_THAT(log->records, SizeIs(3));
  EXPECT_FALSE(log->is_last) << "damage is not the end of the log";
  EXPECT_THAT(
      rig.segment().PlanLogRead({.segment = kSegment, .epoch = VolumeEpoch(1), .after = Lsn(3)}),
      StatusIs(absl::StatusCode::kDataLoss));

  // From a peer, together with what is held soundly: that is not taken twice.
  rig.Send(Batch({Redo(4, 3, {.prev_page = 3}), Redo(5, 4, {.prev_page = 4}),
                  Redo(6, 5, {.prev_page = 5}), Redo(7, 6, {.prev_page = 6})}));
  rig.Settle();
  status = rig.segment().Status();
  EXPECT_EQ(status.scl, Lsn(9));
  EXPECT_FALSE(status.is_damaged);
  EXPECT_EQ(status.records_ahead, 0u);
  const auto plans = rig.segment().PlanPageRead(rig.ReadRequest(9));
  ASSERT_OK(plans);
  EXPECT_OK(rig.Fold(plans->front()));
  EXPECT_EQ(rig.segment().MarkDamaged(LogPosition(2)), 0u) << "nothing lies there any more";

  // A later write in flight does not look like damage.
  rig.Send(Batch({Redo(10, 9, {.prev_page = 9})}));
  rig.Take();
  EXPECT_FALSE(rig.segment().Status().is_damaged);
}

TEST(SegmentDamageTest, ARestartFindsTheSame) {
  Rig rig = ThreeBatches();
  rig.segment().MarkDamaged(LogPosition(2));
  rig.Send(Batch({Redo(4, 3), Redo(5, 4), Redo(6, 5)}));
  rig.Settle();
  std::string bytes = *rig.disk.log.at(LogPosition(2));
  bytes[bytes.size() - 1] ^= 1;
  rig.disk.log[LogPosition(2)] = std::make_shared<const std::string>(bytes);
  rig.Crash();
  EXPECT_EQ(rig.scl(), Lsn(9));
  EXPECT_FALSE(rig.segment().Status().is_damaged);
}

TEST(SegmentDamageTest, TheLastBatchIsLackedAboveVdlToo) {
  Rig rig = ThreeBatches();
  rig.segment().MarkDamaged(LogPosition(3));
  EXPECT_EQ(rig.scl(), Lsn(6));
  EXPECT_TRUE(rig.segment().HasGap());
  rig.Send(Batch({Redo(10, 9, {.prev_page = 9})}));
  rig.Settle();
  EXPECT_EQ(rig.scl(), Lsn(6));
  rig.Send(Batch({Redo(7, 6), Redo(8, 7), Redo(9, 8)}));
  rig.Settle();
  EXPECT_EQ(rig.scl(), Lsn(10));
}

TEST(SegmentDamageTest, ATruncationMayTakeTheDamageAway) {
  Rig rig;
  rig.Send(Batch({Redo(1, 0), Redo(2, 1)}));
  rig.Settle();
  rig.Send(Batch({Redo(3, 2), Redo(4, 3)}));
  rig.Settle();
  rig.segment().MarkDamaged(LogPosition(2));
  EXPECT_TRUE(rig.segment().Status().is_damaged);
  rig.segment().RaiseEpoch(Raise(2, 2, {Cut(2, 2, 100)}), ReplyToken(5));
  rig.Settle();
  EXPECT_EQ(rig.scl(), Lsn(2));
  EXPECT_FALSE(rig.segment().Status().is_damaged);
  EXPECT_EQ(rig.segment().Status().records_ahead, 0u);
}

// The group's last LSN lies below the truncation's VDL, so members that had healed long before
// looked damaged until a new writer announced something; in a recovery there was none yet, and it
// reported a loss.
TEST(SegmentDamageTest, WhatHealedStaysWholeWhenATruncationEndsBetweenRecords) {
  Rig rig;
  for (uint64_t lsn : {1, 2, 3}) {
    rig.Send(Batch({Redo(lsn, lsn - 1)}));
    rig.Settle();
  }
  rig.disk.log.erase(LogPosition(1));
  rig.Crash();
  ASSERT_TRUE(rig.segment().Status().is_damaged);
  rig.Send(Batch({Redo(1, 0)}));
  rig.Send(Batch({Redo(10, 3)}));
  rig.Settle();
  ASSERT_FALSE(rig.segment().Status().is_damaged);
  rig.segment().RaiseEpoch(Raise(2, 2, {Cut(2, 6, 100)}), ReplyToken(5));
  rig.Settle();
  EXPECT_EQ(rig.scl(), Lsn(3));
  EXPECT_FALSE(rig.segment().Status().is_damaged);
  rig.Crash();
  EXPECT_EQ(rig.scl(), Lsn(3));
  EXPECT_FALSE(rig.segment().Status().is_damaged);
  // What shows that the group has nothing between 3 and 6 is gone too: it might have.
  rig.disk.log.erase(LogPosition(5));
  rig.Crash();
  EXPECT_TRUE(rig.segment().Status().is_damaged);
}

// What had come again long before counted as damage at a start that found an ordinary gap, and
// three such members were none too many for recovery any more.
TEST(SegmentDamageTest, WhatHealedIsNoDamageAtAStartWithAGap) {
  Rig rig;
  for (uint64_t lsn : {1, 2, 3}) {
    rig.Send(Batch({Redo(lsn, lsn - 1)}));
    rig.Settle();
  }
  rig.disk.log.erase(LogPosition(1));
  rig.Crash();
  ASSERT_TRUE(rig.segment().Status().is_damaged);
  rig.Send(Batch({Redo(1, 0)}));
  rig.Settle();
  ASSERT_FALSE(rig.segment().Status().is_damaged);
  EXPECT_TRUE(rig.disk.state.healed.empty()) << "it costs no write of its own";

  rig.Send(Batch({Redo(9, 8)}));  // 4 to 8 are yet to come
  rig.Take();
  rig.RefuseUnsynced();
  rig.Send(Batch({Redo(9, 8)}));
  rig.Settle();
  EXPECT_EQ(rig.disk.state.healed, PositionSet::Of(LogPosition(1)));
  rig.Crash();
  EXPECT_EQ(rig.scl(), Lsn(3));
  EXPECT_FALSE(rig.segment().Status().is_damaged) << "it never held what it lacks";

  // Any other position is damage as ever.
  Rig other = rig.Clone();
  other.disk.log.erase(LogPosition(2));
  other.Crash();
  EXPECT_TRUE(other.segment().Status().is_damaged);
  other = rig.Clone();
  other.disk.log.erase(std::prev(other.disk.log.end()));
  other.Crash();
  EXPECT_TRUE(other.segment().Status().is_damaged);
}

TEST(SegmentDamageTest, WhatScrubbingFoundIsMadeGoodDurablyToo) {
  Rig rig = ThreeBatches();
  rig.segment().MarkDamaged(LogPosition(2));
  rig.Send(Batch({Redo(10, 9)}));
  rig.Settle();
  EXPECT_TRUE(rig.disk.state.healed.empty()) << "it is lacked still";
  rig.Send(Batch({Redo(4, 3), Redo(5, 4), Redo(6, 5)}));
  rig.Settle();
  rig.Send(Batch({Redo(20, 19)}));
  rig.Take();
  rig.segment().MarkDamaged(LogPosition(3));  // while that is being written
  rig.Settle();
  EXPECT_EQ(rig.disk.state.healed, PositionSet::Of(LogPosition(2)));
  EXPECT_TRUE(rig.segment().Status().is_damaged);
  rig.disk.log.erase(LogPosition(2));
  rig.Crash();
  EXPECT_FALSE(rig.segment().Status().is_damaged);
  EXPECT_EQ(rig.scl(), Lsn(10));
}

TEST(SegmentDamageTest, TheLogsBeginningTakesWhatWasMadeGoodWithIt) {
  Rig rig = ThreeBatches();
  rig.segment().MarkDamaged(LogPosition(1));
  rig.Send(Batch({Redo(1, 0), Redo(2, 1, {.prev_page = 1}), Redo(3, 2, {.prev_page = 2})}));
  rig.Settle();
  rig.Send(Batch({Redo(10, 9, {.prev_page = 9})},
                 {.vdl = 9, .pg_lsn_at_vdl = 9, .pgmrpl = 9, .held_by_all = 9}));
  rig.Settle();
  ASSERT_EQ(rig.disk.state.healed, PositionSet::Of(LogPosition(1)));
  ASSERT_TRUE(rig.Collect());
  EXPECT_TRUE(rig.disk.state.healed.empty());
  rig.Crash();
  EXPECT_FALSE(rig.segment().Status().is_damaged);
  EXPECT_EQ(rig.scl(), Lsn(10));
}

TEST(SegmentDamageTest, AScrubSeesWhatTheSegmentCountsOn) {
  Rig rig = ThreeBatches();
  rig.Send(Batch({Redo(12, 11)}));  // above a gap
  rig.Settle();
  LogReadPlan plan = rig.segment().PlanScrub(Lsn(0), 1);
  EXPECT_THAT(plan.records, SizeIs(1));
  EXPECT_FALSE(plan.is_last);
  plan = rig.segment().PlanScrub(Lsn(1), 1 << 20);
  ASSERT_THAT(plan.records, SizeIs(9));
  EXPECT_EQ(plan.records.back().lsn, Lsn(12));
  EXPECT_TRUE(plan.is_last);
  rig.segment().MarkDamaged(LogPosition(2));
  EXPECT_THAT(rig.segment().PlanScrub(Lsn(1), 1 << 20).records, SizeIs(6));
}

// --- page versions

class PageRepairTest : public ::testing::Test {
 protected:
  PageRepairTest() {
    status_.segment = kSegment;
    status_.descriptor = FreshState().descriptor;
    status_.known_vdl = Lsn(50);
    status_.pgmrpl = Lsn(20);
  }
  std::optional<PageRepair::Make> Next() { return repair_.Next(status_, {3, 4}, now_); }
  std::optional<PageRepair::Replace> Made(uint64_t lsn) {
    return repair_.Made(protocol::ReadPagesReply{{{Lsn(lsn), std::string(kPageBytes, 'x')}}}, now_);
  }

  protocol::SegmentStatus status_;
  PageRepair repair_{{}, Prng(1)};
  Instant now_ = Instant::FromNanos(0);
};

TEST_F(PageRepairTest, AsksTheSegmentItselfThenItsPeers) {
  EXPECT_EQ(Next(), std::nullopt);
  repair_.Found({kPage, Lsn(30)}, now_);
  repair_.Found({kPage, Lsn(30)}, now_);
  EXPECT_EQ(repair_.size(), 1u);
  auto make = Next();
  ASSERT_TRUE(make.has_value());
  EXPECT_EQ(make->peer, std::nullopt);
  EXPECT_EQ(make->request.read_point, Lsn(30));
  EXPECT_EQ(Next(), std::nullopt) << "one at a time";
  EXPECT_EQ(repair_.Made(absl::DataLossError("collected"), now_), std::nullopt);
  EXPECT_EQ(Next()->peer, quorum::Slot(3));
  EXPECT_EQ(repair_.Made(absl::UnavailableError("away"), now_), std::nullopt);
  EXPECT_EQ(Next()->peer, quorum::Slot(4));
  const auto replace = Made(30);
  ASSERT_TRUE(replace.has_value());
  EXPECT_EQ(replace->image->lsn, Lsn(30));
  EXPECT_EQ(replace->drop, std::nullopt) << "it takes the damaged one's place";
  EXPECT_EQ(Next(), std::nullopt) << "one at a time";
  EXPECT_FALSE(repair_.empty());
  repair_.Replaced(absl::OkStatus(), now_);
  EXPECT_TRUE(repair_.empty());
  repair_.Found({kPage, Lsn(30)}, now_);
  EXPECT_TRUE(repair_.empty()) << "reported by the reading that repaired it";
  repair_.Found({kPage, Lsn(30)}, now_ + absl::Minutes(2));
  EXPECT_FALSE(repair_.empty());
}

TEST_F(PageRepairTest, OneThatNobodyReadsAnyMoreGivesWayToANewerOne) {
  status_.log_start = Lsn(18);
  repair_.Found({kPage, Lsn(12)}, now_);
  EXPECT_EQ(Next()->request.read_point, Lsn(20));
  const auto replace = Made(18);
  EXPECT_EQ(replace->image->lsn, Lsn(18));
  EXPECT_EQ(replace->drop, Lsn(12));
  EXPECT_EQ(replace->read_floor, std::nullopt);
}

// Or after a restart, which may forget PGMRPL, a read below the newer one would find nothing and
// take the page for one that was never written.
TEST_F(PageRepairTest, ThatNobodyReadsItIsMadeDurableBeforeTheDrop) {
  status_.log_start = Lsn(17);
  repair_.Found({kPage, Lsn(12)}, now_);
  Next();
  const auto replace = Made(18);
  EXPECT_EQ(replace->read_floor, Lsn(20));
  EXPECT_EQ(replace->image->lsn, Lsn(18));
  EXPECT_EQ(replace->drop, Lsn(12));
}

TEST_F(PageRepairTest, AReplacementThatIsNotThereIsMadeAgain) {
  repair_.Found({kPage, Lsn(12)}, now_);
  Next();
  ASSERT_TRUE(Made(18).has_value());
  repair_.Replaced(absl::DataLossError("not there"), now_);
  EXPECT_FALSE(repair_.empty());
  EXPECT_EQ(Next(), std::nullopt) << "the disk is left alone for a while";
  now_ = now_ + absl::Seconds(1);
  EXPECT_EQ(Next()->request.pages[0], kPage);
  ASSERT_TRUE(Made(18).has_value());
  repair_.Replaced(absl::OkStatus(), now_);
  EXPECT_TRUE(repair_.empty());
}

TEST_F(PageRepairTest, AWriteThatWentAstrayIsDropped) {
  repair_.Found({kPage, Lsn(30)}, now_);
  Next();
  const auto replace = Made(0);
  EXPECT_EQ(replace->image, std::nullopt) << "the page was never written";
  EXPECT_EQ(replace->drop, Lsn(30));
}

TEST_F(PageRepairTest, WhatNobodyCanReplaceWaitsAndDoesNotKeepOthersWaiting) {
  repair_.Found({kPage, Lsn(30)}, now_);
  repair_.Found({kPage.Next(), Lsn(31)}, now_);
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(Next()->request.pages[0], kPage);
    repair_.Made(absl::UnavailableError("away"), now_);
  }
  EXPECT_EQ(Next(), std::nullopt);
  now_ = now_ + absl::Seconds(1);
  EXPECT_EQ(Next()->request.pages[0], kPage.Next());
  EXPECT_TRUE(Made(31).has_value());
  repair_.Replaced(absl::OkStatus(), now_);
  EXPECT_EQ(Next()->request.pages[0], kPage);
  EXPECT_TRUE(Made(30).has_value());
}

TEST_F(PageRepairTest, ANewerPageThanAskedForIsNoReplacement) {
  repair_.Found({kPage, Lsn(30)}, now_);
  Next();
  EXPECT_EQ(Made(31), std::nullopt);
  EXPECT_FALSE(repair_.empty());
}

// --- the walk

TEST(ScrubTest, WalksLogThenPagesThenRests) {
  Scrub scrub({.interval = absl::Minutes(10)});
  Instant now = Instant::FromNanos(0);
  for (int pass = 1; pass <= 2; ++pass) {
    ASSERT_EQ(std::get<Scrub::VerifyLog>(scrub.Next(now)).after, Lsn(0));
    EXPECT_TRUE(std::holds_alternative<std::monostate>(scrub.Next(now))) << "one at a time";
    scrub.LogVerified(Lsn(40));
    ASSERT_EQ(std::get<Scrub::VerifyLog>(scrub.Next(now)).after, Lsn(40));
    scrub.LogVerified(std::nullopt);
    ASSERT_EQ(std::get<Scrub::VerifyPages>(scrub.Next(now)).from, PageNo(0));
    scrub.PagesVerified(PageNo(33), now);
    ASSERT_EQ(std::get<Scrub::VerifyPages>(scrub.Next(now)).from, PageNo(33));
    now = now + absl::Minutes(1);
    scrub.PagesVerified(std::nullopt, now);
    EXPECT_EQ(scrub.passes(), static_cast<uint64_t>(pass));
    EXPECT_EQ(scrub.passed_at(), now);
    EXPECT_TRUE(std::holds_alternative<std::monostate>(scrub.Next(now)));
    now = now + absl::Minutes(9);
  }
}

}  // namespace
}  // namespace sextant::storage
