// Unit tests of Shipper: order, resending, windows, and what is kept for whom.
#include "compute-node/writer/shipper.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr PgId kPg{0};

MemberAddress MemberAt(int slot) { return {kPg, static_cast<quorum::Slot>(slot)}; }

// A group of `members`; batches are of one record each, LSN 11, 12, ...
class Rig {
 public:
  explicit Rig(size_t members, Shipper::Options options = {}) : shipper(options) {
    shipper.AddGroup(Lsn(10));
    for (size_t slot = 0; slot < members; ++slot) {
      shipper.Join(MemberAt(static_cast<int>(slot)), std::to_string(slot));
    }
  }

  uint64_t Push() {
    log::BatchBuilder builder(VolumeId(7), kPg);
    builder.Add({.lsn = Lsn(next_), .prev_pg_lsn = Lsn(next_ - 1)}, std::string(100, 'x'));
    shipper.Push(kPg, builder.Seal({}));
    return next_++;
  }
  // LSNs sent to the member since the last call; others' are kept for theirs.
  std::vector<uint64_t> Sent(int slot) {
    for (const BatchSend& send : shipper.TakeSends()) sent_.push_back(send);
    std::vector<uint64_t> lsns;
    std::erase_if(sent_, [&](const BatchSend& send) {
      if (send.member != MemberAt(slot)) return false;
      lsns.push_back(send.batch.last_lsn.value());
      return true;
    });
    return lsns;
  }

  Shipper shipper;

 private:
  uint64_t next_ = 11;
  std::vector<BatchSend> sent_;
};

TEST(Shipper, EveryMemberGetsEveryBatchInOrder) {
  Rig rig(2);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  rig.Push();
  rig.shipper.Start(MemberAt(1), Lsn(10));
  rig.Push();
  EXPECT_THAT(rig.Sent(0), ElementsAre(11, 12));
  EXPECT_THAT(rig.Sent(1), ElementsAre(11, 12));
}

TEST(Shipper, AMemberThatReturnsIsSentWhatItLacks) {
  Rig rig(2);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  for (int i = 0; i < 4; ++i) rig.Push();
  rig.Sent(0);
  rig.shipper.Stop(MemberAt(0));
  rig.Push();
  EXPECT_THAT(rig.Sent(0), IsEmpty());
  rig.shipper.Start(MemberAt(0), Lsn(12));
  EXPECT_THAT(rig.Sent(0), ElementsAre(13, 14, 15));
  EXPECT_FALSE(rig.shipper.IsBehind(MemberAt(0)));
}

TEST(Shipper, CountsOnceWhatBecameDurableWithoutAMember) {
  Rig rig(2);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  rig.shipper.PgclRose(kPg, Lsn(rig.Push()));
  const uint64_t missed_bytes = rig.shipper.retained_bytes();
  rig.Push();
  rig.shipper.Start(MemberAt(1), Lsn(10));
  rig.shipper.Resend(MemberAt(1));
  EXPECT_THAT(rig.Sent(1), ElementsAre(11, 12, 11));
  EXPECT_EQ(rig.shipper.resent_bytes(MemberAt(1)), missed_bytes);
  EXPECT_EQ(rig.shipper.resent_bytes(MemberAt(0)), 0);
}

TEST(Shipper, ResendingStartsWithOneBatchAndNeverReorders) {
  Rig rig(1);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  for (int i = 0; i < 3; ++i) rig.Push();
  rig.shipper.Acked(MemberAt(0), Lsn(11));
  rig.Sent(0);
  rig.shipper.Stop(MemberAt(0));
  rig.shipper.Resend(MemberAt(0));
  rig.Push();
  EXPECT_THAT(rig.Sent(0), ElementsAre(12));
  rig.shipper.Acked(MemberAt(0), Lsn(12));
  EXPECT_THAT(rig.Sent(0), ElementsAre(13, 14));
}

TEST(Shipper, DropsWhatEveryMemberHoldsOnceItIsDurable) {
  Rig rig(2);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  rig.shipper.Start(MemberAt(1), Lsn(10));
  rig.Push();
  const uint64_t one = rig.shipper.retained_bytes();
  rig.Push();
  rig.shipper.Acked(MemberAt(0), Lsn(12));
  rig.shipper.Acked(MemberAt(1), Lsn(11));
  EXPECT_EQ(rig.shipper.retained_bytes(), 2 * one);
  rig.shipper.PgclRose(kPg, Lsn(12));
  EXPECT_EQ(rig.shipper.retained_bytes(), one);
  rig.shipper.Abandon(MemberAt(1));
  EXPECT_EQ(rig.shipper.retained_bytes(), 0u);
}

TEST(Shipper, AMemberAwayTooLongIsBehindAndIsSentWhatFollows) {
  Rig rig(2, {.max_retained_bytes = 500});
  rig.shipper.Start(MemberAt(0), Lsn(10));
  for (int i = 0; i < 10; ++i) {
    const Lsn lsn(rig.Push());
    rig.shipper.Acked(MemberAt(0), lsn);
    rig.shipper.PgclRose(kPg, lsn);
  }
  EXPECT_LE(rig.shipper.retained_bytes(), 500u);
  EXPECT_TRUE(rig.shipper.IsBehind(MemberAt(1)));
  rig.shipper.Start(MemberAt(1), Lsn(10));
  EXPECT_TRUE(rig.shipper.IsBehind(MemberAt(1)));
  rig.Sent(1);
  rig.Push();
  rig.Push();
  EXPECT_THAT(rig.Sent(1), ElementsAre(21, 22));
  rig.shipper.Acked(MemberAt(1), Lsn(22));  // its peers brought the rest
  EXPECT_FALSE(rig.shipper.IsBehind(MemberAt(1)));
}

TEST(Shipper, NothingThatIsNotDurableIsDropped) {
  Rig rig(1, {.max_retained_bytes = 1});
  for (int i = 0; i < 5; ++i) rig.Push();
  rig.shipper.Start(MemberAt(0), Lsn(10));
  EXPECT_THAT(rig.Sent(0), ElementsAre(11, 12, 13, 14, 15));
}

TEST(Shipper, OneThatIsSlowIsNotBehindUntilItMustBeSentAgain) {
  Rig rig(2, {.max_retained_bytes = 1});
  rig.shipper.Start(MemberAt(0), Lsn(10));
  rig.shipper.Start(MemberAt(1), Lsn(10));
  rig.Push();
  rig.shipper.Acked(MemberAt(0), Lsn(11));
  rig.shipper.PgclRose(kPg, Lsn(11));
  EXPECT_FALSE(rig.shipper.IsBehind(MemberAt(1))) << "it was sent";
  rig.shipper.Resend(MemberAt(1));
  EXPECT_TRUE(rig.shipper.IsBehind(MemberAt(1)));
}

TEST(Shipper, ASlowMembersBatchesWaitHere) {
  Rig rig(1, {.max_member_unacked_bytes = 300});
  rig.shipper.Start(MemberAt(0), Lsn(10));
  for (int i = 0; i < 10; ++i) rig.Push();
  const std::vector<uint64_t> sent = rig.Sent(0);
  EXPECT_LT(sent.size(), 5u);
  EXPECT_GE(sent.size(), 2u);
  rig.shipper.Acked(MemberAt(0), Lsn(11));
  EXPECT_THAT(rig.Sent(0), ElementsAre(sent.back() + 1));
}

TEST(Shipper, AHeartbeatNeverOvertakes) {
  Rig rig(2, {.max_member_unacked_bytes = 1});
  rig.shipper.Start(MemberAt(0), Lsn(10));
  const log::EncodedBatch beat = log::BatchBuilder(VolumeId(7), kPg).Seal({});
  EXPECT_TRUE(rig.shipper.Heartbeat(kPg, beat));
  EXPECT_THAT(rig.Sent(0), ElementsAre(0));
  EXPECT_THAT(rig.Sent(1), IsEmpty());
  rig.Push();
  rig.Push();
  EXPECT_FALSE(rig.shipper.Heartbeat(kPg, beat)) << "the second batch is still to come";
  EXPECT_THAT(rig.Sent(0), ElementsAre(11));
}

TEST(Shipper, BatchesAreKeptForAMemberThatJoins) {
  Rig rig(1);
  rig.shipper.Start(MemberAt(0), Lsn(10));
  rig.shipper.Join(MemberAt(6), "6");
  rig.Push();
  rig.shipper.PgclRose(kPg, Lsn(11));
  rig.shipper.Acked(MemberAt(0), Lsn(11));
  EXPECT_GT(rig.shipper.retained_bytes(), 0u);
  rig.shipper.Start(MemberAt(6), Lsn());
  EXPECT_THAT(rig.Sent(6), ElementsAre(11));
  EXPECT_TRUE(rig.shipper.IsBehind(MemberAt(6))) << "the log before is its peers' to give";
  rig.shipper.Abandon(MemberAt(6));
  EXPECT_EQ(rig.shipper.retained_bytes(), 0u);
}

TEST(Shipper, OneThatIsBehindGetsOneWindowUntilItsPeersHaveBroughtItThere) {
  Rig rig(1, {.max_retained_bytes = 1, .max_bytes_above_gap = 1});
  rig.shipper.Start(MemberAt(0), Lsn(5));
  for (int i = 0; i < 10; ++i) rig.shipper.PgclRose(kPg, Lsn(rig.Push()));
  rig.Push();
  rig.Push();
  rig.shipper.Acked(MemberAt(0), Lsn(8));
  EXPECT_THAT(rig.Sent(0), ElementsAre(11)) << "dropped batches open no window";
  rig.shipper.Acked(MemberAt(0), Lsn(15));
  EXPECT_THAT(rig.Sent(0), ElementsAre(21)) << "it must see its next gap";
  rig.shipper.Acked(MemberAt(0), Lsn(21));
  EXPECT_THAT(rig.Sent(0), ElementsAre(22));
}

// Three groups have their first member on one node, whose window takes two batches.
class SharedNodeTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kPayloadBytes = 1000;

  SharedNodeTest() {
    for (uint32_t pg = 0; pg < 3; ++pg) {
      shipper_.AddGroup(Lsn(10));
      shipper_.Join(In(pg), "shared");
      shipper_.Start(In(pg), Lsn(10));
    }
  }
  static MemberAddress In(uint32_t pg) { return {PgId(pg), 0}; }
  void Push(uint32_t pg, std::initializer_list<uint64_t> lsns) {
    for (const uint64_t lsn : lsns) {
      log::BatchBuilder builder(VolumeId(7), PgId(pg));
      builder.Add({.lsn = Lsn(lsn), .prev_pg_lsn = Lsn(lsn - 1)}, std::string(kPayloadBytes, 'x'));
      shipper_.Push(PgId(pg), builder.Seal({}));
    }
  }
  std::vector<uint64_t> Sent() {
    std::vector<uint64_t> lsns;
    for (const BatchSend& send : shipper_.TakeSends()) lsns.push_back(send.batch.last_lsn.value());
    return lsns;
  }

  Shipper shipper_{{.max_node_unacked_bytes = 2 * kPayloadBytes, .max_batch_bytes = 1}};
};

TEST_F(SharedNodeTest, TheGroupsTakeTurnsWhileTheWindowIsFull) {
  Push(0, {11, 12, 13, 14});
  Push(1, {21, 22});
  Push(2, {31});
  EXPECT_THAT(Sent(), ElementsAre(11, 12));
  EXPECT_TRUE(shipper_.IsAwaiting(In(2)));
  shipper_.Acked(In(0), Lsn(12));
  EXPECT_THAT(Sent(), ElementsAre(13, 21));
  shipper_.Acked(In(0), Lsn(13));
  EXPECT_THAT(Sent(), ElementsAre(31)) << "the group that has answered does not go first";
  shipper_.Acked(In(1), Lsn(21));
  shipper_.Acked(In(2), Lsn(31));
  EXPECT_THAT(Sent(), ElementsAre(14, 22));
}

TEST_F(SharedNodeTest, AFullWindowHoldsUpNoOtherNode) {
  Push(0, {11, 12});
  shipper_.Join({PgId(1), 1}, "other");
  shipper_.Start({PgId(1), 1}, Lsn(10));
  Push(1, {21});
  EXPECT_THAT(Sent(), ElementsAre(11, 12, 21));
  EXPECT_THAT(shipper_.Waiting(), ElementsAre(In(1)));
}

TEST_F(SharedNodeTest, AMemberThatStopsOrLeavesGivesUpItsBytesAndItsTurn) {
  Push(0, {11, 12});
  Push(1, {21});
  Push(2, {31});
  Sent();
  shipper_.Abandon(In(1));
  shipper_.Stop(In(0));
  EXPECT_THAT(Sent(), ElementsAre(31));
  EXPECT_FALSE(shipper_.HasAnsweredBefore(In(2), UINT64_MAX));
}

TEST_F(SharedNodeTest, TheAnswersOfAMemberThatIsBehindOpenTheWindowOneByOne) {
  shipper_.Start(In(0), Lsn(5));
  Push(0, {11, 12});
  Push(1, {21, 22});
  Sent();
  shipper_.Acked(In(0), Lsn(5));
  EXPECT_THAT(Sent(), ElementsAre(21));
  shipper_.Acked(In(0), Lsn(5));
  EXPECT_THAT(Sent(), ElementsAre(22));
}

}  // namespace
}  // namespace sextant::compute
