// Writer and members that leave it without an answer: stalls, reconnections and life signs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "compute-node/writer/writer_testing.h"

namespace sextant::compute {
namespace {

using testing::At;

// The members answer all that they are sent, unless the test has taken that from them.
class WriterStallsTest : public ::testing::Test, protected testing::WriterRig {
 protected:
  explicit WriterStallsTest(WriterOptions options = {}) : WriterRig(options) {
    AllUp();
    RunFor(2000);
  }

  void RunFor(int ms) {
    for (const int end = now_ms_ + ms; now_ms_ < end;) {
      writer.Tick(Instant() + absl::Milliseconds(now_ms_ += 100), is_stuck_);
      Take();
      for (const WriterOutput::Send& send : std::exchange(sends, {})) Answer(send);
      for (const WriterOutput::Probe& probe : std::exchange(probes, {})) Answer(probe);
    }
  }
  void Answer(const WriterOutput::Send& send) {
    if (without_redo_.contains(send.member.slot)) return;
    Ack(send.member, std::max(writer.Member(send.member).scl, send.batch.last_lsn).value());
  }
  void Answer(const WriterOutput::Probe& asked) {
    gives_life_signs_ = asked.probe.writer_epoch != VolumeEpoch();
    if (without_probes_.contains(asked.member.slot)) return;
    writer.EpochAnswered(asked.member, {.segment = asked.probe.segment,
                                        .incarnation = testing::Ready(asked.member, 0).incarnation,
                                        .round = asked.probe.round,
                                        .epoch = testing::kTestEpoch});
  }
  void Reconnect(MemberAddress member) {
    const uint64_t scl = writer.Member(member).scl.value();
    writer.MemberDown(member);
    writer.MemberUp(member, testing::Ready(member, scl));
  }

  absl::Status Verdict() const { return writer.CanCommit(Instant() + absl::Milliseconds(now_ms_)); }

  int now_ms_ = 0;
  std::set<int> without_redo_, without_probes_;  // slots
  bool is_stuck_ = false;
  bool gives_life_signs_ = false;  // by the last probe
};

TEST_F(WriterStallsTest, AMemberStaysStalledOnANewStreamUntilItsSclRises) {
  without_redo_ = {0};
  Append({1});
  RunFor(2500);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
  RunFor(600);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled);
  EXPECT_THAT(reconnects, ::testing::ElementsAre("az1-a"));
  Reconnect(At(0, 0));
  Ack(At(0, 0), 40);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled) << "it answers, and has lost the batch";
  Ack(At(0, 0), writer.head().value());
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
}

TEST_F(WriterStallsTest, AnIdleMemberCanEndItsStallBeforeItsGroupIsVisitedAgain) {
  without_redo_ = {0};
  RunFor(4500);
  ASSERT_EQ(State(At(0, 0)), MemberState::kStalled);
  without_redo_ = {};
  Reconnect(At(0, 0));
  Take();
  for (const WriterOutput::Send& send : std::exchange(sends, {})) Answer(send);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
}

TEST_F(WriterStallsTest, AnIdleWriterNoticesBothPaths) {
  without_redo_ = {0};
  without_probes_ = {1};
  RunFor(4500);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled);
  EXPECT_EQ(State(At(0, 1)), MemberState::kStalled);
  EXPECT_TRUE(gives_life_signs_);
  without_redo_ = without_probes_ = {};
  RunFor(1500);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
  EXPECT_EQ(State(At(0, 1)), MemberState::kStreaming);
}

TEST_F(WriterStallsTest, AMemberThatWorksThroughABacklogIsNotStalled) {
  without_redo_ = {0};
  std::vector<Lsn> commits;
  for (int i = 0; i < 5; ++i) {
    commits.push_back(Append({1}));
    RunFor(100);
  }
  for (const Lsn commit : commits) {
    RunFor(1500);
    const bool lags = commit > commits[2];  // by more than five seconds
    EXPECT_EQ(State(At(0, 0)), lags ? MemberState::kBehind : MemberState::kStreaming);
    Ack(At(0, 0), commit.value());
  }
}

// The members in slot 0 have a slow link.
class SlowLinkTest : public WriterStallsTest {
 protected:
  explicit SlowLinkTest(WriterOptions options = {}) : WriterStallsTest(options) {
    without_redo_ = {0};
  }

  std::vector<Lsn> QueueInGroupZero(int batches) {
    std::vector<Lsn> commits;
    for (; batches > 0; --batches) {
      commits.push_back(Append({1}));
      RunFor(100);
    }
    return commits;
  }
  void AcknowledgeSlowly(const std::vector<Lsn>& commits) {
    for (const Lsn commit : commits) {
      RunFor(2000);
      Ack(At(0, 0), commit.value());
    }
  }
};

// Only one batch is in flight to each node, so the others wait in the writer.
class FullWindowTest : public SlowLinkTest {
 protected:
  FullWindowTest() : SlowLinkTest({.max_node_unacked_bytes = 1}) {}
};

TEST_F(FullWindowTest, TheWaitForATurnIsSilenceOnlyWhileTheNodeHangs) {
  const std::vector<Lsn> commits = QueueInGroupZero(2);
  Append({11});
  AcknowledgeSlowly({commits[0]});
  RunFor(2900);
  EXPECT_THAT(reconnects, ::testing::IsEmpty());
  RunFor(100);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled);
  EXPECT_EQ(State(At(1, 0)), MemberState::kStalled);
}

TEST_F(SlowLinkTest, ABatchIsNotLateBeforeTheBatchesAheadOfItAreAnswered) {
  const std::vector<Lsn> ahead = QueueInGroupZero(5);
  Append({11});
  const std::vector<Lsn> behind = QueueInGroupZero(2);
  AcknowledgeSlowly(ahead);
  AcknowledgeSlowly({behind[0]});
  RunFor(900);
  EXPECT_THAT(reconnects, ::testing::IsEmpty());
  Ack(At(0, 0), behind[1].value());
  RunFor(100);
  EXPECT_EQ(State(At(1, 0)), MemberState::kStalled) << "later batches excuse nothing";
}

TEST_F(SlowLinkTest, HeartbeatsAndProbesAreNotLateBeforeThemEither) {
  const std::vector<Lsn> ahead = QueueInGroupZero(5);
  Ack(At(1, 0), 30);  // The next heartbeat of its group is behind all those batches.
  without_probes_ = {0};
  AcknowledgeSlowly(ahead);
  const Lsn later = Append({1});
  AcknowledgeSlowly({later});
  EXPECT_THAT(reconnects, ::testing::IsEmpty());
  RunFor(1000);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled) << "its probes are lost";
}

TEST_F(SlowLinkTest, ASilentMemberStaysSoOnANewStreamThatMovesForOthers) {
  const Lsn commit = Append({1});
  Append({11});
  RunFor(3000);
  Reconnect(At(0, 0));
  Reconnect(At(1, 0));
  Ack(At(0, 0), commit.value());
  RunFor(100);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
  EXPECT_EQ(State(At(1, 0)), MemberState::kStalled);
}

TEST_F(WriterStallsTest, APauseOfTheWriterStallsNobody) {
  Append({1});
  Tick(now_ms_ + 3'600'000);
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
  EXPECT_THAT(reconnects, ::testing::IsEmpty());
}

TEST_F(WriterStallsTest, AFullDiskIsNoStallButAFullBacklogIs) {
  without_redo_ = {0, 1};
  Append({1});
  for (int second = 0; second < 5; ++second) {
    Ack(At(0, 0), 40, absl::ResourceExhaustedError("full"));
    Ack(At(0, 1), 40, absl::UnavailableError("too much waits for the disk"));
    RunFor(1000);
  }
  EXPECT_EQ(State(At(0, 0)), MemberState::kNoSpace);
  EXPECT_EQ(State(At(0, 1)), MemberState::kStalled);
}

TEST_F(WriterStallsTest, ReconnectionsThatDoNotHelpBecomeRarer) {
  without_redo_ = {0};
  Append({1, 11});
  RunFor(59'000);
  EXPECT_EQ(reconnects.size(), 6U) << "after 3, 6, 12, 24, 36 and 48 s, for both groups together";
  writer.MemberDown(At(0, 0));
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled);
  writer.MemberAbsent(At(0, 0));
  EXPECT_EQ(State(At(0, 0)), MemberState::kDown);
}

TEST_F(WriterStallsTest, LifeSignsEndWhileAnyGroupIsBlocked) {
  for (const int slot : {0, 2, 4}) writer.MemberDown(At(1, slot));
  Append({11});
  RunFor(2000);
  ASSERT_TRUE(writer.Progress(0).silent_group.has_value());
  EXPECT_EQ(writer.Progress(0).silent_group->pg, PgId(1));
  EXPECT_EQ(writer.Progress(0).commit_wait, absl::Seconds(2));
  EXPECT_TRUE(gives_life_signs_) << "a reconnection may still help";
  RunFor(2000);
  EXPECT_FALSE(gives_life_signs_);
  Reconnect(At(1, 0));
  RunFor(1000);
  EXPECT_TRUE(gives_life_signs_);
  EXPECT_EQ(writer.vdl(), writer.head());
}

TEST_F(WriterStallsTest, LifeSignsEndWhileTheWriterCannotReadOrIsStuck) {
  without_probes_ = {0, 1, 2, 3};
  RunFor(7500);
  EXPECT_FALSE(gives_life_signs_);
  without_probes_ = {};
  RunFor(1500);
  EXPECT_TRUE(gives_life_signs_);
  is_stuck_ = true;
  RunFor(4000);
  EXPECT_FALSE(gives_life_signs_);
}

TEST_F(WriterStallsTest, WithoutTicksTheVerdictExpiresAndReadsGiveNoLifeSign) {
  EXPECT_EQ(Verdict(), absl::OkStatus());
  now_ms_ += 3000;
  EXPECT_TRUE(absl::IsUnavailable(Verdict()));
  ASSERT_FALSE(writer.HoldsLease(Instant() + absl::Milliseconds(now_ms_)));
  writer.WhenCurrent(WaitToken(1), Instant::Max());
  Take();
  ASSERT_FALSE(probes.empty());
  EXPECT_EQ(probes.back().probe.writer_epoch, VolumeEpoch());
  RunFor(100);
  EXPECT_EQ(Verdict(), absl::OkStatus());
}

TEST_F(WriterStallsTest, AFullMemberIsAwayUntilItsSclRises) {
  without_redo_ = {0};
  const Lsn commit = Append({1});
  Ack(At(0, 0), 40, absl::ResourceExhaustedError("full"));
  for (int second = 0; second < 602; ++second) {
    ASSERT_TRUE(second > 599 || writer.members().held_by_all(PgId(0)) == Lsn(40));
    RunFor(1000);
    Ack(At(0, 0), 40, absl::ResourceExhaustedError("full"));
    Ack(At(0, 0), 40);
    ASSERT_TRUE(writer.members().IsAway(At(0, 0)));
  }
  EXPECT_EQ(writer.members().held_by_all(PgId(0)), commit);
  Ack(At(0, 0), commit.value());
  EXPECT_FALSE(writer.members().IsAway(At(0, 0)));
}

TEST_F(WriterStallsTest, AMemberThatIsBehindIsAwayOnlyIfItsRepairStandsStill) {
  without_redo_ = {0};
  protocol::SegmentStatus status = testing::Ready(At(0, 0), 35);
  writer.MemberDown(At(0, 0));
  writer.MemberUp(At(0, 0), status);
  const auto copy_for_a_minute = [&](uint64_t steps_per_second) {
    for (uint64_t second = 0; second < 60; ++second) {
      RunFor(1000);
      Ack(At(0, 0), 35);
      status.repair_steps += steps_per_second;
      if (!std::exchange(raises, {}).empty()) writer.EpochRaised(At(0, 0), status);
    }
  };
  copy_for_a_minute(1);
  EXPECT_FALSE(writer.members().IsAway(At(0, 0)));
  copy_for_a_minute(0);
  EXPECT_TRUE(writer.members().IsAway(At(0, 0)));
}

TEST_F(WriterStallsTest, TheRepairsOfItsNodeExcuseNoMemberThatLeavesBatchesUnanswered) {
  without_redo_ = {0};
  Append({1});
  protocol::SegmentStatus status = testing::Ready(At(0, 0), 40);
  for (int second = 0; second < 4; ++second) {
    RunFor(1000);
    ++status.repair_steps;
    writer.EpochRaised(At(0, 0), status);
  }
  EXPECT_EQ(State(At(0, 0)), MemberState::kStalled);
}

TEST_F(WriterStallsTest, AMemberThatIsSlowerThanTheLoadLags) {
  without_redo_ = {0};
  std::vector<Lsn> commits;
  for (int i = 0; i < 40; ++i) {
    commits.push_back(Append({1}));
    RunFor(200);
    if (i % 5 == 4) Ack(At(0, 0), commits[i / 5].value());
    ASSERT_TRUE(i > 24 || State(At(0, 0)) == MemberState::kStreaming);
  }
  const MemberProgress slow = writer.Member(At(0, 0));
  EXPECT_EQ(slow.state, MemberState::kBehind);
  EXPECT_NEAR(absl::ToDoubleSeconds(slow.lag), 6.4, 0.5);
  EXPECT_NEAR(absl::ToDoubleSeconds(slow.catch_up), 32, 6) << "it stores one batch a second";
  Ack(At(0, 0), commits.back().value());
  EXPECT_EQ(State(At(0, 0)), MemberState::kStreaming);
}

TEST_F(WriterStallsTest, AWriterThatWaitsForSpaceCannotCommitButKeepsItsPlace) {
  without_redo_ = {0, 1, 2};
  Append({1});
  for (int second = 0; second < 5; ++second) {
    for (const int slot : without_redo_) Ack(At(0, slot), 40, absl::ResourceExhaustedError("full"));
    RunFor(1000);
  }
  EXPECT_TRUE(absl::IsResourceExhausted(Verdict())) << Verdict();
  EXPECT_TRUE(gives_life_signs_);
}

}  // namespace
}  // namespace sextant::compute
