// When a region is replaced, what opens it afterwards, and what its rejoin destroys.
#include "common/recovery/adoption.h"

#include <gtest/gtest.h>

#include "common/recovery/rejoin.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

// eu wrote in epoch 1. us was promoted with everything through LSN 150.
class AdoptionTest : public ::testing::Test {
 protected:
  static constexpr VolumeId kId{9};
  static constexpr VolumeEpoch kPromoted{207'000};
  static constexpr WriterId kOwnWriter{41}, kOwnMirror = volume::MirrorOf(kOwnWriter);

  Discovery::Found Region(WriterId writer, uint64_t vdl) const {
    return {.descriptor = {.volume = kId},
            .highest_epoch = VolumeEpoch(1),
            .writer = writer,
            .truncations = {us_.truncations[0]},
            .known_vdl = Lsn(vdl)};
  }
  static std::optional<volume::Replacement> MarkFor(const Adoption& adoption,
                                                    const Discovery::Found& found) {
    return volume::ReplacementOf(Adopt(adoption, found).value_or(Claimed()).writer);
  }
  static Adoption Hearing(const volume::RegionClaim& claim, VolumeId volume = kId) {
    Adoption adoption{.region = "eu"};
    adoption.heard.Learn(volume, claim);
    return adoption;
  }
  RejoinPlan PlanFor(const Discovery::Found& found, size_t copies = 6, size_t silent = 0) const {
    const protocol::SegmentStatus segment{.segment = {kId, PgId(0)},
                                          .epoch = found.highest_epoch,
                                          .writer = found.writer,
                                          .truncations = found.truncations,
                                          .scl = found.known_vdl};
    return PlanRejoin(std::vector(copies, protocol::NodeStatus{.segments = {segment}}), silent,
                      us_);
  }

  protocol::VolumeClaim us_{
      .descriptor = {.volume = kId},
      .epoch = kPromoted,
      .writer = WriterId(43),
      .truncations = {{VolumeEpoch(1), Lsn(0), Lsn(100)}, {kPromoted, Lsn(150), Lsn(250)}}};
};

TEST_F(AdoptionTest, ARegionThatWroteIsMarkedByANewerClaimAlone) {
  const Discovery::Found eu = Region(kOwnWriter, 170);
  const volume::Replacement replaced{kPromoted, /*wrote=*/true};
  EXPECT_EQ(MarkFor({.claim = us_}, eu), replaced);
  EXPECT_EQ(MarkFor(Hearing({kPromoted}), eu), replaced) << "a third region has told of it";
  EXPECT_EQ(MarkFor(Hearing({VolumeEpoch(1), "us"}), eu)->by, VolumeEpoch(1)) << "a tie";
  for (const Adoption& harmless : {Hearing({VolumeEpoch(1)}), Hearing({VolumeEpoch(1), "ap"}),
                                   Hearing({kPromoted, "us"}, VolumeId(10))}) {
    EXPECT_EQ(DutyOf(Adopt(harmless, eu).status()), RegionDuty::kWrites);
  }
}

TEST_F(AdoptionTest, AFollowerIsMarkedOnlyIfItIsAhead) {
  EXPECT_EQ(Adopt({.claim = us_}, Region(kOwnMirror, 150))->epoch, kPromoted);
  const volume::Replacement ahead{kPromoted, /*wrote=*/false};
  EXPECT_EQ(MarkFor({.claim = us_}, Region(kOwnMirror, 151)), ahead);
  EXPECT_EQ(MarkFor({.claim = us_, .shown = Lsn(151)}, Region(kOwnMirror, 150)), ahead);
  // It has missed a failover of eu as well, which kept all that it has.
  us_.truncations.insert(us_.truncations.begin() + 1, {VolumeEpoch(2), Lsn(190), Lsn(290)});
  EXPECT_EQ(MarkFor({.claim = us_}, Region(kOwnMirror, 151)), ahead);
}

TEST_F(AdoptionTest, OnlyAForcedPromotionOpensAMarkedRegion) {
  Discovery::Found eu = Region(kOwnWriter, 170);
  const Claimed mark = *Adopt({.claim = us_}, eu);
  EXPECT_EQ(mark.truncations, eu.truncations) << "nothing of it is annulled";
  eu.highest_epoch = mark.epoch;
  eu.writer = mark.writer;

  const absl::Status refused = NextEpoch(eu, {}, /*takes_region=*/false).status();
  EXPECT_EQ(DutyOf(refused), RegionDuty::kReplaced);
  EXPECT_EQ(ReplacedBy(refused), kPromoted);
  EXPECT_EQ(Adopt({}, eu)->writer, mark.writer);
  EXPECT_EQ(Adopt({}, eu)->epoch, mark.epoch);
  EXPECT_GT(Adopt({}, eu, /*refused=*/mark.epoch)->epoch, mark.epoch);
  EXPECT_GT(*NextEpoch(eu, {}, /*takes_region=*/true), kPromoted);
}

TEST_F(AdoptionTest, PromotionsFromOneStateDiffer) {
  const Discovery::Found follower = Region(kOwnMirror, 150);
  EXPECT_EQ(*NextEpoch(follower, {}, true, volume::RegionNumber(7)), kPromoted);
  EXPECT_EQ(*NextEpoch(follower, {}, true, volume::RegionNumber(3)), VolumeEpoch(203'000));
  EXPECT_EQ(*NextEpoch(follower, kPromoted, true, volume::RegionNumber(3)), VolumeEpoch(403'000));
}

TEST_F(AdoptionTest, ARejoinKnowsWhenItDestroysCommits) {
  EXPECT_TRUE(PlanFor(Region(kOwnWriter, 151)).loses_commits);
  EXPECT_TRUE(PlanFor(Region(kOwnWriter, 150)).must_empty);
  EXPECT_FALSE(PlanFor(Region(kOwnWriter, 150)).loses_commits);
  EXPECT_TRUE(PlanFor(Region(kOwnWriter, 150), 2, /*silent=*/4).loses_commits);
  EXPECT_FALSE(PlanFor(Region(kOwnMirror, 150)).must_empty);
  EXPECT_FALSE(PlanFor(Region(kOwnMirror, 150), /*copies=*/0).must_empty);
  const RejoinPlan three_disks_lost = PlanFor(Region(kOwnMirror, 150), /*copies=*/3);
  EXPECT_TRUE(three_disks_lost.must_empty);
  EXPECT_FALSE(three_disks_lost.loses_commits);

  // A release without blocks promoted both to one epoch, at one LSN.
  us_.epoch = us_.truncations[1].epoch = VolumeEpoch(1000);
  Discovery::Found twin = Region(kOwnWriter, 251);
  twin.highest_epoch = us_.epoch;
  twin.truncations = us_.truncations;
  EXPECT_TRUE(PlanFor(twin).loses_commits);
}

}  // namespace
}  // namespace sextant::compute
