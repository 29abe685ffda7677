// The order of claims between regions.
#include "common/volume/region_claim.h"

#include <gtest/gtest.h>

#include "common/base/text.h"
#include "common/volume/membership.h"
#include "common/volume/mirror_claim.h"

namespace sextant::volume {
namespace {

TEST(RegionClaimTest, AllRegionsHaveNumbersOfTheirOwn) {
  std::set<std::string> names;
  while (names.size() < kMaxRegions) {
    names.insert(Text("region-", names.size()));
    std::set<RegionNumber> numbers;
    for (const std::string& name : names) numbers.insert(NumberOfRegion(name, names));
    ASSERT_EQ(numbers.size(), names.size());
    ASSERT_LT(numbers.rbegin()->value(), kMaxRegions);
  }
  EXPECT_EQ(NumberOfRegion("us", {"eu"}), NumberOfRegion("us", {"ap", "eu"}));
}

TEST(RegionClaimTest, TwoRegionsNeverClaimOneEpoch) {
  // Promotions from several starting points, those of a release without blocks included, and then
  // enough failovers to fill two blocks.
  std::map<VolumeEpoch, uint32_t> owners;
  for (const uint32_t region : {0, 1, 7, 99}) {
    for (const uint64_t from : {1, 999, 1000, 2003, 99'999, 207'000}) {
      VolumeEpoch epoch = *FirstEpochOfRegion(VolumeEpoch(from), RegionNumber(region));
      ASSERT_GT(epoch.value(), from);
      for (int failover = 0; failover < 2500; ++failover) {
        ASSERT_EQ(owners.try_emplace(epoch, region).first->second, region) << epoch;
        ASSERT_GT(EpochOfMark(epoch), epoch.Next()) << "a handover lies below the mark";
        ASSERT_TRUE(IsSameBlock(EpochOfMark(epoch), epoch));
        epoch = *NextEpochOfRegion(epoch, RegionNumber(region));
      }
    }
  }
}

TEST(RegionClaimTest, APromotionStaysAboveALostRegionThatRestarts) {
  for (const uint64_t last_seen : {1, 988, 989, 299'989}) {
    const VolumeEpoch promoted = *FirstEpochOfRegion(VolumeEpoch(last_seen), RegionNumber(0));
    VolumeEpoch lost(last_seen);
    for (int i = 0; i < 990; ++i) lost = *NextEpochOfRegion(lost, RegionNumber(99));
    EXPECT_LT(lost, promoted);
  }
}

TEST(RegionClaimTest, AForcedPromotionOutranksAPlannedOneThatItMissed) {
  const VolumeEpoch last_seen(207'003);
  EXPECT_GT(*FirstEpochOfRegion(AboveUnheardPromotion(last_seen), RegionNumber(0)),
            *FirstEpochOfRegion(last_seen.Next(), RegionNumber(99)));
}

TEST(RegionClaimTest, EveryEpochFitsAMembershipEpoch) {
  VolumeEpoch epoch(1);
  int promotions = 0;
  for (auto next = FirstEpochOfRegion(epoch, RegionNumber(99)); next.ok(); ++promotions) {
    epoch = *next;
    next = FirstEpochOfRegion(epoch, RegionNumber(99));
  }
  EXPECT_GT(promotions, 21'000);
  EXPECT_EQ(MakerOf(TakenOver({}, EpochOfMark(epoch)).epoch), EpochOfMark(epoch));
}

TEST(RegionClaimTest, AMarkTellsItsCauseAndIsNoMirror) {
  for (const bool wrote : {false, true}) {
    const Replacement replacement{VolumeEpoch(4'000'207'000), wrote};
    EXPECT_EQ(ReplacementOf(MarkOf(replacement)), replacement);
    EXPECT_FALSE(IsMirror(MarkOf(replacement)));
  }
  EXPECT_EQ(ReplacementOf(MirrorOf(WriterId(7))), std::nullopt);
  EXPECT_EQ(ReplacementOf(WriterId(7)), std::nullopt);
}

TEST(RegionClaimTest, TheNewestClaimNeverGoesBack) {
  const VolumeId volume(5);
  NewestClaims claims;
  claims.Learn(volume, {VolumeEpoch(207'001), "us"});
  claims.Learn(volume, {VolumeEpoch(3), "eu"});
  EXPECT_TRUE(claims.MayWrite(volume, {VolumeEpoch(207'001), "us"}));
  EXPECT_FALSE(claims.MayWrite(volume, {VolumeEpoch(207'000), "us"}));
  EXPECT_TRUE(claims.MayRead(volume, {VolumeEpoch(207'000)})) << "it lags behind a failover";
  EXPECT_FALSE(claims.MayRead(volume, {VolumeEpoch(3)}));
  EXPECT_FALSE(claims.MayRead(volume, {VolumeEpoch(207'001), "ap"})) << "it loses the tie";
  EXPECT_TRUE(claims.MayWrite(VolumeId(6), {VolumeEpoch(1), "eu"})) << "another database";
}

}  // namespace
}  // namespace sextant::volume
