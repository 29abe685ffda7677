// The writer with members in copied data directories, and with members that are ahead.
#include <functional>

#include "compute-node/writer/writer_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute::testing {
namespace {

class WriterCopiesStory : public ::testing::Test, public WriterRig {
 protected:
  WriterCopiesStory() { AllUp(); }

  // With the generation of the copy of az1-a.
  static protocol::SegmentStatus Knowing(int slot, uint64_t scl, bool is_copy = false) {
    protocol::SegmentStatus status = Ready(At(0, slot), scl);
    status.lineage = slot + 1u;
    status.is_copy = is_copy;
    status.copies = {{.node = "az1-a", .lineage = 1, .generation = 9}};
    return status;
  }
  void Return(const protocol::SegmentStatus& status) {
    writer.MemberDown(At(0, status.slot));
    writer.MemberUp(At(0, status.slot), status);
    Take();
  }
  void Answer(const protocol::SegmentStatus& status) {
    writer.EpochRaised(At(0, status.slot), status);
    Take();
  }
  bool WasAdmitted() const {
    return std::ranges::any_of(raises, [](const auto& raise) { return raise.request.admits == 9; });
  }
  MemberState Shown() const { return writer.GroupProgress(PgId(0)).members[0].state; }
};

TEST_F(WriterCopiesStory, ACopyCountsOnceItHasCaughtUpAndTheOthersKnowIt) {
  const uint64_t lsn = Append({1}).value();
  Return(Knowing(0, 40, /*is_copy=*/true));
  AckBy(0, {0, 1, 2, 3}, lsn);
  EXPECT_EQ(Shown(), MemberState::kCopied);
  EXPECT_EQ(writer.vdl(), Lsn(40));
  Answer(Knowing(0, lsn, /*is_copy=*/true));
  for (const int slot : {1, 2, 3}) Answer(Knowing(slot, lsn));
  EXPECT_FALSE(WasAdmitted()) << "the copy is no witness of itself";
  Answer(Knowing(4, 40));
  EXPECT_TRUE(WasAdmitted());
  Answer(Knowing(0, lsn));
  EXPECT_EQ(Shown(), MemberState::kStreaming);
  EXPECT_EQ(writer.vdl(), Lsn(lsn));
}

TEST_F(WriterCopiesStory, ACopyThatLagsIsNotAdmitted) {
  Append({1});
  Return(Knowing(0, 40, /*is_copy=*/true));
  for (const int slot : {1, 2, 3, 4, 5}) Answer(Knowing(slot, 40));
  EXPECT_FALSE(WasAdmitted());
}

TEST_F(WriterCopiesStory, ADisplacedOriginalIsToldAndDoesNotCount) {
  Return(Knowing(0, 40));
  protocol::SegmentStatus original = Knowing(0, 40);
  original.copies.clear();
  Return(original);
  EXPECT_EQ(Shown(), MemberState::kCopied);
  ASSERT_FALSE(raises.empty());
  EXPECT_EQ(raises[0].member, At(0, 0));
  EXPECT_EQ(raises[0].request.copies, Knowing(0, 40).copies);
}

TEST_F(WriterCopiesStory, ProofOfALossStopsCommitsUntilTheSegmentIsGone) {
  using Status = protocol::SegmentStatus;
  for (const auto& contradict : std::vector<std::function<void(Status*)>>{
           [](Status* status) { status->known_vdl = Lsn(41); },
           [](Status* status) { status->known_vdl = Lsn(500); },
           [](Status* status) { status->writer = WriterId(51); },
           [](Status* status) { status->truncations[0].vdl = Lsn(39); }}) {
    Append({1});
    Status status = Ready(At(0, 0), 40);
    contradict(&status);
    Return(status);
    EXPECT_EQ(Shown(), MemberState::kAhead);
    EXPECT_TRUE(writer.members().IsDown(At(0, 0))) << "it is sent nothing";
    EXPECT_TRUE(absl::IsDataLoss(writer.CheckAppend(1, {})));
    EXPECT_TRUE(absl::IsDataLoss(writer.ReplaceMember(PgId(0), "az1-a", {"az1-c", "az1"}, false)));
    writer.MemberDown(At(0, 0));
    EXPECT_THAT(writer.halt(), ::testing::HasSubstr("az1-a"));
    writer.SegmentMissing(At(0, 0));
    EXPECT_TRUE(writer.CheckAppend(1, {}).ok());
  }
}

TEST(WriterCopiesTest, CommitsThatAPromotionGaveUpAreNoProof) {
  RecoveredVolume volume = OpenVolume();
  volume.epoch = VolumeEpoch(400'000);
  volume.truncations.push_back({.epoch = volume.epoch, .vdl = Lsn(40), .upper = Lsn(200)});
  volume.next_lsn = Lsn(201);
  WriterRig rig({}, volume);
  protocol::SegmentStatus status = Ready(At(0, 0), 150);
  status.known_vdl = Lsn(150);
  rig.writer.MemberUp(At(0, 0), status);
  EXPECT_EQ(rig.writer.halt(), "");
}

}  // namespace
}  // namespace sextant::compute::testing
