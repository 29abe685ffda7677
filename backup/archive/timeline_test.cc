// Timelines and admission: which objects make one history, and who may add to an archive.
#include "backup/archive/timeline.h"

#include <gmock/gmock.h>

#include <optional>
#include <utility>
#include <vector>

#include "backup/archive/admission.h"
#include "backup/archive/maintenance.h"
#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

constexpr TimelineId kEu{VolumeEpoch(1), 0xe1};
constexpr TimelineId kEuRestarted{VolumeEpoch(2), 0xe2};
constexpr TimelineId kTwinOfEuRestarted{VolumeEpoch(2), 0xcc};
constexpr TimelineId kAp{VolumeEpoch(203'000), 0xa1};
constexpr TimelineId kUs{VolumeEpoch(207'000), 0xb1};

// The archive of a volume that began in eu. LSN n is committed at time n.
class TimelineTest : public ::testing::Test {
 protected:
  TimelineTest() {
    Join(WriterOf({{kEu, 0}}));
    AddSnapshot(kEu, 10);
    AddLog(kEu, 10, 20);
    AddLog(kEu, 20, 40);
  }

  // The last of these writers, each with the VDL at which it opened the volume.
  static Applicant WriterOf(const std::vector<std::pair<TimelineId, uint64_t>>& writers) {
    Applicant applicant;
    std::vector<volume::Truncation> truncations;
    for (const auto& [timeline, vdl] : writers) {
      truncations.push_back({timeline.epoch, Lsn(vdl), Lsn(vdl + 1000)});
      if (timeline.is_tagged()) applicant.lineage.timelines.push_back(timeline);
    }
    applicant.history = MakeHistory(writers.back().first, truncations, applicant.lineage.timelines);
    return applicant;
  }
  void Join(const Applicant& writer) {
    current_ = writer.history;
    Add(NameOf(HistoryId{++sequence_, writer.history.timeline, 1}));
  }
  void Add(const std::string& name) { objects_.push_back({name, 1}); }
  std::string AddLog(TimelineId by, uint64_t after, uint64_t through, int64_t time_us = 0) {
    Add(NameOf(LogChunk{.after = Lsn(after),
                        .through = Lsn(through),
                        .epoch = by.epoch,
                        .time_us = time_us != 0 ? time_us : static_cast<int64_t>(through),
                        .tag = by.tag}));
    return objects_.back().name;
  }
  void AddSnapshot(TimelineId by, uint64_t lsn) {
    const auto time_us = static_cast<int64_t>(lsn);
    const std::string folder = FolderOf({Lsn(lsn), by.epoch, time_us, time_us, by.tag});
    Add(folder + kIndex);
    Add(folder + kVerified);
  }
  ArchiveCatalog All() const { return MakeCatalog(objects_); }
  ArchiveCatalog Current() const { return OnTimeline(All(), *current_); }
  Admission Judge(const Applicant& writer) const { return Admit(All(), current_, writer); }

  std::vector<StoredObject> objects_;
  std::optional<History> current_;
  uint64_t sequence_ = 0;
};

TEST_F(TimelineTest, APromotedRegionLeavesTheLostCommitsOnABranch) {
  const Applicant us = WriterOf({{kEu, 0}, {kUs, 30}});
  ASSERT_EQ(Judge(us), Admission::kJoin);
  Join(us);
  AddLog(kUs, 30, 1040);
  // The replaced region goes on, to higher LSNs and later times.
  AddLog(kEu, 40, 5000);
  AddSnapshot(kEu, 5000);

  for (const RestorePoint& moment :
       {RestorePoint(), RestorePoint{.time_us = 1035}, RestorePoint{.lsn = Lsn(1040)}}) {
    const auto routes = RoutesTo(Current(), moment);
    ASSERT_OK(routes);
    const std::vector<LogChunk>& log = routes->front().log;
    ASSERT_EQ(log.size(), 3u);
    EXPECT_EQ(log[1].through, Lsn(30));
    EXPECT_EQ(ParseName(NameOf(log[1]))->log->through, Lsn(40));
    EXPECT_EQ(log[2].timeline(), kUs);
  }
  EXPECT_FALSE(RoutesTo(Current(), {.time_us = 4000}).ok());
  EXPECT_THAT(BranchesOf(All(), us.history), ::testing::ElementsAre(kEu));
  const History eu = *HistoryOfAncestor(us.history, kEu);
  EXPECT_EQ(ForkOf(us.history, eu), Lsn(30));
  EXPECT_EQ(Windows(OnTimeline(All(), eu)).back().last, Lsn(5000));
  EXPECT_EQ(Judge(WriterOf({{kEu, 0}})), Admission::kReplaced);
  EXPECT_EQ(Judge(WriterOf({{kEu, 0}, {kEuRestarted, 5000}})), Admission::kReplaced);
}

TEST_F(TimelineTest, AnIdleReplacedRegionDoesNotVouchForLaterTimes) {
  Join(WriterOf({{kEu, 0}, {kUs, 40}}));
  AddLog(kEu, 40, 40, /*time_us=*/9000);
  EXPECT_FALSE(RoutesTo(Current(), {.time_us = 8000}).ok());
}

TEST_F(TimelineTest, APromotionCanCutBelowAnEarlierTruncation) {
  const History us = WriterOf({{kEu, 0}, {kEuRestarted, 40}, {kUs, 20}}).history;
  EXPECT_EQ(us.EndOf(kEu), Lsn(20));
  EXPECT_EQ(*DecodeHistory(EncodeHistory(us)), us);
  EXPECT_FALSE(DecodeHistory(EncodeHistory(us).substr(0, 20)).ok());
}

TEST_F(TimelineTest, OfTwoRacingPromotionsTheHigherClaimKeepsTheArchive) {
  Applicant us = WriterOf({{kEu, 0}, {kUs, 30}});
  Applicant ap = WriterOf({{kEu, 0}, {kAp, 20}});
  Join(us);
  ASSERT_EQ(Judge(ap), Admission::kJoin) << "us may be lost, too";
  Join(ap);
  us.has_joined = true;
  ASSERT_EQ(Judge(us), Admission::kJoin);
  Join(us);
  EXPECT_EQ(Judge(ap), Admission::kReplaced);
  EXPECT_EQ(Judge(WriterOf({{kEu, 0}, {kAp, 20}, {{kAp.epoch.Next(), 7}, 1500}})),
            Admission::kReplaced);
}

TEST_F(TimelineTest, AFolderThatWasPutBackIsRefusedHoweverFarItHasGot) {
  EXPECT_EQ(Judge(WriterOf({{kEu, 0}, {kEuRestarted, 30}})), Admission::kDiverged);
  ASSERT_EQ(Judge(WriterOf({{kEu, 0}, {kEuRestarted, 40}})), Admission::kJoin);
  Join(WriterOf({{kEu, 0}, {kEuRestarted, 40}}));
  AddLog(kEuRestarted, 40, 1050);

  // The same epoch and the same truncation, and then LSNs beyond those of the archive.
  Applicant twin = WriterOf({{kEu, 0}, {kTwinOfEuRestarted, 40}, {{VolumeEpoch(3), 3}, 1090}});
  EXPECT_EQ(Judge(twin), Admission::kDiverged);
  twin.takes_over = true;
  ASSERT_EQ(Judge(twin), Admission::kJoin);
  Join(twin);
  EXPECT_EQ(Windows(Current()).back().last, Lsn(40));
  EXPECT_THAT(BranchesOf(All(), twin.history), ::testing::ElementsAre(kEuRestarted));
}

TEST_F(TimelineTest, ACopyIsRefusedEvenIfItIsPromoted) {
  for (const TimelineId self : {kEuRestarted, kUs}) {
    Applicant copy = WriterOf({{kEu, 0}, {self, 40}});
    copy.lineage.copied_at = self.epoch;
    EXPECT_EQ(Judge(copy), Admission::kCopy);
    EXPECT_EQ(Admit({}, std::nullopt, copy), Admission::kJoin) << "an archive of its own";
  }
}

TEST_F(TimelineTest, ARunningWriterTakesTheArchiveBackFromAClone) {
  Applicant original = WriterOf({{kEu, 0}});
  Applicant clone = WriterOf({{kEu, 0}, {kEuRestarted, 40}});
  Join(clone);
  original.has_joined = clone.has_joined = true;
  ASSERT_EQ(Judge(original), Admission::kJoin);
  Join(original);
  EXPECT_EQ(Judge(clone), Admission::kDiverged);
}

TEST_F(TimelineTest, AWriterWithoutTimelinesContinuesTheCurrentOne) {
  AddLog({VolumeEpoch(2)}, 40, 1050);
  EXPECT_EQ(Windows(Current()).back().last, Lsn(1050));
  const Applicant next = WriterOf({{kEu, 0}, {{VolumeEpoch(2)}, 40}, {{VolumeEpoch(3), 3}, 1050}});
  ASSERT_EQ(Judge(next), Admission::kJoin);
  Join(next);
  AddLog(next.history.timeline, 1050, 2060);
  AddSnapshot(next.history.timeline, 1050);
  std::erase_if(objects_, [](const StoredObject& each) {
    return each.name.ends_with(kVerified) && ParseName(each.name)->timeline() != kEu;
  });
  EXPECT_EQ(RoutesTo(Current(), {})->front().snapshot.id.lsn, Lsn(1050))
      << "the untagged log may be of another history, so the unproved snapshot is the better one";
}

TEST_F(TimelineTest, ABranchIsKeptAsLongAsTheRest) {
  const std::string lost = AddLog(kEu, 40, 50);
  const Applicant us = WriterOf({{kEu, 0}, {kUs, 30}});
  Join(us);
  AddLog(kUs, 20, 1040);  // covers what the current history has of eu's second chunk
  EXPECT_THAT(Needless(Current(), 0, kUs.epoch, std::nullopt), ::testing::IsEmpty());
  EXPECT_THAT(ExpiredBranches(All(), us.history, 49), ::testing::IsEmpty());
  EXPECT_THAT(ExpiredBranches(All(), us.history, 2000),
              ::testing::ElementsAre(lost, NameOf(HistoryId{1, kEu, 1})));
  const History unrelated{.timeline = kAp};
  EXPECT_THAT(ExpiredBranches(All(), unrelated, 2000), ::testing::IsEmpty())
      << "the only proved snapshot stays";
}

}  // namespace
}  // namespace sextant::backup
