// Test fixtures: storage nodes over memory stores that fetch from each other what they missed.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <memory>

#include "storage-node/server/gossip_runner.h"
#include "storage-node/server/node_testing.h"
#include "tests/support/await.h"
#include "tests/support/memory_store.h"
#include "tests/support/record_chain.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage::testing {

using ::sextant::testing::Await;
using ::sextant::testing::RecordChain;

// Three of the six members run; peers are direct calls that a test can count and fail.
class GossipRunnerTest : public ::testing::Test {
 protected:
  struct Node {
    std::shared_ptr<MemoryDisk> disk;
    std::unique_ptr<StorageNode> node;
    Acks acks;
    std::unique_ptr<StorageNode::AppendStream> stream;
    std::atomic<bool> is_cut_off{false};
    std::unique_ptr<GossipRunner> gossip;
  };

  GossipRunnerTest() {
    for (size_t i = 0; i < nodes_.size(); ++i) {
      StorageNodeOptions options;
      options.node = Members().members[i].node;
      options.zone = Members().members[i].zone;
      options.copies_keep_history = true;
      options.upkeep.interval = absl::Milliseconds(1);
      options.upkeep.collect.min_bytes = 1;
      options.upkeep.scrub.interval = absl::Milliseconds(1);
      auto store = std::make_unique<MemoryStore>();
      nodes_[i].disk = store->disk();
      auto node = StorageNode::Open(options, std::move(store),
                                    [](const absl::Status& error) { FAIL() << error; });
      SEXTANT_CHECK(node.ok());
      nodes_[i].node = *std::move(node);
      protocol::CreateSegmentRequest request = CreateRequest(kVolume, kGeometry, kPg);
      request.slot = static_cast<quorum::Slot>(i);
      EXPECT_OK(nodes_[i].node->CreateSegment(request));
      EXPECT_OK(Raise(nodes_[i].node.get(), kSegment, 1));
      nodes_[i].stream = nodes_[i].node->OpenStream(nodes_[i].acks.Sink());
    }
    for (Node& node : nodes_) {
      node.gossip = std::make_unique<GossipRunner>(node.node.get(), Peers(), Options());
    }
  }
  ~GossipRunnerTest() override {
    for (Node& node : nodes_) node.gossip.reset();
    for (Node& node : nodes_) node.stream.reset();
  }

  static GossipRunnerOptions Options() {
    GossipRunnerOptions options;
    options.gossip.grace = absl::Milliseconds(1);
    options.gossip.first_backoff = absl::Milliseconds(1);
    options.gossip.max_backoff = absl::Milliseconds(20);
    options.rebuild = {absl::Milliseconds(1), absl::Milliseconds(20)};
    options.page_repair = {absl::Milliseconds(1), absl::Milliseconds(20)};
    options.interval = absl::Milliseconds(1);
    options.peer_rest = absl::Milliseconds(5);
    return options;
  }
  // Another node as a peer sees it.
  class Link : public PeerNode {
   public:
    Link(Node* peer, std::atomic<int>* calls) : peer_(peer), calls_(calls) {}
    absl::StatusOr<protocol::ReadLogReply> ReadLog(const protocol::ReadLogRequest& r) override {
      return Ask<protocol::ReadLogReply>([&] { return peer_->node->ReadLog(r); });
    }
    absl::StatusOr<protocol::CopyPagesReply> CopyPages(
        const protocol::CopyPagesRequest& r) override {
      protocol::CopyPagesRequest small = r;
      small.max_bytes = 2 * kGeometry.page_bytes;
      return Ask<protocol::CopyPagesReply>([&] { return peer_->node->CopyPages(small); });
    }
    absl::StatusOr<protocol::ReadPagesReply> ReadPages(
        const protocol::ReadPagesRequest& r) override {
      return Ask<protocol::ReadPagesReply>([&] { return peer_->node->ReadPages(r); });
    }

   private:
    template <typename Reply, typename Call>
    absl::StatusOr<Reply> Ask(Call call) {
      ++*calls_;
      if (peer_->is_cut_off) return absl::UnavailableError("cut off");
      return call();
    }
    Node* const peer_;
    std::atomic<int>* const calls_;
  };
  PeerNodes Peers() {
    PeerNodes peers;
    for (size_t i = 0; i < nodes_.size(); ++i) {
      peers[Members().members[i].node] = std::make_shared<Link>(&nodes_[i], &calls_);
    }
    return peers;
  }
  void Send(size_t i, Lsn after, Lsn through, Lsn vdl = Lsn(0)) {
    nodes_[i].stream->Append(chain_.Batch(kPg, after, through, vdl).bytes);
  }
  void Heartbeat(size_t i, Lsn vdl) { Send(i, chain_.last_lsn(), chain_.last_lsn(), vdl); }
  protocol::SegmentStatus Status(size_t i) { return nodes_[i].node->Status().segments.at(0); }
  // As a writer does, by the acknowledgements.
  bool AwaitScl(size_t i, Lsn scl) {
    return nodes_[i].acks.AwaitScl(kPg, scl) && Status(i).scl == scl;
  }
  void WriteSome(int count) {
    for (int i = 0; i < count; ++i) chain_.Write(PageNo(i % 16), 0, "x");
  }

  RecordChain chain_{kVolume, kGeometry};
  std::atomic<int> calls_{0};
  std::array<Node, 3> nodes_;
};

class RepairTest : public GossipRunnerTest {
 protected:
  // Everybody is told that all is durable and that all hold it: the log may be collected.
  void Release(size_t i) {
    log::BatchBuilder builder(kVolume, kPg);
    nodes_[i].stream->Append(builder
                                 .Seal({.epoch = VolumeEpoch(1),
                                        .membership = MembershipEpoch(1),
                                        .vdl = chain_.last_lsn(),
                                        .pg_lsn_at_vdl = chain_.last_lsn(),
                                        .pgmrpl = chain_.last_lsn(),
                                        .held_by_all = chain_.last_lsn()})
                                 .bytes);
  }
  void WriteTo(size_t i, Lsn after) {
    Send(i, after, chain_.last_lsn());
    ASSERT_TRUE(nodes_[i].acks.AwaitScl(kPg, chain_.last_lsn()));
  }
  void ExpectPages(size_t i) {
    for (uint64_t page = 0; page < 16; ++page) {
      const auto read = nodes_[i].node->ReadPages({.segment = kSegment,
                                                   .epoch = VolumeEpoch(1),
                                                   .read_point = chain_.last_lsn(),
                                                   .pages = {PageNo(page)}});
      ASSERT_OK(read);
      EXPECT_EQ(read->pages[0].bytes, chain_.PageAt(PageNo(page), chain_.last_lsn()));
    }
  }
  bool AwaitCollected(size_t i) {
    return Await([&] { return Status(i).log_start == chain_.last_lsn(); });
  }
};

}  // namespace sextant::storage::testing
