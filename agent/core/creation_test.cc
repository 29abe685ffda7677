// The founders of a new volume, and when its segments may be created.
#include "agent/core/creation.h"

#include "agent/core/fleet_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

class CreationTest : public ::testing::Test, protected Cluster {
 protected:
  CreationTest() : Cluster(4), shop_(Add("shop", DatabaseRecord::CREATING)) {
    for (const v1::Founder& each : shop_.founders()) {
      answers_[each.node()] = {each.node(), each.zone(), {}, DirectoryId(each.directory())};
    }
  }

  const DatabaseRecord shop_;
  compute::NodeAnswers answers_;
};

TEST_F(CreationTest, FoundersLieOnTwoHostsOfAZoneIfItHasTwo) {
  std::vector<std::string> nodes;
  for (const v1::Founder& founder : shop_.founders()) nodes.push_back(founder.node());
  EXPECT_THAT(nodes,
              ::testing::ElementsAre(::testing::StartsWith("m1-"), ::testing::StartsWith("m4-"),
                                     "m2-a", "m2-b", "m3-a", "m3-b"));
  machine("m3").set_silence_ms(10'000);
  EXPECT_TRUE(absl::IsUnavailable(PlaceDatabase({}, catalog, reports).status()));
}

TEST_F(CreationTest, AnInterruptedCreationIsContinuedWhenAllAnswer) {
  answers_["m3-a"].segments = {SegmentOf(shop_, /*epoch=*/0)};
  EXPECT_EQ(SegmentsToCreate(shop_, answers_).value().size(), 5u);
  answers_.erase("m2-a");
  EXPECT_TRUE(absl::IsUnavailable(SegmentsToCreate(shop_, answers_).status()));
}

TEST_F(CreationTest, AnOpenedVolumeGetsNoSegment) {
  answers_["m3-a"].segments = {SegmentOf(shop_, /*epoch=*/1)};
  EXPECT_TRUE(SegmentsToCreate(shop_, answers_).value().empty());
}

TEST_F(CreationTest, AnEmptyDiskIsNotTakenForANewOne) {
  answers_["m2-b"].directory = DirectoryId(101);
  EXPECT_TRUE(absl::IsFailedPrecondition(SegmentsToCreate(shop_, answers_).status()));
}

}  // namespace
}  // namespace sextant::fleet::testing
