// Whose log goes when several volumes share a disk.
#include "storage-node/segment/log_ledger.h"

#include <gtest/gtest.h>

namespace sextant::storage {
namespace {

// Each volume has 100 batches of one byte, and those of kOlder came first.
class LogLedgerTest : public ::testing::Test {
 protected:
  static constexpr VolumeId kOlder{2}, kNewer{1};

  LogLedgerTest() {
    for (uint64_t lsn = 1; lsn <= 100; ++lsn) extent_.Store(LogPosition(lsn), Lsn(lsn), 1);
    ledger_.Asked(kOlder, older_, now_);
  }
  void Plan(uint64_t room, bool has_older_writer = true) {
    now_ = now_ + absl::Minutes(1);
    if (has_older_writer) ledger_.Asked(kOlder, older_, now_);
    ledger_.Asked(kNewer, newer_, now_);
    const auto pieces = std::bind_front(&LogExtent::Pieces, &extent_);
    ledger_.Plan(
        room,
        {{kNewer, 100, page_bytes_, released_, pieces}, {kOlder, 100, page_bytes_, Lsn(), pieces}},
        now_);
  }
  protocol::HoldFloors Floors(VolumeId volume) const { return ledger_.ReportFor(volume).floors; }

  LogLedger ledger_;
  LogExtent extent_{LogPosition(1)};
  protocol::RoomQuestion older_{.kept_bytes = 32, .vdl = Lsn(100), .spared_from = Lsn(100)},
      newer_ = older_;
  uint64_t page_bytes_ = 0;
  Lsn released_;
  Instant now_;
};

TEST_F(LogLedgerTest, TheVolumesShareOneBudgetAndTheOldestLogGoes) {
  Plan(296);
  EXPECT_EQ(Floors(kOlder), protocol::HoldFloors());
  Plan(176);
  EXPECT_EQ(Floors(kOlder), (protocol::HoldFloors{Lsn(100), Lsn(40), Lsn(), Lsn(40)}));
  EXPECT_EQ(Floors(kNewer), protocol::HoldFloors{.members = Lsn(20)});
}

TEST_F(LogLedgerTest, LogThatNobodyHoldsGoesFirst) {
  released_ = Lsn(30);
  Plan(176);
  EXPECT_EQ(Floors(kOlder).reads, Lsn(10));
}

TEST_F(LogLedgerTest, ACommitGetsJustItsRoomEvenFromAnotherVolumesArchive) {
  newer_.wanted_for_commit = 430;
  older_.spared_from = Lsn();
  Plan(400);
  EXPECT_EQ(Floors(kOlder), protocol::HoldFloors{.commit = Lsn(30)});
  EXPECT_EQ(Floors(kNewer), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, ACopyPassesOverSparedLogAndEndsNothingInVain) {
  newer_.wanted_for_copy = 430;
  older_.spared_from = Lsn(10);
  Plan(400);
  EXPECT_EQ(Floors(kOlder).optional, Lsn(10));
  EXPECT_EQ(Floors(kNewer).optional, Lsn(20));
  newer_.wanted_for_copy = 511;
  Plan(400);
  EXPECT_EQ(Floors(kNewer), protocol::HoldFloors());
}

TEST_F(LogLedgerTest, LogThatBecomesAsManyPagesOrHasNoWriterGainsNothing) {
  Plan(176, /*has_older_writer=*/false);
  EXPECT_EQ(ledger_.ReportFor(kNewer).reclaimable_bytes, 100U);
  page_bytes_ = 100;
  Plan(176);
  EXPECT_EQ(ledger_.ReportFor(kNewer).reclaimable_bytes, 0U);
  EXPECT_EQ(Floors(kOlder).optional, Lsn());
}

TEST_F(LogLedgerTest, CollectedLogCountsUntilItsSpaceHasReturned) {
  Plan(100);
  ledger_.Plan(150, {}, now_ + absl::Seconds(1));
  EXPECT_EQ(ledger_.ReportFor(kNewer).reclaimable_bytes, 150U);
  ledger_.Plan(150, {}, now_ + absl::Seconds(6));
  EXPECT_EQ(ledger_.ReportFor(kNewer).reclaimable_bytes, 0U);
}

}  // namespace
}  // namespace sextant::storage
