// A mirror reports a lag only while it makes progress. mirror_report.h.
#include "compute-node/server/mirror_report.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::server {
namespace {

v1::MirrorProgress ProgressWith(const absl::Status& verdict, const MirrorObservation& observed) {
  compute::VolumeStatus volume{.phase = compute::VolumePhase::kOpen};
  volume.verdict = verdict;
  v1::MirrorProgress progress;
  FillMirrorProgress(volume, observed, &progress);
  return progress;
}

TEST(MirrorReport, TheLagIsAtLeastTheAgeOfWhatIsNotDurable) {
  EXPECT_EQ(ProgressWith(absl::OkStatus(), {.lag = absl::Milliseconds(2)}).lag_ms(), 2);
  EXPECT_EQ(
      ProgressWith(absl::OkStatus(), {.lag = absl::Milliseconds(2), .waited = absl::Seconds(1)})
          .lag_ms(),
      1000);
  EXPECT_FALSE(ProgressWith(absl::OkStatus(), {}).has_lag_ms());
}

TEST(MirrorReport, ARegionWithoutProgressHasNoLag) {
  const absl::Duration last = absl::Milliseconds(2);
  for (const v1::MirrorProgress& still :
       {ProgressWith(absl::UnavailableError("too few members of pg 0 answer"), {.lag = last}),
        ProgressWith(absl::OkStatus(), {.lag = last, .waited = absl::Minutes(1)})}) {
    EXPECT_TRUE(still.stands_still());
    EXPECT_NE(still.trouble(), "");
    EXPECT_FALSE(still.has_lag_ms());
  }
  const v1::MirrorProgress cut_off =
      ProgressWith(absl::OkStatus(), {.trouble = "not reached", .lag = last});
  EXPECT_FALSE(cut_off.stands_still());
  EXPECT_FALSE(cut_off.has_lag_ms());
}

TEST(MirrorReport, ACopyStandsStillOnlyWithoutProgress) {
  const absl::Status no_quorum = absl::UnavailableError("too few members of pg 0 answer");
  const v1::MirrorProgress copies =
      ProgressWith(no_quorum, {.waited = absl::Hours(1), .copy_pause = absl::Seconds(2)});
  EXPECT_FALSE(copies.stands_still());
  EXPECT_EQ(copies.progress_seconds(), 2);
  EXPECT_NE(copies.trouble(), "") << "the region does not follow yet";
  const v1::MirrorProgress still = ProgressWith(no_quorum, {.copy_pause = absl::Minutes(1)});
  EXPECT_TRUE(still.stands_still());
  EXPECT_THAT(still.trouble(), ::testing::HasSubstr("no progress for 60 s: too few members"));
}

TEST(MirrorReport, AMirrorThatKeepsWaitingForItsStorageNodesStandsStill) {
  const auto progress_after = [](compute::VolumePhase phase, absl::Duration opening_time) {
    compute::VolumeStatus volume{.phase = phase};
    volume.opening_time = opening_time;
    volume.detail = "no storage node has answered";
    v1::MirrorProgress progress;
    FillMirrorProgress(volume, {}, &progress);
    return progress;
  };
  const v1::MirrorProgress still = progress_after(compute::VolumePhase::kWaiting, absl::Minutes(1));
  EXPECT_TRUE(still.stands_still());
  EXPECT_THAT(still.trouble(), ::testing::HasSubstr("for 60 s: no storage node has answered"));
  EXPECT_FALSE(progress_after(compute::VolumePhase::kWaiting, absl::Seconds(1)).stands_still());
  EXPECT_FALSE(progress_after(compute::VolumePhase::kRecovering, absl::Minutes(1)).stands_still());
  EXPECT_FALSE(progress_after(compute::VolumePhase::kOpen, absl::Minutes(1)).stands_still());
}

}  // namespace
}  // namespace sextant::server
