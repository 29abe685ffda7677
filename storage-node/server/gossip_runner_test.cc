// Storage nodes over memory stores that fetch from each other what they missed.
#include "storage-node/server/gossip_runner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>

#include "storage-node/server/gossip_testing.h"

namespace sextant::storage {
namespace {

using namespace sextant::storage::testing;

TEST_F(GossipRunnerTest, ANodeWithoutPeersSaysWhyItCannotCatchUp) {
  static const auto log = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  spdlog::default_logger()->sinks().push_back(log);  // nothing logs yet
  nodes_[2].gossip.reset();
  nodes_[2].gossip = std::make_unique<GossipRunner>(nodes_[2].node.get(), PeerNodes(), Options());
  WriteSome(5);
  Heartbeat(2, Lsn(5));
  EXPECT_TRUE(Await([] {
    return std::ranges::any_of(log->last_formatted(), [](const std::string& line) {
      return line.find("list the storage nodes with --peer") != std::string::npos;
    });
  }));
}

TEST_F(GossipRunnerTest, AMemberThatWasAwayFetchesWhatItMissed) {
  WriteSome(50);
  for (size_t i : {0, 1}) Send(i, Lsn(0), Lsn(50));
  Send(2, Lsn(0), Lsn(10));
  for (size_t i : {0, 1}) ASSERT_TRUE(nodes_[i].acks.AwaitScl(kPg, Lsn(50)));
  ASSERT_TRUE(nodes_[2].acks.AwaitScl(kPg, Lsn(10)));
  EXPECT_EQ(calls_, 0);
  Heartbeat(2, Lsn(40));
  ASSERT_TRUE(AwaitScl(2, Lsn(40))) << "no more than what is durable";
  // The writer's next batch, above a gap still, is answered for once that is filled too.
  WriteSome(1);
  Send(2, Lsn(50), Lsn(51), Lsn(50));
  ASSERT_TRUE(AwaitScl(2, Lsn(51)));
  // Counted after it is stored, so a moment after SCL says so.
  EXPECT_TRUE(Await([&] { return nodes_[2].gossip->counters().records >= 40; }));
  EXPECT_EQ(nodes_[2].gossip->counters().records, 40u);
  protocol::ReadPagesRequest read{
      .segment = kSegment, .epoch = VolumeEpoch(1), .read_point = Lsn(50), .pages = {PageNo(3)}};
  const auto pages = nodes_[2].node->ReadPages(read);
  ASSERT_OK(pages);
  EXPECT_EQ(pages->pages[0].bytes, chain_.PageAt(PageNo(3), Lsn(50)));
}

TEST_F(GossipRunnerTest, AnotherRegionIsAskedForNothingAboveWhatIsDurable) {
  nodes_[2].gossip.reset();
  GossipRunnerOptions options = Options();
  std::atomic<int> far_calls{0};
  options.remote_peers["far"] = std::make_shared<Link>(&nodes_[0], &far_calls);
  PeerNodes near = Peers();
  near[Members().members[0].node] = near[Members().members[1].node];  // which has nothing
  const volume::Truncation opened{.epoch = VolumeEpoch(1), .vdl = Lsn(0), .upper = Lsn(100)};
  ASSERT_OK(Raise(nodes_[2].node.get(), kSegment, 1, 1, {opened}));
  WriteSome(50);
  Send(0, Lsn(0), Lsn(50));
  ASSERT_TRUE(nodes_[0].acks.AwaitScl(kPg, Lsn(50)));
  Send(2, Lsn(20), Lsn(21), Lsn(10));
  nodes_[2].gossip = std::make_unique<GossipRunner>(nodes_[2].node.get(), near, options);
  ASSERT_TRUE(Await([&] { return Status(2).scl >= Lsn(10); }));
  const int before = calls_;
  EXPECT_TRUE(Await([&] { return calls_ > before + 12; }));
  EXPECT_EQ(Status(2).scl, Lsn(10));
  nodes_[2].gossip.reset();
}

TEST_F(GossipRunnerTest, NobodyIsAskedWhileAllIsHeld) {
  for (int i = 0; i < 20; ++i) {
    const Lsn before = chain_.last_lsn();
    WriteSome(3);
    for (size_t node = 0; node < 3; ++node) Send(node, before, chain_.last_lsn(), before);
    for (size_t node = 0; node < 3; ++node) {
      ASSERT_TRUE(nodes_[node].acks.AwaitScl(kPg, chain_.last_lsn()));
      Heartbeat(node, chain_.last_lsn());
    }
  }
  EXPECT_EQ(calls_, 0);
}

TEST_F(GossipRunnerTest, AnUnreachablePeerIsPassedOverAndARecoveredOneIsFound) {
  WriteSome(5);
  Send(1, Lsn(0), Lsn(5));
  ASSERT_TRUE(nodes_[1].acks.AwaitScl(kPg, Lsn(5)));
  nodes_[0].is_cut_off = nodes_[1].is_cut_off = true;
  Heartbeat(2, Lsn(5));
  ASSERT_TRUE(Await([&] { return nodes_[2].gossip->counters().failures >= 6; }));
  EXPECT_EQ(Status(2).scl, Lsn(0));
  nodes_[1].is_cut_off = false;
  ASSERT_TRUE(AwaitScl(2, Lsn(5)));
}

TEST_F(GossipRunnerTest, AForkThatWasTruncatedDoesNotSpread) {
  // Node 0 alone holds 6 to 9 when epoch 2 cuts at 5; it is fenced and misses the truncation.
  WriteSome(9);
  Send(0, Lsn(0), Lsn(9));
  for (size_t i : {1, 2}) Send(i, Lsn(0), Lsn(5));
  ASSERT_TRUE(nodes_[0].acks.AwaitScl(kPg, Lsn(9)));
  for (size_t i : {1, 2}) ASSERT_TRUE(nodes_[i].acks.AwaitScl(kPg, Lsn(5)));
  const std::vector<volume::Truncation> cut = {
      {.epoch = VolumeEpoch(2), .vdl = Lsn(5), .upper = Lsn(100)}};
  ASSERT_OK(Raise(nodes_[0].node.get(), kSegment, 2, 2));
  for (size_t i : {1, 2}) ASSERT_OK(Raise(nodes_[i].node.get(), kSegment, 2, 2, cut));
  chain_.Truncate(Lsn(5), Lsn(100), VolumeEpoch(2));
  WriteSome(4);
  // Node 2 misses the new records; only the forked peer can be asked.
  nodes_[1].is_cut_off = true;
  Send(1, Lsn(5), chain_.last_lsn());
  ASSERT_TRUE(nodes_[1].acks.AwaitScl(kPg, chain_.last_lsn()));
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return nodes_[2].gossip->counters().requests >= 10; }));
  EXPECT_EQ(Status(2).scl, Lsn(5));
  EXPECT_EQ(Status(2).records_ahead, 0u);
  nodes_[1].is_cut_off = false;
  ASSERT_TRUE(AwaitScl(2, chain_.last_lsn()));
  // And the forked one, once it knows the truncation, is made whole in turn.
  ASSERT_OK(Raise(nodes_[0].node.get(), kSegment, 2, 2, cut));
  Heartbeat(0, chain_.last_lsn());
  ASSERT_TRUE(AwaitScl(0, chain_.last_lsn()));
  EXPECT_THAT(nodes_[0].node->ReadLog({.segment = kSegment, .epoch = VolumeEpoch(2)})->records,
              ::testing::SizeIs(9));
}

// --- damage and rebuilding

TEST_F(RepairTest, AMemberThatWasAwayForTooLongIsRebuilt) {
  WriteSome(10);
  for (size_t i : {0, 1, 2}) WriteTo(i, Lsn(0));
  WriteSome(60);
  for (size_t i : {0, 1}) {
    WriteTo(i, Lsn(10));
    Release(i);
    ASSERT_TRUE(AwaitCollected(i));
  }
  EXPECT_EQ(nodes_[0].node->ReadLog({.segment = kSegment, .epoch = VolumeEpoch(1)}).status().code(),
            absl::StatusCode::kOutOfRange);
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return Status(2).scl == chain_.last_lsn(); }));
  EXPECT_GE(nodes_[2].gossip->counters().pages, 16u);
  EXPECT_TRUE(Await([&] { return !Status(2).rebuild.has_value(); }));
  ExpectPages(2);
  EXPECT_EQ(Status(2).read_floor, Lsn(70));
  // And goes on as log.
  WriteSome(5);
  WriteTo(2, Lsn(70));
  ExpectPages(2);
}

// At one byte a second, any fetch that is charged is the last one.
TEST_F(RepairTest, WhatIsWrittenDuringACatchUpIsNotCharged) {
  GossipRunnerOptions options = Options();
  options.bytes_per_second = 1;
  nodes_[2].gossip.reset();
  nodes_[2].gossip = std::make_unique<GossipRunner>(nodes_[2].node.get(), Peers(), options);
  WriteSome(10);
  Heartbeat(2, Lsn(10));
  ASSERT_TRUE(Await([&] { return calls_ > 0; }));
  WriteSome(90);
  Send(2, Lsn(0), Lsn(10), /*vdl=*/Lsn(100));
  ASSERT_TRUE(AwaitScl(2, Lsn(10)));
  // The request in progress may still begin at LSN 0.
  ASSERT_TRUE(Await([&, before = calls_.load()] { return calls_ > before + 1; }));
  for (const Lsn through : {Lsn(50), Lsn(100)}) {
    Send(0, Lsn(0), through);
    ASSERT_TRUE(Await([&] { return Status(2).scl == through; }));
  }
}

TEST_F(RepairTest, LogThatNeitherFitsNorCanBeCollectedIsSkipped) {
  WriteSome(60);
  nodes_[0].is_cut_off = true;
  Send(0, Lsn(0), Lsn(60), /*vdl=*/Lsn(60));
  ASSERT_TRUE(AwaitScl(0, Lsn(60)));
  // Node 1 has a read floor above its log, and node 2 a record above its gap.
  ASSERT_OK(nodes_[1].node->BeginLogAt(kSegment, Status(1).incarnation, {.read_floor = Lsn(30)}));
  Send(2, Lsn(59), Lsn(60));
  ASSERT_TRUE(Await([&] { return Status(2).records_ahead == 1; }));
  for (size_t i : {1, 2}) {
    nodes_[i].is_cut_off = true;
    nodes_[i].disk->SetFull(true);
    Release(i);
  }
  nodes_[0].is_cut_off = false;
  for (size_t i : {1, 2}) {
    ASSERT_TRUE(AwaitCollected(i));
    ExpectPages(i);
  }
}

TEST_F(RepairTest, FreedPagesComeAsLogOrAsCopiesAndReplaceTheirVersions) {
  const auto free = [this](uint64_t first, uint64_t end) {
    for (uint64_t page = first; page < end; ++page) chain_.Mtr({{PageNo(page), 0, "", true}});
  };
  const auto has_version = [this](uint64_t page, Lsn lsn) {
    return nodes_[2].node->ReadBack(kSegment, {.pages = {{PageNo(page), lsn}}}).ok();
  };
  WriteSome(16);
  free(0, 4);
  for (size_t i : {0, 1}) WriteTo(i, Lsn(0));
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(AwaitScl(2, chain_.last_lsn()));
  EXPECT_EQ(nodes_[2].gossip->counters().pages, 0u);
  ExpectPages(2);
  Release(2);
  ASSERT_TRUE(AwaitCollected(2));

  const Lsn away_at = chain_.last_lsn();
  free(4, 8);
  for (size_t i : {0, 1}) {
    WriteTo(i, away_at);
    Release(i);
    ASSERT_TRUE(AwaitCollected(i));
  }
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return nodes_[2].gossip->counters().rebuilds == 1; }));
  ExpectPages(2);
  for (uint64_t page = 4; page < 8; ++page) EXPECT_FALSE(has_version(page, Lsn(page + 1))) << page;

  // A change of a freed page builds on its zeros.
  const Lsn rebuilt_at = chain_.last_lsn();
  WriteSome(8);
  WriteTo(2, rebuilt_at);
  ExpectPages(2);
  EXPECT_TRUE(has_version(8, Lsn(9)));
}

TEST_F(RepairTest, ARebuildReliesOnNoPageThatTheDiskLost) {
  WriteSome(10);
  for (size_t i : {0, 1, 2}) WriteTo(i, Lsn(0));
  WriteSome(60);
  for (size_t i : {0, 1}) {
    WriteTo(i, Lsn(10));
    Release(i);
    ASSERT_TRUE(AwaitCollected(i));
  }
  nodes_[2].disk->MisdirectNextPage(PageNo(3));  // of page 0, below what page 3 is now
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return Status(2).scl == chain_.last_lsn(); }));
  EXPECT_GE(nodes_[2].gossip->counters().pages, 32u) << "copied twice";
  ExpectPages(2);
}

TEST_F(RepairTest, ADamagedVersionStaysWhileItsReplacementIsNotThere) {
  WriteSome(40);
  WriteTo(0, Lsn(0));
  Heartbeat(0, chain_.last_lsn());
  StorageNode& node = *nodes_[0].node;
  const auto stored = [&](Lsn lsn) {
    return protocol::CopyPagesReply::Page{PageNo(3), {lsn, chain_.PageAt(PageNo(3), lsn)}};
  };
  const Lsn old_lsn(20), new_lsn(36);
  ASSERT_OK(node.StorePages(kSegment, {stored(old_lsn)}));
  PageRepair::Replace replace{.page = PageNo(3), .image = stored(new_lsn).image, .drop = old_lsn};
  nodes_[0].disk->MisdirectNextPage(PageNo(5));
  EXPECT_EQ(node.ReplacePage(kSegment, replace).code(), absl::StatusCode::kDataLoss);
  const auto is_there = [&](Lsn lsn) {
    return node.ReadBack(kSegment, {.pages = {{PageNo(3), lsn}}}).ok();
  };
  EXPECT_TRUE(is_there(old_lsn));
  EXPECT_FALSE(is_there(new_lsn));
  ASSERT_OK(node.ReplacePage(kSegment, replace));
  EXPECT_FALSE(is_there(old_lsn));
  EXPECT_TRUE(is_there(new_lsn));
}

// A round of collection or a read may store the same version while what peers gave is read back.
TEST_F(RepairTest, APageStoredSinceTheFlushDoesNotStandInForTheOneThatWasLost) {
  StorageNode& node = *nodes_[0].node;
  const protocol::CopyPagesReply::Page copied{PageNo(3), {Lsn(20), "page"}};
  const auto read_back = [&](bool is_first) {
    return node.ReadBack(kSegment, {.is_first = is_first, .pages = {{PageNo(3), Lsn(20)}}}).code();
  };
  ASSERT_OK(node.StorePages(kSegment, {copied}));
  EXPECT_EQ(read_back(true), absl::StatusCode::kOk);
  ASSERT_TRUE(nodes_[0].disk->LosePage(kSegment, PageNo(3), Lsn(20)));
  ASSERT_OK(node.StorePages(kSegment, {copied}));
  EXPECT_EQ(read_back(false), absl::StatusCode::kDataLoss);
}

TEST_F(RepairTest, ADamagedBatchIsFoundByScrubbingAndFetchedAnew) {
  for (int i = 0; i < 5; ++i) {
    const Lsn before = chain_.last_lsn();
    WriteSome(10);
    for (size_t node : {0, 1}) WriteTo(node, before);
  }
  Heartbeat(0, chain_.last_lsn());
  ASSERT_TRUE(nodes_[0].disk->DamageBatch(kSegment, LogPosition(3), 100));
  ASSERT_TRUE(Await([&] { return nodes_[0].node->counters().damaged_batches == 1; }));
  ASSERT_TRUE(Await([&] {
    const auto status = Status(0);
    return status.scl == chain_.last_lsn() && !status.is_damaged;
  }));
  ExpectPages(0);
}

TEST_F(RepairTest, ADamagedPageIsMadeAnewByAPeerWhereTheLogIsGone) {
  WriteSome(40);
  for (size_t i : {0, 1, 2}) {
    WriteTo(i, Lsn(0));
    Release(i);
    ASSERT_TRUE(AwaitCollected(i));
  }
  Lsn lsn = Lsn(32 + 4);  // of page 3
  ASSERT_TRUE(nodes_[0].disk->DamagePage(kSegment, PageNo(3), lsn, 7));
  ASSERT_TRUE(nodes_[1].disk->DamagePage(kSegment, PageNo(3), lsn, 70));
  ASSERT_TRUE(Await([&] {
    return nodes_[0].gossip->counters().repaired_pages > 0 &&
           nodes_[1].gossip->counters().repaired_pages > 0;
  }));
  for (size_t i : {0, 1, 2}) ExpectPages(i);
}

// --- moves

// Node 0 has the log of several volumes, which node 2 lacks.
class GossipMovesTest : public GossipRunnerTest {
 protected:
  class Recorder : public Link {
   public:
    using Link::Link;
    absl::StatusOr<protocol::ReadLogReply> ReadLog(const protocol::ReadLogRequest& r) override {
      auto reply = Link::ReadLog(r);
      if (reply.ok()) answered.emplace_back(r.segment.volume.value(), r.max_bytes);
      return reply;
    }
    std::vector<std::pair<uint64_t, uint64_t>> answered;  // volume and size of each request
  };

  GossipMovesTest() {
    nodes_[2].gossip.reset();
    options_.gossip.grace = absl::ZeroDuration();
    options_.bytes_per_second = 8 << 20;
  }
  // With about 100 KiB of log.
  void AddVolume(uint64_t id, bool is_candidate, uint32_t missing_copies = 0) {
    volume::Membership members = Members();
    if (is_candidate) {
      members.members[2].node = "az2-old";
      members = *volume::BeginChange(members, 2, Members().members[2]);
    }
    RecordChain chain(VolumeId(id), kGeometry);
    for (int i = 0; i < 200; ++i) chain.Write(PageNo(i % 16), 0, std::string(480, 'x'));
    for (const size_t i : {0, 2}) {
      protocol::CreateSegmentRequest request = CreateRequest(VolumeId(id), kGeometry, kPg);
      request.membership = members;
      request.slot = members.SlotOf(Members().members[i].node).value_or(0);
      ASSERT_OK(nodes_[i].node->CreateSegment(request));
      ASSERT_OK(Raise(nodes_[i].node.get(), {VolumeId(id), kPg}, 1));
      nodes_[i].node->RaiseEpoch({.segment = {VolumeId(id), kPg},
                                  .epoch = VolumeEpoch(1),
                                  .writer = WriterId(1),
                                  .missing_copies = missing_copies},
                                 [](const auto&) {});
      nodes_[i].stream->Append(chain.Batch(kPg, Lsn(i == 0 ? 0 : 200), Lsn(200), Lsn(200)).bytes);
      ASSERT_TRUE(nodes_[i].acks.Await(
          [id](const auto& ack) { return ack.segment.volume == VolumeId(id); }));
    }
  }
  void FillGaps(const PeerNodes& peers) {
    const GossipRunner gossip(nodes_[2].node.get(), peers, options_);
    EXPECT_TRUE(Await([&] { return nodes_[2].node->StatusOfGaps({}).empty(); }));
  }

  GossipRunnerOptions options_ = Options();
  const std::shared_ptr<Recorder> source_ = std::make_shared<Recorder>(&nodes_[0], &calls_);
};

TEST_F(GossipMovesTest, MembersGoFirstAndCandidatesTakeTurnsInSmallRequests) {
  AddVolume(1, /*is_candidate=*/true);
  AddVolume(2, /*is_candidate=*/true);
  AddVolume(3, /*is_candidate=*/false);
  FillGaps({{"az1-a", source_}});
  ASSERT_GE(source_->answered.size(), 7u);
  EXPECT_EQ(source_->answered[0], std::pair(uint64_t{3}, protocol::ReadLogRequest().max_bytes));
  for (uint64_t i = 1; i < 7; ++i)
    EXPECT_EQ(source_->answered[i], std::pair(2 - i % 2, uint64_t{32} << 10));
}

TEST_F(GossipMovesTest, TheRequestsOfAMoveStaySmallAtAHighRate) {
  options_.bytes_per_second = 1 << 30;
  AddVolume(1, /*is_candidate=*/true);
  FillGaps({{"az1-a", source_}});
  ASSERT_FALSE(source_->answered.empty());
  EXPECT_EQ(source_->answered[0].second, 256u << 10);
}

TEST_F(GossipMovesTest, TheGroupWithTheFewestCopiesGoesFirstAlsoAsACandidate) {
  AddVolume(1, /*is_candidate=*/true);
  AddVolume(2, /*is_candidate=*/false, /*missing_copies=*/1);
  AddVolume(3, /*is_candidate=*/true, /*missing_copies=*/2);
  FillGaps({{"az1-a", source_}});
  ASSERT_GE(source_->answered.size(), 3u);
  const uint64_t whole = protocol::ReadLogRequest().max_bytes;
  EXPECT_EQ(source_->answered[0], std::pair(uint64_t{3}, whole));
  EXPECT_EQ(source_->answered[1], std::pair(uint64_t{2}, whole));
  EXPECT_EQ(source_->answered[2].first, 1u);
}

TEST_F(GossipMovesTest, TheMemberAmongHundredsOfRemoteNodesIsFound) {
  AddVolume(1, /*is_candidate=*/false);
  for (int i = 100; i < 400; ++i)
    options_.remote_peers[Text("far-", i)] = std::make_shared<Link>(&nodes_[1], &calls_);
  options_.remote_peers["far-390"] = source_;
  FillGaps({{"az1-b", options_.remote_peers["far-100"]}});
  EXPECT_EQ(source_->answered.size(), 1u);
}

TEST_F(RepairTest, WhileMembersChangePagesAreCopiedAsOfTheOldestReadPoint) {
  WriteSome(60);
  StorageNode& source = *nodes_[0].node;
  nodes_[0].stream->Append(
      chain_.Batch(kPg, Lsn(0), Lsn(60), /*vdl=*/Lsn(60), /*pgmrpl=*/Lsn(20)).bytes);
  ASSERT_TRUE(AwaitScl(0, Lsn(60)));
  const protocol::CopyPagesRequest request{.segment = kSegment, .epoch = VolumeEpoch(1)};
  EXPECT_EQ(source.CopyPages(request).value_or(protocol::CopyPagesReply()).read_point, Lsn(60));
  source.RaiseEpoch({.segment = kSegment,
                     .epoch = VolumeEpoch(1),
                     .writer = WriterId(1),
                     .membership = *volume::BeginChange(Members(), 5, {"az3-c", "az3"})},
                    [](const auto&) {});
  const auto copy = source.CopyPages(request);
  ASSERT_OK(copy);
  EXPECT_EQ(copy->pg_lsn, Lsn(20));
  ASSERT_EQ(copy->pages.size(), 16u);
  for (const auto& [page, image] : copy->pages)
    EXPECT_EQ(image.bytes, chain_.PageAt(page, Lsn(20)));
}

}  // namespace
}  // namespace sextant::storage
