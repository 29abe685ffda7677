// OpenReadPoints: what views and grace points hold, and what the floor ends.
#include "compute-node/pages/open_read_points.h"

#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

class OpenReadPointsTest : public ::testing::Test {
 protected:
  std::mutex mutex_;
  OpenReadPoints points_{&mutex_, absl::Seconds(3), /*grace=*/absl::Seconds(1)};
};

TEST_F(OpenReadPointsTest, APointStaysOpenUntilItsLastViewIsDestroyed) {
  std::unique_ptr<ReadView> first = *points_.OpenView(Lsn(10));
  std::unique_ptr<ReadView> second = *points_.OpenView(Lsn(10));
  std::unique_ptr<ReadView> later = *points_.OpenView(Lsn(20));
  EXPECT_EQ(first->patience(), absl::Seconds(3));
  first = nullptr;
  EXPECT_EQ(points_.LowestOpen(), Lsn(10));
  second = nullptr;
  EXPECT_EQ(points_.LowestOpen(), Lsn(20));
  later = nullptr;
  EXPECT_EQ(points_.LowestOpen(), std::nullopt);
}

TEST_F(OpenReadPointsTest, PointsBelowTheFloorHoldNothing) {
  const std::unique_ptr<ReadView> ended = *points_.OpenView(Lsn(10));
  const std::unique_ptr<ReadView> kept = *points_.OpenView(Lsn(20));
  points_.AddGracePoint(Lsn(10), Instant());
  points_.PublishFloor(Lsn(20));
  EXPECT_EQ(points_.LowestOpen(), Lsn(20));
  EXPECT_EQ(points_.LowestGrace(), std::nullopt);
  EXPECT_TRUE(absl::IsOutOfRange(points_.CheckKept(Lsn(10))));
  EXPECT_TRUE(points_.CheckKept(Lsn(20)).ok());
  EXPECT_TRUE(absl::IsOutOfRange(points_.OpenView(Lsn(19)).status()));
}

TEST_F(OpenReadPointsTest, ARenewalCountsForItsTimeAndAboveTheFloor) {
  const std::unique_ptr<ReadView> view = *points_.OpenView(Lsn(20));
  const Instant later = Instant() + absl::Seconds(10);
  points_.AddGracePoint(Lsn(30), Instant());
  points_.Renew(Lsn(10), "on a reader", Instant());
  points_.Renew(Lsn(20), "a scan", later);
  points_.Renew(Lsn(30), "too young to need it", later);
  EXPECT_EQ(points_.RenewedWithin(absl::Seconds(10), later), (std::vector{Lsn(10), Lsn(20)}));
  EXPECT_EQ(points_.RenewedWithin(absl::Seconds(9), later), std::vector{Lsn(20)});
  ASSERT_EQ(points_.OpenRenewals().size(), 1);
  EXPECT_EQ(points_.OpenRenewals().at(Lsn(20)).work, "a scan");
  points_.PublishFloor(Lsn(21));
  EXPECT_TRUE(points_.RenewedWithin(absl::Seconds(10), later).empty());
  EXPECT_TRUE(points_.OpenRenewals().empty());
}

TEST_F(OpenReadPointsTest, GracePointsHoldAVdlForTheGracePeriodAndLittleLonger) {
  // VDL is the time in milliseconds.
  for (uint64_t ms = 0; ms <= 5000; ms += 10) {
    const Instant now = Instant() + absl::Milliseconds(ms);
    if (points_.IsGraceStepDue(now)) points_.AddGracePoint(Lsn(ms), now);
    if (ms < 1250) continue;
    EXPECT_LE(points_.LowestGrace(), Lsn(ms - 1000));
    EXPECT_GT(points_.LowestGrace(), Lsn(ms - 1250));
  }
}

}  // namespace
}  // namespace sextant::compute
