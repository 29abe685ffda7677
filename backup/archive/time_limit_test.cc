// A restore by time stops at the right commit, or names the LSNs between which it cannot tell.
#include "backup/archive/time_limit.h"

#include <gmock/gmock.h>

#include "common/base/text.h"
#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

// A chunk that the writer of epoch 2 archived after a snapshot of LSN 10 at second 10. It has one
// commit for each LSN from 11 on, and those through `inherited` are of epoch 1.
class TimedChunk {
 public:
  TimedChunk(std::vector<CommitTime> times_in_seconds, bool is_old, uint64_t inherited) {
    LogRun run{.times = std::move(times_in_seconds), .are_times_from_memory = is_old};
    for (CommitTime& time : run.times) {
      time.time_us *= kSecondUs;
      if (time.earliest_us) *time.earliest_us *= kSecondUs;
    }
    for (uint64_t lsn = 11; lsn <= run.times.back().through.value(); ++lsn) {
      run.Append(VolumeId(1),
                 {.lsn = Lsn(lsn),
                  .prev_volume_lsn = Lsn(lsn - 1),
                  .epoch = VolumeEpoch(lsn <= inherited ? 1 : 2),
                  .is_cpl = true},
                 "");
    }
    bytes_ = EncodeLogRun(run);
  }

  // The LSN as of that second, or the refusal.
  std::string AsOf(int64_t second) const {
    TimeLimit limit(Lsn(10), 10 * kSecondUs);
    Lsn reached(10);
    EXPECT_OK(VisitCommits(VolumeId(1), *DecodeLogRun(bytes_), [&](const LoggedCommit& commit) {
      if (limit.Admits(commit, VolumeEpoch(2), second * kSecondUs)) reached = commit.lsn;
      return true;
    }));
    return limit.Check().ok() ? Text(reached) : std::string(limit.Check().message());
  }

 private:
  std::string bytes_;
};

auto RefusedBetween(int first, int last) {
  return ::testing::HasSubstr(Text("between LSN ", first, " and LSN ", last, ","));
}

TEST(TimeLimitTest, RecordedTimesAreExactWhoeverArchivedThem) {
  const TimedChunk chunk({{Lsn(11), 20}, {Lsn(12), 20}, {Lsn(13), 30}}, /*is_old=*/false, 12);
  EXPECT_EQ(chunk.AsOf(19), "10");
  EXPECT_EQ(chunk.AsOf(20), "12");
  EXPECT_EQ(chunk.AsOf(30), "13");
}

TEST(TimeLimitTest, CommitsWithoutAStampAreRefusedBetweenTheirBounds) {
  const TimedChunk chunk({{Lsn(11), 20}, {Lsn(13), 40, 25}, {Lsn(14), 50}}, /*is_old=*/false, 13);
  EXPECT_EQ(chunk.AsOf(25), "11");
  EXPECT_THAT(chunk.AsOf(26), RefusedBetween(11, 13));
  EXPECT_THAT(chunk.AsOf(39), RefusedBetween(11, 13));
  EXPECT_EQ(chunk.AsOf(40), "13");
}

TEST(TimeLimitTest, ALaterRecordedTimeSettlesCommitsWithoutAStamp) {
  const TimedChunk chunk({{Lsn(12), 90, 10}, {Lsn(13), 30}}, /*is_old=*/false, 13);
  EXPECT_THAT(chunk.AsOf(29), RefusedBetween(10, 12));
  EXPECT_EQ(chunk.AsOf(30), "13");
}

TEST(TimeLimitTest, AnOldPieceOfOneWriterRestoresAsBefore) {
  const TimedChunk chunk({{Lsn(11), 20}, {Lsn(14), 21}, {Lsn(15), 50}}, /*is_old=*/true, 0);
  EXPECT_EQ(chunk.AsOf(19), "10");
  EXPECT_EQ(chunk.AsOf(20), "11");
  EXPECT_EQ(chunk.AsOf(49), "14");
  EXPECT_EQ(chunk.AsOf(50), "15");
}

// LSN 12 got the time of a sign of life, and LSN 14 that of the opening.
TEST(TimeLimitTest, AnOldPieceCannotTellTheTimesOfAnEarlierWriter) {
  const TimedChunk chunk({{Lsn(12), 15}, {Lsn(14), 40}, {Lsn(15), 50}}, /*is_old=*/true, 14);
  EXPECT_EQ(chunk.AsOf(10), "10");
  EXPECT_THAT(chunk.AsOf(12), RefusedBetween(10, 14));
  EXPECT_THAT(chunk.AsOf(20), RefusedBetween(10, 14));
  EXPECT_EQ(chunk.AsOf(45), "14");
}

TEST(TimeLimitTest, AnOldPieceKeepsTheTimesThatAPromotedReaderKnew) {
  const TimedChunk chunk({{Lsn(11), 20}, {Lsn(12), 25}, {Lsn(13), 40}, {Lsn(14), 50}},
                         /*is_old=*/true, 13);
  EXPECT_EQ(chunk.AsOf(19), "10");
  EXPECT_EQ(chunk.AsOf(24), "11");
  EXPECT_THAT(chunk.AsOf(30), RefusedBetween(12, 13));
}

TEST(TimeLimitTest, AnOldPieceCannotTellTimesThatItsWriterForgot) {
  const TimedChunk repeated({{Lsn(11), 20}, {Lsn(13), 20}, {Lsn(14), 50}}, /*is_old=*/true, 0);
  EXPECT_THAT(repeated.AsOf(30), RefusedBetween(11, 13));
  EXPECT_EQ(repeated.AsOf(50), "14");
  const TimedChunk borrowed({{Lsn(11), 20}, {Lsn(15), 30}}, /*is_old=*/true, 0);
  EXPECT_THAT(borrowed.AsOf(25), RefusedBetween(11, 14));
  EXPECT_EQ(borrowed.AsOf(30), "15");
}

}  // namespace
}  // namespace sextant::backup
