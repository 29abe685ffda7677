// What may still be appended while the disks of segments fill up.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/protocol/reported_room.h"
#include "compute-node/writer/writer_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::compute {
namespace {

using sextant::testing::StatusIs;
using ::testing::AllOf;
using testing::At;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::Ready;
using testing::WriterRig;

constexpr uint64_t kMiB = 1 << 20;

void Say(WriterRig* rig, std::initializer_list<int> slots, std::optional<uint64_t> room) {
  for (const int slot : slots) {
    for (const uint32_t pg : {0u, 1u}) {
      const protocol::SegmentStatus status = Ready(At(pg, slot), 0);
      rig->writer.Acked(At(pg, slot),
                        {.segment = status.segment,
                         .incarnation = status.incarnation,
                         .epoch = testing::kTestEpoch,
                         .scl = Lsn(pg == 0 ? 40 : 30),
                         .room = protocol::ReportedRoom(room.value_or(UINT64_MAX), PgId(pg))});
    }
  }
  rig->Take();
}

TEST(WriterRoom, TwoFullDisksAreDoneWithoutAndThreeAreNamed) {
  WriterRig rig;
  rig.AllUp();
  Say(&rig, {0, 3}, 0);
  EXPECT_TRUE(rig.writer.CheckRoom(1000, RoomUse::kGrows).ok());
  Say(&rig, {4}, 0);
  const absl::Status refused = rig.writer.CheckRoom(1000, RoomUse::kGrows);
  EXPECT_THAT(refused, StatusIs(absl::StatusCode::kResourceExhausted,
                                AllOf(HasSubstr("no space"), HasSubstr("az1-a, az2-b, az3-a"),
                                      Not(HasSubstr("az1-b")))));
  EXPECT_EQ(rig.writer.Progress().pgs[0].members[0].state, MemberState::kNoSpace);
  EXPECT_EQ(rig.writer.Progress().pgs[0].members[1].state, MemberState::kStreaming);
}

TEST(WriterRoom, WhatFreesPagesIsTakenLongest) {
  WriterRig rig;
  rig.AllUp();
  const auto takes = [&](uint64_t room, RoomUse use, uint64_t bytes = 100'000) {
    Say(&rig, {0, 1, 2, 3, 4, 5}, room);
    return rig.writer.CheckRoom(bytes, use).ok();
  };
  EXPECT_TRUE(takes(100 * kMiB, RoomUse::kGrows));
  EXPECT_FALSE(takes(50 * kMiB, RoomUse::kGrows));
  EXPECT_TRUE(takes(50 * kMiB, RoomUse::kReuses));
  EXPECT_FALSE(takes(10 * kMiB, RoomUse::kReuses));
  EXPECT_TRUE(takes(10 * kMiB, RoomUse::kReuses, 100)) << "a row can still be deleted";
  EXPECT_TRUE(takes(10 * kMiB, RoomUse::kFrees));
  EXPECT_FALSE(takes(0, RoomUse::kFrees));
}

TEST(WriterRoom, GigabytesAreRefusedOnlyByNodesThatReportTooLittle) {
  WriterRig rig(testing::WithoutIdleChecks());
  rig.AllUp();
  const auto takes = [&](uint64_t bytes) {
    return rig.writer.CheckRoom(bytes, RoomUse::kGrows, {PageNo(0), PageNo(15), PageNo(15)}).ok();
  };
  Say(&rig, {0, 1}, 3000 * kMiB);
  Say(&rig, {2, 3, 4, 5}, std::nullopt);
  EXPECT_TRUE(takes(kMiB << 20)) << "earlier releases report nothing above 1 GiB";
  Say(&rig, {2}, 3000 * kMiB);
  EXPECT_TRUE(takes(1000 * kMiB));
  EXPECT_FALSE(takes(2000 * kMiB));
  EXPECT_FALSE(rig.writer.members().IsRoomShort()) << "small commits skip the check";
  EXPECT_FALSE(rig.writer.members().IsRoomShort(At(0, 2))) << "it reports, and has plenty";

  rig.Tick(1000);
  for (const uint32_t pg : {0u, 1u}) rig.SentTo(At(pg, 2));
  rig.Tick(2000);
  EXPECT_FALSE(rig.SentTo(At(0, 2)).empty()) << "an idle writer learns of an enlarged disk";
  EXPECT_TRUE(rig.SentTo(At(1, 2)).empty());
  Say(&rig, {2}, std::nullopt);
  EXPECT_TRUE(takes(2000 * kMiB)) << "the node was downgraded";
}

// Group 1 lies on other nodes than group 0.
TEST(WriterRoom, OnlyTheGroupsThatAreWrittenCount) {
  RecoveredVolume volume = testing::OpenVolume();
  for (volume::Member& member : volume.memberships[1].members) member.node += "2";
  WriterRig rig({}, volume);
  rig.AllUp();
  const auto takes = [&](RoomUse use, const std::vector<PageNo>& pages, uint64_t bytes = 1000) {
    return rig.writer.CheckRoom(bytes, use, pages).ok();
  };
  const auto leave_in_group_0 = [&](uint64_t room) {
    for (int slot = 0; slot < 6; ++slot) {
      rig.writer.Acked(At(0, slot), {.segment = {testing::kTestVolume, PgId(0)},
                                     .incarnation = Ready(At(0, slot), 0).incarnation,
                                     .epoch = testing::kTestEpoch,
                                     .scl = Lsn(40),
                                     .room = room});
    }
  };
  leave_in_group_0(0);
  EXPECT_TRUE(takes(RoomUse::kGrows, {PageNo(15)}));
  EXPECT_FALSE(takes(RoomUse::kFrees, {PageNo(0), PageNo(15)}));
  EXPECT_FALSE(takes(RoomUse::kFrees, {})) << "all groups";

  leave_in_group_0(50 * kMiB);
  EXPECT_FALSE(takes(RoomUse::kGrows, {PageNo(0), PageNo(5)}));
  EXPECT_TRUE(takes(RoomUse::kGrows, {PageNo(0), PageNo(15)})) << "it grows elsewhere";
  EXPECT_FALSE(takes(RoomUse::kFrees, {PageNo(0), PageNo(1)}, 40 * kMiB));
  EXPECT_TRUE(takes(RoomUse::kFrees, {PageNo(0), PageNo(15)}, 40 * kMiB)) << "half of it";
}

TEST(WriterRoom, AnIdleMemberIsAskedUntilItHasRoom) {
  WriterRig rig(testing::WithoutIdleChecks());
  rig.AllUp();
  Say(&rig, {0, 1, 2}, 0);
  rig.SentTo(At(0, 0));
  rig.Tick(1000);
  EXPECT_FALSE(rig.SentTo(At(0, 0)).empty());
  rig.Tick(2000);
  EXPECT_FALSE(rig.SentTo(At(0, 0)).empty());
  Say(&rig, {0, 1, 2}, std::nullopt);
  EXPECT_TRUE(rig.writer.CheckRoom(1000, RoomUse::kGrows).ok());
  rig.Tick(3000);
  EXPECT_TRUE(rig.SentTo(At(0, 0)).empty());
}

// A node of an older release, that refuses even the claim where its disk is full.
TEST(WriterRoom, AMemberThatCannotKeepThePromiseIsShownAsFull) {
  WriterRig rig;
  protocol::SegmentStatus old = Ready(At(0, 0), 40);
  old.epoch = VolumeEpoch(4);
  rig.writer.MemberUp(At(0, 0), old);
  EXPECT_EQ(rig.writer.Progress().pgs[0].members[0].state, MemberState::kRaisingEpoch);
  rig.writer.EpochRaised(At(0, 0), absl::ResourceExhaustedError("no room"));
  EXPECT_EQ(rig.writer.Progress().pgs[0].members[0].state, MemberState::kNoSpace);
}

TEST(WriterRoom, TheBudgetFollowsTheQuorumAndLimitsMembersBeforeReadsBeforeCommits) {
  WriterRig rig;
  rig.AllUp();
  // These nodes answer no question, and the log has one LSN for each of its 1,000 MiB.
  const auto floors = [&] {
    return rig.writer.Floors(
        [](uint64_t bytes) { return Lsn(1000 - std::min<uint64_t>(bytes / kMiB, 1000)); });
  };
  Say(&rig, {0}, 0);
  Say(&rig, {1}, 500 * kMiB);
  EXPECT_EQ(floors().members, Lsn());
  rig.writer.MemberDown(At(1, 5));
  EXPECT_EQ(floors().members, Lsn(1000 - 404));
  EXPECT_EQ(floors().reads, Lsn());
  Say(&rig, {1}, 100 * kMiB);
  EXPECT_EQ(floors().members, Lsn(1000 - 16));
  EXPECT_EQ(floors().reads, Lsn(1000 - 32));
  EXPECT_TRUE(rig.writer.CheckRoom(kMiB, RoomUse::kGrows).ok());
}

TEST(WriterRoom, HeldLogIsAskedForOnlyIfTheWorkThenFits) {
  WriterRig rig;
  rig.AllUp();
  Say(&rig, {0, 1, 2, 3, 4, 5}, 300 * kMiB);
  for (int slot = 0; slot < 6; ++slot) {
    rig.writer.EpochAnswered(
        At(0, slot), {.segment = {testing::kTestVolume, PgId(0)},
                      .room = protocol::RoomReport{250 * kMiB, 200 * kMiB, VolumeId(0xabc)}});
  }
  const auto wanted = [&] {
    rig.probes.clear();
    rig.writer.AskForFloors({});
    rig.Take();
    uint64_t sum = 0;
    for (const auto& sent : rig.probes)
      sum += sent.probe.room.value_or(protocol::RoomQuestion()).wanted_for_commit;
    return sum;
  };
  const absl::Status too_large = rig.writer.MakeRoom(220 * kMiB, RoomUse::kGrows);
  EXPECT_THAT(too_large, StatusIs(absl::StatusCode::kResourceExhausted, HasSubstr("abc, holds")));
  EXPECT_FALSE(IsRoomHeld(too_large));
  EXPECT_TRUE(IsRoomHeld(rig.writer.CheckRoom(140 * kMiB, RoomUse::kGrows)));
  EXPECT_EQ(wanted(), 0U);
  EXPECT_TRUE(IsRoomHeld(rig.writer.MakeRoom(140 * kMiB, RoomUse::kGrows)));
  EXPECT_EQ(rig.writer.MakeRoom(kMiB, RoomUse::kGrows), absl::OkStatus());
  EXPECT_EQ(wanted(), 360 * kMiB * 4) << "a write quorum is enough";
  rig.Tick(2500);
  EXPECT_EQ(wanted(), 0U) << "the work has given up";
  EXPECT_TRUE(IsRoomHeld(rig.writer.MakeRoom(140 * kMiB, RoomUse::kGrows)));
  Say(&rig, {0, 1, 2, 3}, 360 * kMiB);
  EXPECT_EQ(rig.writer.MakeRoom(140 * kMiB, RoomUse::kGrows), absl::OkStatus());
  EXPECT_EQ(wanted(), 0U) << "the work is admitted";
}

}  // namespace
}  // namespace sextant::compute
