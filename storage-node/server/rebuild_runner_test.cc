// Both sides of a copy of pages: what a source gives, and what the target says of its progress.
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "storage-node/server/gossip_testing.h"

namespace sextant::storage::testing {
namespace {

// The peers have collected their log of sixteen pages, which node 2 has yet to copy.
class CopyingTest : public RepairTest {
 protected:
  // Holds back the requests for pages from `allowed_end` on.
  class Turnstile : public Link {
   public:
    using Link::Link;
    absl::StatusOr<protocol::CopyPagesReply> CopyPages(
        const protocol::CopyPagesRequest& r) override {
      EXPECT_TRUE(Await([&] { return r.from < allowed_end; }));
      asked_bytes = r.max_bytes;
      return Link::CopyPages(r);
    }
    std::atomic<uint64_t> asked_bytes{0};
    std::atomic<PageNo> allowed_end{PageNo(0)};
  };

  void SetUp() override {
    WriteSome(32);
    for (size_t i : {0, 1}) {
      WriteTo(i, Lsn(0));
      Release(i);
      ASSERT_TRUE(AwaitCollected(i));
    }
    nodes_[2].gossip.reset();
    nodes_[2].gossip = std::make_unique<GossipRunner>(nodes_[2].node.get(),
                                                      PeerNodes{{"az1-a", source_}}, Options());
  }
  protocol::SegmentStatus AnswerToClaim() {
    return Raise(nodes_[2].node.get(), kSegment, 1).value_or(protocol::SegmentStatus());
  }

  const std::shared_ptr<Turnstile> source_ = std::make_shared<Turnstile>(&nodes_[0], &calls_);
};

TEST_F(CopyingTest, TheAnswerToAClaimShowsEachStepAndTheShareOfTheWork) {
  Heartbeat(2, chain_.last_lsn());
  uint64_t steps = 0;
  for (const uint64_t pages : {4, 8, 12}) {
    source_->allowed_end = PageNo(pages);
    const uint64_t bytes = pages * kGeometry.page_bytes;
    ASSERT_TRUE(Await([&] {
      return Status(2).catch_up.value_or(protocol::CatchUpProgress()).done_bytes == bytes;
    }));
    const protocol::SegmentStatus answer = AnswerToClaim();
    EXPECT_EQ(answer.repaired, protocol::RepairSources{.page_bytes = bytes});
    EXPECT_GT(answer.repair_steps, std::exchange(steps, answer.repair_steps));
    EXPECT_EQ(answer.rebuild, Status(2).rebuild);
    // The read-back of all sixteen pages counts as four.
    EXPECT_DOUBLE_EQ(answer.catch_up.value_or(protocol::CatchUpProgress()).share(), pages / 20.0);
  }
  source_->allowed_end = PageNo(UINT64_MAX);
  ASSERT_TRUE(Await([&] { return Status(2).scl == chain_.last_lsn() && !Status(2).catch_up; }));
  EXPECT_GE(AnswerToClaim().repair_steps, steps + 4) << "two replies, the read-back and the end";
  ExpectPages(2);
}

TEST_F(CopyingTest, ARequestThatWasMadeAheadIsNotRepeated) {
  source_->allowed_end = PageNo(UINT64_MAX);
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return nodes_[2].gossip->counters().rebuilds == 1; }));
  EXPECT_EQ(nodes_[0].node->counters().pages_copied, 16u);
}

TEST_F(CopyingTest, ARepairAsksForAMebibyteAtOnce) {
  source_->allowed_end = PageNo(UINT64_MAX);
  Heartbeat(2, chain_.last_lsn());
  ASSERT_TRUE(Await([&] { return nodes_[2].gossip->counters().rebuilds == 1; }));
  EXPECT_EQ(source_->asked_bytes, 1u << 20);
}

TEST_F(RepairTest, AScrubThatIsLateSaysHowLongItNeeds) {
  StorageNodeOptions options{.node = Members().members[0].node, .zone = Members().members[0].zone};
  options.upkeep.interval = absl::Milliseconds(1);
  options.upkeep.scrub.interval = absl::Seconds(1);
  options.upkeep.scrub_bytes_per_second = 1;
  const auto node = StorageNode::Open(options, std::make_unique<MemoryStore>(),
                                      [](const absl::Status& error) { FAIL() << error; });
  ASSERT_OK(node);
  ASSERT_OK((*node)->CreateSegment(CreateRequest(kVolume, kGeometry, kPg)));
  EXPECT_EQ((*node)->Status().late_scrub, absl::ZeroDuration());
  std::vector<protocol::CopyPagesReply::Page> pages;
  for (uint64_t page = 0; page < 16; ++page) {
    pages.push_back({PageNo(page), {Lsn(1), std::string(kGeometry.page_bytes, 'x')}});
  }
  ASSERT_OK((*node)->StorePages(kSegment, pages));
  EXPECT_TRUE(Await(
      [&] { return (*node)->Status().late_scrub >= absl::Seconds(16 * kGeometry.page_bytes); }));
}

TEST_F(RepairTest, AReplyHasEveryPageHoweverTheyAreScattered) {
  const std::vector<uint64_t> written = {0, 1, 2, 7, 15};
  for (const uint64_t page : {0, 2, 15}) chain_.Write(PageNo(page), 0, "stored");
  WriteTo(0, Lsn(0));
  Release(0);
  ASSERT_TRUE(AwaitCollected(0));
  for (const uint64_t page : {7, 1}) chain_.Write(PageNo(page), 0, "only in the log");
  Send(0, Lsn(3), Lsn(5), /*vdl=*/Lsn(5));
  ASSERT_TRUE(AwaitScl(0, Lsn(5)));
  for (const uint64_t pages_at_once : {1, 2, 100}) {
    protocol::CopyPagesRequest request{.segment = kSegment,
                                       .epoch = VolumeEpoch(1),
                                       .max_bytes = pages_at_once * kGeometry.page_bytes};
    std::vector<uint64_t> given;
    for (bool is_last = false; !is_last;) {
      const absl::StatusOr<protocol::CopyPagesReply> reply = nodes_[0].node->CopyPages(request);
      ASSERT_OK(reply);
      EXPECT_EQ(reply->end, PageNo(given.empty() ? 16 : 0));
      EXPECT_LE(reply->pages.size(), pages_at_once);
      for (const auto& [page, image] : reply->pages) {
        given.push_back(page.value());
        EXPECT_EQ(image.bytes, chain_.PageAt(page, Lsn(5)));
      }
      request.from = reply->next;
      is_last = reply->is_last;
    }
    EXPECT_EQ(given, written);
  }
}

}  // namespace
}  // namespace sextant::storage::testing
