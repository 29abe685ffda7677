// The small rules of a catch-up: its sources, its requests in flight, and its progress.
#include <algorithm>
#include <cstdlib>
#include <vector>

#include "common/volume/membership.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage-node/segment/catch_up_meter.h"
#include "storage-node/segment/copy_window.h"
#include "storage-node/segment/sources.h"

namespace sextant::storage {
namespace {

using ::testing::ElementsAre;

volume::Membership SixMembers() {
  return {
      .members = {{"a1", "a"}, {"a2", "a"}, {"b1", "b"}, {"b2", "b"}, {"c1", "c"}, {"c2", "c"}}};
}

std::vector<quorum::Slot> RankFor(const volume::Membership& group, quorum::Slot slot) {
  return RankMembers({.membership = group, .slot = slot});
}

TEST(RankMembersTest, TheOwnZoneComesFirstAndCandidatesLast) {
  EXPECT_THAT(RankFor(SixMembers(), 2), ElementsAre(3, 0, 1, 4, 5));
  const volume::Membership one = volume::BeginChange(SixMembers(), 1, {"a3", "a"}).value();
  EXPECT_THAT(RankFor(one, 6), ElementsAre(1, 0, 3, 4, 5, 2));
  EXPECT_THAT(RankFor(one, 0), ElementsAre(1, 2, 3, 4, 5, 6));
}

TEST(RankMembersTest, TheTwoSegmentsOfAZoneDoNotShareASource) {
  volume::Membership group = volume::BeginChange(SixMembers(), 4, {"c3", "c"}).value();
  group = volume::BeginChange(group, 5, {"c4", "c"}).value();
  for (const size_t place : {0, 2}) EXPECT_NE(RankFor(group, 6)[place], RankFor(group, 7)[place]);
  EXPECT_NE(RankFor(SixMembers(), 4)[1], RankFor(SixMembers(), 5)[1]);
}

class SourcesTest : public ::testing::Test {
 protected:
  // Makes requests for so long. A peer whose wait is negative fails after that time.
  std::vector<quorum::Slot> Ask(absl::Duration time) {
    std::vector<quorum::Slot> asked;
    for (const Instant end = now_ + time; now_ < end;) {
      asked.push_back(sources_.Choose({0, 1, 2}, now_));
      const int wait = waits_ms_[asked.back()];
      now_ = now_ + absl::Milliseconds(std::abs(wait));
      wait < 0 ? sources_.Failed(now_) : sources_.Delivered(now_);
    }
    return asked;
  }

  Sources sources_;
  std::vector<int> waits_ms_ = {10, 10, 10};
  Instant now_;
};

TEST_F(SourcesTest, ThePreferredPeerStaysUnlessItIsSlow) {
  waits_ms_ = {40, 1, 1};
  EXPECT_THAT(Ask(absl::Minutes(1)), ::testing::Each(0));
  waits_ms_[0] = 1500;
  Ask(absl::Seconds(5));
  EXPECT_THAT(Ask(absl::Minutes(1)), ::testing::Each(1));
}

TEST_F(SourcesTest, WhereAllAreSlowThePreferredOneReturnsUnlessAnotherIsMuchFaster) {
  waits_ms_ = {300, 200, 250};
  Ask(absl::Seconds(10));
  EXPECT_THAT(Ask(absl::Minutes(1)), ::testing::Each(0));
  waits_ms_[0] = 900;
  Ask(absl::Seconds(5));
  EXPECT_THAT(Ask(absl::Minutes(1)), ::testing::Each(1));
}

TEST_F(SourcesTest, APreferredPeerThatHasFailedOnceIsTriedAgain) {
  waits_ms_[0] = -1;
  EXPECT_THAT(Ask(absl::Milliseconds(20)), ElementsAre(0, 1, 1));
  waits_ms_[0] = 10;
  EXPECT_EQ(Ask(absl::Seconds(2)).back(), 0);
}

TEST_F(SourcesTest, APeerThatTimesOutCostsLittleOfTheTime) {
  waits_ms_[0] = -6000;
  EXPECT_LE(std::ranges::count(Ask(absl::Minutes(10)), 0), 4);
}

TEST_F(SourcesTest, SlowFailuresStillReachTheLastPeer) {
  waits_ms_ = {-1, -20'000, 10};
  EXPECT_THAT(Ask(absl::Milliseconds(20'005)), ElementsAre(0, 1, 2));
}

// A link of so many replies a second answers after its round trip and its queue.
size_t RequestsOnLink(absl::Duration round_trip, double replies_per_second) {
  CopyWindow window;
  for (int i = 0; i < 100; ++i) {
    const absl::Duration queue =
        absl::Seconds(static_cast<double>(window.requests()) / replies_per_second);
    window.Answered(512, std::max(round_trip + absl::Seconds(1 / replies_per_second), queue));
  }
  return window.requests();
}

TEST(CopyWindowTest, ItFillsADistantLinkAndQueuesLittleOnASlowOne) {
  EXPECT_EQ(RequestsOnLink(absl::Milliseconds(80), 400), CopyWindow::kMostRequests);
  EXPECT_LE(RequestsOnLink(absl::Milliseconds(1), 2), 3u);
  EXPECT_EQ(RequestsOnLink(absl::Milliseconds(1), 0.1), 1u);
}

TEST(CopyWindowTest, NothingIsGuessedWhileRepliesDiffer) {
  CopyWindow window;
  for (const uint64_t span : {512, 700, 513, 900}) {
    window.Answered(span, absl::Milliseconds(80));
    EXPECT_EQ(window.requests(), 1u);
  }
}

TEST(CatchUpMeterTest, LsnsThatRecoveriesHaveSkippedAreNoWork) {
  const std::vector<volume::Truncation> cuts = {{VolumeEpoch(2), Lsn(10), Lsn(1000)},
                                                {VolumeEpoch(3), Lsn(10), Lsn(2000)},
                                                {VolumeEpoch(4), Lsn(2005), Lsn(3000)}};
  EXPECT_EQ(CountUsableLsns(Lsn(4), Lsn(3002), cuts), 6u + 5 + 2);
  EXPECT_EQ(CountUsableLsns(Lsn(4), Lsn(8), cuts), 4u);
  EXPECT_EQ(CountUsableLsns(Lsn(2001), Lsn(2005), cuts), 4u);
  EXPECT_EQ(CountUsableLsns(Lsn(3009), Lsn(3002), cuts), 0u);
}

TEST(CatchUpMeterTest, ItCountsPagesTheirReadBackAndTheLog) {
  constexpr uint64_t kStep = 100 << 20;
  CatchUpMeter meter(1 << 30);
  meter.ExpectLog(100);
  Instant now;
  const auto measure = [&](uint64_t to_copy, uint64_t to_read_back, uint64_t log_steps) {
    now = now + absl::Seconds(1);
    return meter.Measure({to_copy * kStep, to_read_back * kStep}, log_steps * kStep / 100, now);
  };
  // Four steps of pages, their read-back at a quarter of that, and five steps of log.
  EXPECT_EQ(measure(4, 4, 5).time_left, std::nullopt);
  meter.Copied(kStep);
  protocol::CatchUpProgress progress = measure(3, 4, 5);
  EXPECT_DOUBLE_EQ(progress.share(), 0.1);
  EXPECT_EQ(progress.time_left, absl::Seconds(9));
  meter.Copied(3 * kStep);
  meter.ReadBack(4 * kStep);
  EXPECT_DOUBLE_EQ(measure(0, 0, 5).share(), 0.5);
  // The records turn out twice as large as the peer has said.
  meter.Fetched(2 * kStep, kStep / 100);
  EXPECT_DOUBLE_EQ(measure(0, 0, 4).share(), 7.0 / 15);
}

}  // namespace
}  // namespace sextant::storage
