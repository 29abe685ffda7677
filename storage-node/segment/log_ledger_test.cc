// Whose log goes when several volumes share a disk.
#include "storage-node/segment/log_ledger.h"

#include <gtest/gtest.h>

namespace sextant::storage {
namespace {

// Batches have one byte, and the newest four of a volume are protected.
class LogLedgerTest : public ::testing::Test {
 protected:
  static constexpr VolumeId kOne{1}, kOther{2};
  // By default, time travel alone holds its log.
  struct Volume {
    uint64_t bytes = 100;
    protocol::RoomQuestion question{
        .kept_bytes = 32, .vdl = Lsn(1000), .holds = {Lsn(1000), Lsn(1000), Lsn(1000)}};
    Lsn released, pgmrpl;
    bool has_writer = true;
  };

  void Plan(uint64_t room) {
    now_ = now_ + absl::Minutes(1);
    std::vector<LogLedger::Log> logs;
    for (const auto& [id, volume] : {std::pair(kOne, one_), std::pair(kOther, other_)}) {
      if (volume.has_writer) ledger_.Asked(id, volume.question, now_);
      LogExtent extent(LogPosition(1));
      for (uint64_t lsn = 1; lsn <= volume.bytes; ++lsn)
        extent.Store(LogPosition(lsn), Lsn(lsn), 1);
      logs.push_back({id, volume.bytes, page_bytes_, volume.released,
                      std::max(volume.released, volume.pgmrpl),
                      std::bind_front(&LogExtent::Pieces, extent)});
    }
    ledger_.Plan(room, logs, now_);
  }
  // The budget of reads is then `bytes`, and that of members half as much.
  void PlanForReads(uint64_t bytes) { Plan(96 + bytes / 2); }
  protocol::HoldFloors Floors(VolumeId volume) const { return ledger_.ReportFor(volume).floors; }

  LogLedger ledger_;
  Volume one_, other_;
  uint64_t page_bytes_ = 0;
  Instant now_;
};

TEST_F(LogLedgerTest, TheVolumesShareOneBudgetAndTheLargestHoldEnds) {
  other_.bytes = 120;
  Plan(296);
  EXPECT_EQ(Floors(kOther), protocol::HoldFloors());
  PlanForReads(180);
  EXPECT_EQ(Floors(kOther), (protocol::HoldFloors{Lsn(40), Lsn(40), Lsn(), Lsn(40)}));
  EXPECT_EQ(Floors(kOne), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, LogThatNobodyHoldsGoesFirst) {
  other_.released = Lsn(30);
  PlanForReads(160);
  EXPECT_EQ(Floors(kOne).reads, Lsn(10));
}

TEST_F(LogLedgerTest, TheCheapestLossGoesFirst) {
  one_.pgmrpl = Lsn(10);
  one_.question.holds.work_from = Lsn(30);
  one_.question.holds.final_from = Lsn(80);
  other_.question.holds.final_from = Lsn(20);
  const auto ends = [this](uint64_t bytes) {
    PlanForReads(200 - bytes);
    return std::pair(Floors(kOne).reads.value(), Floors(kOther).reads.value());
  };
  using Ends = std::pair<uint64_t, uint64_t>;
  EXPECT_EQ(ends(10), Ends(10, 0)) << "a member";
  EXPECT_EQ(ends(50), Ends(30, 20)) << "time travel in both";
  EXPECT_EQ(ends(100), Ends(80, 20)) << "a snapshot";
  EXPECT_EQ(ends(110), Ends(80, 30)) << "the consumer that holds most";
}

TEST_F(LogLedgerTest, AMembersHoldEndsOnlyWhereNoReadHoldsTheLog) {
  one_.pgmrpl = Lsn(10);
  Plan(260);
  EXPECT_EQ(Floors(kOne), protocol::HoldFloors{.members = Lsn(10)});
  EXPECT_EQ(Floors(kOther), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, AQuietVolumeKeepsItsLogUntilACommitHasTakenAllOtherLog) {
  one_.bytes = 3;
  other_.question.holds = {};
  PlanForReads(32);
  EXPECT_EQ(Floors(kOne), protocol::HoldFloors());
  EXPECT_EQ(Floors(kOther).reads, Lsn(71));
  other_.question.wanted_for_commit = 400 + 96;
  Plan(400);
  EXPECT_EQ(Floors(kOne), protocol::HoldFloors());
  other_.question.wanted_for_commit = 400 + 103;
  Plan(400);
  EXPECT_EQ(Floors(kOne).commit, Lsn(3));
}

TEST_F(LogLedgerTest, ACommitGetsJustItsRoomEvenFromAnotherVolumesArchive) {
  other_.bytes = 4;
  other_.question.wanted_for_commit = 430;
  one_.question.holds = {};
  Plan(400);
  EXPECT_EQ(Floors(kOne), protocol::HoldFloors{.commit = Lsn(30)});
  EXPECT_EQ(Floors(kOther), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, ACopyPassesOverSparedLogAndEndsNothingInVain) {
  other_.question.wanted_for_copy = 430;
  other_.question.holds.final_from = Lsn();
  one_.question.holds = {Lsn(10), Lsn(10), Lsn(10)};
  Plan(400);
  EXPECT_EQ(Floors(kOne).optional, Lsn(10));
  EXPECT_EQ(Floors(kOther).optional, Lsn(20));
  other_.question.wanted_for_copy = 507;
  Plan(400);
  EXPECT_EQ(Floors(kOther), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, LogThatBecomesAsManyPagesOrHasNoWriterGainsNothing) {
  Plan(176);
  one_.has_writer = false;
  Plan(176);
  EXPECT_EQ(ledger_.ReportFor(kOther).reclaimable_bytes, 100U);
  one_.has_writer = true;
  page_bytes_ = 100;
  Plan(176);
  EXPECT_EQ(ledger_.ReportFor(kOther).reclaimable_bytes, 0U);
  EXPECT_EQ(Floors(kOne).optional, Lsn());
}

TEST_F(LogLedgerTest, CollectedLogCountsUntilItsSpaceHasReturned) {
  Plan(100);
  ledger_.Plan(150, {}, now_ + absl::Seconds(1));
  EXPECT_EQ(ledger_.ReportFor(kOther).reclaimable_bytes, 150U);
  ledger_.Plan(150, {}, now_ + absl::Seconds(6));
  EXPECT_EQ(ledger_.ReportFor(kOther).reclaimable_bytes, 0U);
}

}  // namespace
}  // namespace sextant::storage
