// Requests for many segments share messages, and a node without calls for lists still gets all.
#include "compute-node/pages/call_batcher.h"

#include <deque>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

// A request is a number, and its answer has that number as the SCL.
class CallBatcherTest : public ::testing::Test {
 protected:
  using Batcher = CallBatcher<uint64_t>;
  struct Message {
    std::vector<uint64_t> requests;
    Done<protocol::SegmentReplies> done;
  };

  void Call(uint64_t count) {
    for (uint64_t i = 0; i < count; ++i) {
      const uint64_t request = next_++;
      batcher_.Call(request, absl::Seconds(1), [this, request](const auto& reply) {
        if (reply.ok()) {
          EXPECT_EQ(reply->scl, Lsn(request));
        }
        ++(reply.ok() ? answered_ : failed_);
      });
    }
  }
  // Ends the oldest message, and returns how many requests it had.
  size_t End(const absl::Status& outcome = absl::OkStatus()) {
    const Message message = std::move(in_flight_.front());
    in_flight_.pop_front();
    protocol::SegmentReplies replies;
    for (const uint64_t request : message.requests) {
      replies.emplace_back(protocol::SegmentStatus{.scl = Lsn(request)});
    }
    outcome.ok() ? message.done(std::move(replies)) : message.done(outcome);
    return message.requests.size();
  }

  std::deque<Message> in_flight_;
  uint64_t next_ = 1, answered_ = 0, failed_ = 0;
  Batcher batcher_{
      [this](uint64_t request, absl::Duration, const Done<protocol::SegmentStatus>& done) {
        in_flight_.push_back({{request}, [done](const auto& replies) {
                                replies.ok() ? done(replies->front()) : done(replies.status());
                              }});
      },
      [this](const std::vector<uint64_t>& requests, absl::Duration,
             Done<protocol::SegmentReplies> done) {
        in_flight_.push_back({requests, std::move(done)});
      }};
};

TEST_F(CallBatcherTest, TheFirstRequestLeavesAtOnceAndTheOthersTogether) {
  Call(1 + Batcher::kMaxList + 7);
  for (const size_t expected : {size_t{1}, Batcher::kMaxList, size_t{7}}) {
    ASSERT_EQ(in_flight_.size(), 1u);
    EXPECT_EQ(End(), expected);
  }
  EXPECT_TRUE(in_flight_.empty());
  EXPECT_EQ(answered_, 1 + Batcher::kMaxList + 7);
}

TEST_F(CallBatcherTest, AFailedListFailsEachOfItsRequests) {
  Call(10);
  End();
  End(absl::UnavailableError("down"));
  EXPECT_EQ(answered_, 1u);
  EXPECT_EQ(failed_, 9u);
}

}  // namespace
}  // namespace sextant::compute
