// Time travel goes to commits, never in between, and says what is too old.
#include "compute-node/redo/commit_times.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "compute-node/redo/commit_clock.h"

namespace sextant::compute {
namespace {

using ::testing::HasSubstr;

class CommitTimesTest : public ::testing::Test {
 protected:
  CommitTimesTest() {
    times_.Begin({{Lsn(100), 1000}, {Lsn(103), 2000}, {Lsn(107), 2000}, {Lsn(110), 3000}});
  }
  CommitTimes times_;
};

TEST_F(CommitTimesTest, AnLsnIsTakenDownToTheNewestCommit) {
  EXPECT_EQ(*times_.AtLsn(Lsn(100)), Lsn(100));
  EXPECT_EQ(*times_.AtLsn(Lsn(102)), Lsn(100));
  EXPECT_EQ(*times_.AtLsn(Lsn(103)), Lsn(103));
  EXPECT_EQ(*times_.AtLsn(Lsn(110)), Lsn(110));
}

TEST_F(CommitTimesTest, ATimeIsTakenToWhatWasCommittedByThen) {
  EXPECT_EQ(*times_.AtTime(1000), Lsn(100));
  EXPECT_EQ(*times_.AtTime(1999), Lsn(100));
  EXPECT_EQ(*times_.AtTime(2000), Lsn(107));
  EXPECT_EQ(*times_.AtTime(INT64_MAX), Lsn(110));
}

TEST_F(CommitTimesTest, OlderThanTheHistoryIsTypedAndSaysWhatIsOldest) {
  for (const auto& result : {times_.AtLsn(Lsn(99)), times_.AtTime(999)}) {
    EXPECT_EQ(result.status().code(), absl::StatusCode::kOutOfRange);
    EXPECT_THAT(std::string(result.status().message()), HasSubstr("lsn 100"));
  }
  EXPECT_EQ(times_.AtLsn(Lsn(111)).status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(CommitTimes().AtLsn(Lsn(1)).status().code(), absl::StatusCode::kOutOfRange);
}

TEST_F(CommitTimesTest, ForgetsBelowTheNewestCommitThatIsStillNeeded) {
  times_.Forget(Lsn(106));
  EXPECT_EQ(times_.oldest(), Lsn(103));
  EXPECT_EQ(*times_.AtLsn(Lsn(106)), Lsn(103));
  times_.Forget(Lsn(1000));
  EXPECT_EQ(times_.oldest(), Lsn(110));
}

TEST_F(CommitTimesTest, AClockThatIsSetBackALittleDoesNotTurnTimeBack) {
  times_.Committed({Lsn(120), 5});
  EXPECT_EQ(*times_.AtTime(3000), Lsn(120));
  EXPECT_EQ(*times_.AtTime(2999), Lsn(107));
}

TEST_F(CommitTimesTest, CommitsOfOneTimeAreOneStep) {
  const auto steps = times_.Steps(Lsn(100), Lsn(110));
  ASSERT_EQ(steps.size(), 2u);
  EXPECT_EQ(steps[0], (protocol::DurableStep{Lsn(107), 2000}));
  EXPECT_EQ(steps[1], (protocol::DurableStep{Lsn(110), 3000}));
  ASSERT_EQ(times_.Steps(Lsn(100), Lsn(103)).size(), 1u);
  EXPECT_EQ(times_.Steps(Lsn(100), Lsn(103))[0].vdl, Lsn(103));
  EXPECT_TRUE(times_.Steps(Lsn(110), Lsn(200)).empty());
}

TEST(CommitTimes, GoesOnFromWhatAnotherNodeKnew) {
  const std::vector<protocol::DurableStep> history = {
      {Lsn(10), 100}, {Lsn(20), 200}, {Lsn(30), INT64_MAX, true}, {Lsn(40), INT64_MAX, true}};
  CommitTimes times(10);
  times.Resume(history, Lsn(30), 500);
  EXPECT_EQ(*times.AtLsn(Lsn(25)), Lsn(20));
  EXPECT_EQ(*times.AtTime(150), Lsn(10));
  EXPECT_THAT(std::string(times.AtTime(499).status().message()), HasSubstr("lsn 20 and lsn 30"));
  EXPECT_EQ(*times.AtTime(500), Lsn(30));
  EXPECT_EQ(times.newest(), Lsn(30));  // what lies above was annulled
  times.Committed({Lsn(50), 600});
  EXPECT_EQ(*times.AtLsn(Lsn(45)), Lsn(30));

  // There may have been commits between 20 and 25 that it did not hear of.
  times.Resume(history, Lsn(25), 500);
  EXPECT_EQ(times.size(), 1u);
  EXPECT_TRUE(absl::IsOutOfRange(times.AtLsn(Lsn(24)).status()));
  EXPECT_EQ(*times.AtLsn(Lsn(25)), Lsn(25));
  times.Resume({}, Lsn(0), 500);
  EXPECT_EQ(times.newest(), Lsn(0));
}

TEST_F(CommitTimesTest, ARecordedTimeIsKeptAndLowersTheBoundsBeforeIt) {
  times_.Committed({Lsn(111), 9000, /*is_upper_bound=*/true});
  times_.Committed({Lsn(120), 4000});
  EXPECT_EQ(times_.TimeOf(Lsn(120)), 4000);
  EXPECT_EQ(times_.TimeOf(Lsn(111)), std::nullopt);
  EXPECT_EQ(*times_.AtTime(4000), Lsn(120));
  EXPECT_TRUE(absl::IsOutOfRange(times_.AtTime(3999).status()));
  EXPECT_EQ(times_.NeededFrom(3999), Lsn(110));
}

TEST_F(CommitTimesTest, ForgottenCommitsAreNotGivenTheTimeOfALaterOne) {
  times_.Forget(Lsn(107));
  using Steps = std::vector<protocol::DurableStep>;
  EXPECT_EQ(times_.Steps(Lsn(100), Lsn(110)), (Steps{{Lsn(107), 2000, true}, {Lsn(110), 3000}}));
  EXPECT_EQ(times_.Steps(Lsn(100), Lsn(103)), (Steps{{Lsn(103), 2000, true}}));
}

TEST_F(CommitTimesTest, TimesReadFromTheLogReplaceTheBoundOfTheOpening) {
  CommitTimes opened;
  opened.Resume({}, Lsn(110), 5000);
  opened.Committed({Lsn(200), 6000});
  opened.Prepend(times_);
  EXPECT_EQ(*opened.AtTime(2500), Lsn(107));
  EXPECT_EQ(*opened.AtTime(3000), Lsn(110));
  EXPECT_EQ(*opened.AtTime(6000), Lsn(200));
}

TEST_F(CommitTimesTest, AFollowerAnswersForAPastTimeOnlyOnceItIsCompleteThroughIt) {
  EXPECT_TRUE(times_.CheckArrived(2500, /*complete_us=*/0, /*now_us=*/9000).ok());
  EXPECT_TRUE(absl::IsUnavailable(times_.CheckArrived(5000, 4000, 9000)));
  EXPECT_TRUE(times_.CheckArrived(5000, 5000, 9000).ok());
  EXPECT_TRUE(times_.CheckArrived(9001, 0, 9000).ok());
}

TEST(CommitClock, StampsGiveTheTimesBackFromAnyAbsoluteOneOn) {
  constexpr int64_t kStart = 1'798'283'000'000'000;
  const std::string page(4096, 'a');
  CommitClock clock(kStart);
  StampReader from_start, from_second;
  // The clock is behind the previous writer's at first, and is set back later.
  const std::vector<std::pair<int64_t, int64_t>> now_and_time = {
      {-50, 0}, {300, 300}, {100, 300}, {999'999, 999'999}, {1'000'000, 1'000'000}};
  for (const auto& [now, time] : now_and_time) {
    page::PageChange change{PageNo(1), Lsn(1), false, "\1\1a"};
    EXPECT_EQ(clock.Stamp(kStart + now, page, &change), kStart + time);
    const std::optional<uint64_t> stamp = page::ReadTimeStamp(change.payload, false);
    EXPECT_EQ(from_start.Next(stamp), kStart + time);
    if (time == 0) continue;
    EXPECT_EQ(from_second.Next(stamp).has_value(), time == 1'000'000);
  }
  EXPECT_EQ(from_start.Next(std::nullopt), std::nullopt);
  EXPECT_EQ(from_start.Next(5), std::nullopt) << "relative to a commit without a stamp";
}

TEST(CommitTimes, IsBounded) {
  CommitTimes times(3);
  for (uint64_t i = 1; i < 100; ++i) times.Committed({Lsn(i), static_cast<int64_t>(i)});
  EXPECT_EQ(times.size(), 3u);
  EXPECT_EQ(times.oldest(), Lsn(97));
}

constexpr int64_t kSecondUs = 1'000'000, kHourUs = 3600 * kSecondUs;

TEST(CommitClock, FollowsAStepBackAndLeavesTheCommitAfterAJumpUnstamped) {
  const std::string page(4096, 'a');
  CommitClock clock;
  StampReader stamps;
  Instant now;
  const auto commit = [&](int64_t now_us) {
    page::PageChange change{PageNo(1), Lsn(1), false, "\1\1a"};
    now = now + absl::Seconds(10);
    if (!clock.NoteJump(now_us, now)) clock.Stamp(now_us, page, &change);
    return stamps.Next(page::ReadTimeStamp(change.payload, false));
  };
  EXPECT_EQ(commit(kHourUs), kHourUs);
  EXPECT_EQ(commit(kHourUs + 10 * kSecondUs), kHourUs + 10 * kSecondUs);
  EXPECT_EQ(commit(5 * kHourUs), std::nullopt);
  EXPECT_EQ(commit(5 * kHourUs + 10 * kSecondUs), 5 * kHourUs + 10 * kSecondUs);
  EXPECT_EQ(commit(kHourUs + 40 * kSecondUs), kHourUs + 40 * kSecondUs);
}

// The clock jumps from hour 1 to hour 5.
CommitTimes AheadFromLsn20() {
  CommitTimes times;
  times.Begin({{Lsn(10), kHourUs}, {Lsn(20), 5 * kHourUs, true}, {Lsn(30), 5 * kHourUs + 1}});
  return times;
}

TEST(CommitTimes, AClockThatWasAheadIsNotKept) {
  CommitTimes times = AheadFromLsn20();
  EXPECT_THAT(std::string(times.AtTime(2 * kHourUs).status().message()), HasSubstr("lsn 10 and"));
  times.Committed({Lsn(40), kHourUs + 3 * kSecondUs});
  times.Committed({Lsn(50), kHourUs + 5 * kSecondUs});
  CommitTimes promoted;
  promoted.Resume(times.Newest(times.size()), Lsn(50), kHourUs + 9 * kSecondUs);
  for (const CommitTimes& each : {times, promoted}) {
    EXPECT_EQ(*each.AtTime(kHourUs), Lsn(10));
    EXPECT_THAT(std::string(each.AtTime(kHourUs + kSecondUs).status().message()),
                HasSubstr("after LSN 30"));
    EXPECT_EQ(*each.AtTime(kHourUs + 4 * kSecondUs), Lsn(40));
    EXPECT_EQ(each.TimeOf(Lsn(30)), 5 * kHourUs + 1);
    EXPECT_EQ(each.NeededFrom(kHourUs + 4 * kSecondUs), Lsn(10));
    EXPECT_TRUE(absl::IsUnavailable(each.CheckArrived(2 * kHourUs, 0, 3 * kHourUs)));
  }
  times.Forget(Lsn(40));
  EXPECT_EQ(*times.AtTime(5 * kHourUs + 1), Lsn(50));
}

TEST(CommitTimes, AStepBackIsNoticedWithoutACommit) {
  CommitTimes times = AheadFromLsn20();
  const int64_t corrected_us = kHourUs + 3 * kSecondUs;
  times.NoteComplete(corrected_us, /*told_us=*/kHourUs);  // by a mirror that is behind
  EXPECT_TRUE(absl::IsOutOfRange(times.AtTime(corrected_us).status()));
  times.NoteComplete(corrected_us, /*told_us=*/5 * kHourUs);
  EXPECT_EQ(*times.AtTime(corrected_us), Lsn(30));
}

}  // namespace
}  // namespace sextant::compute
