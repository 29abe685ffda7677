// What recovery finds of a volume whose writer died in each step of a growth.
#include "common/recovery/discovery.h"

#include "common/recovery/recovery_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using testing::kVolume;
using testing::SixMembers;
using ::testing::SizeIs;

// Volume epochs: of who made the memberships of the first two groups, and so on.
struct Makers {
  uint64_t writer = 0;
  uint64_t confirmed_by = 0;
  uint64_t third_made_by = 0;
};

class GrownDiscovery : public ::testing::Test {
 protected:
  // Slot `slot`'s node, with groups 0 and 1 and perhaps a third; it believes in `believes` groups.
  void Answer(int slot, uint32_t believes, bool has_third, Makers makers = {}) {
    protocol::NodeStatus status;
    for (uint32_t pg = 0; pg < (has_third ? 3u : 2u); ++pg) {
      protocol::SegmentStatus segment{.segment = {kVolume, PgId(pg)},
                                      .descriptor = {.volume = kVolume},
                                      .slot = static_cast<quorum::Slot>(slot)};
      segment.descriptor.geometry = segment.descriptor.geometry.Grown(pg == 0 ? believes : 3);
      segment.descriptor.confirmed_by = VolumeEpoch(pg == 0 ? makers.confirmed_by : 0);
      segment.membership = volume::TakenOver(
          SixMembers(), VolumeEpoch(pg == 2 ? makers.third_made_by : makers.writer));
      status.segments.push_back(segment);
    }
    discovery_.Answered(testing::kNodes[slot], status);
  }

  Discovery discovery_{kVolume, testing::kNodes};
};

TEST_F(GrownDiscovery, LeftoversBeyondGroupZerosGeometryAreIgnored) {
  for (int slot = 0; slot < 3; ++slot) Answer(slot, 2, true);
  ASSERT_TRUE(discovery_.IsComplete());
  EXPECT_EQ(discovery_.Result().descriptor.geometry.pg_count, 2u);
  EXPECT_THAT(discovery_.Result().memberships, SizeIs(2));
}

TEST_F(GrownDiscovery, AGeometryOnOneMemberOfGroupZeroIsAdoptedOnceItsGroupsAnswer) {
  for (int slot = 0; slot < 2; ++slot) Answer(slot, 2, true);
  Answer(2, 3, false);
  EXPECT_FALSE(discovery_.IsComplete()) << discovery_.Describe();
  Answer(3, 2, true);
  ASSERT_TRUE(discovery_.IsComplete());
  EXPECT_EQ(discovery_.Result().descriptor.geometry.pg_count, 3u);
  EXPECT_THAT(discovery_.Result().memberships, SizeIs(3));
}

TEST_F(GrownDiscovery, ALaterWritersGeometryCountsThoughItIsSmaller) {
  Answer(0, 3, true, {.writer = 3, .confirmed_by = 3, .third_made_by = 3});
  for (int slot = 1; slot < 4; ++slot) {
    Answer(slot, 2, true, {.writer = 5, .confirmed_by = 5, .third_made_by = 3});
  }
  ASSERT_TRUE(discovery_.IsComplete());
  EXPECT_EQ(discovery_.Result().descriptor.geometry.pg_count, 2u);
}

TEST_F(GrownDiscovery, AGroupThatIsOlderThanTheConfirmationIsNotBelieved) {
  for (int slot = 0; slot < 3; ++slot) {
    Answer(slot, 3, true, {.writer = 5, .confirmed_by = 5, .third_made_by = 3});
  }
  EXPECT_FALSE(discovery_.IsComplete());
  EXPECT_THAT(discovery_.Describe(), ::testing::HasSubstr("pg 2: 0 of 3"));
  Answer(3, 3, true, {.writer = 5, .confirmed_by = 5, .third_made_by = 5});
  EXPECT_TRUE(discovery_.IsComplete());
}

// Its recovery took group 0 over beside the others, and died.
TEST_F(GrownDiscovery, WhatAnOlderReleaseLeftHalfTakenOverIsBelieved) {
  for (int slot = 0; slot < 3; ++slot) Answer(slot, 3, true, {.writer = 5, .third_made_by = 3});
  EXPECT_TRUE(discovery_.IsComplete()) << discovery_.Describe();
}

// A storage node of an older release keeps no confirmation.
TEST_F(GrownDiscovery, AGrowthCountsThoughOnlyTheGeometryBeforeIsConfirmed) {
  Answer(0, 2, true, {.writer = 5, .confirmed_by = 5, .third_made_by = 5});
  for (int slot = 1; slot < 3; ++slot) Answer(slot, 3, true, {.writer = 5, .third_made_by = 5});
  ASSERT_TRUE(discovery_.IsComplete());
  EXPECT_EQ(discovery_.Result().descriptor.geometry.pg_count, 3u);
}

}  // namespace
}  // namespace sextant::compute
