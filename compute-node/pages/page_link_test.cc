// PageLink against a node that answers as the test says: ids, deadlines, limits and the fallback.
#include "compute-node/pages/page_link.h"

#include <unistd.h>

#include <atomic>
#include <vector>

#include "common/channel/page_hello.h"
#include "common/channel/shared_port.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/storage_wire.h"
#include "common/run/outcome.h"
#include "compute-node/pages/fake_peer_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/await.h"

namespace sextant::compute {
namespace {

using channel::FrameKind;
using ::sextant::testing::Await;
using testing::PageAt;
using testing::PagesReply;

constexpr uint64_t kLsnByGrpc = 999;

class PageLinkTest : public ::testing::Test {
 protected:
  struct Asked {
    channel::CallId id;
    protocol::ReadPagesRequest request;
  };

  PageLinkTest() {
    port_->Serve([this](int fd) { Accept(fd); }, [](int fd) { ::close(fd); });
  }
  ~PageLinkTest() override { Shutdown(); }

  void Make(PageLink::Options options = {}) {
    options.node = "az1-a";
    options.reconnect_pause = absl::ZeroDuration();
    const auto find = [this](const Done<std::string>& done) {
      done(Text("ipv4:127.0.0.1:", port_->port()));
    };
    const auto read = [](const protocol::ReadPagesRequest&, absl::Duration,
                         const Done<protocol::ReadPagesReply>& done) { done(PageAt(kLsnByGrpc)); };
    link_ = std::make_unique<PageLink>(options, PageLink::Grpc{find, read}, &calls_, &timers_);
  }
  void Shutdown() {
    calls_.Close();
    link_->Close();
    calls_.AwaitAll();
  }
  // The node answers page 0 by itself, and leaves other pages to the test.
  run::Outcome<PagesReply> Read(uint64_t page, absl::Duration timeout = absl::Hours(1)) {
    const run::Outcome<PagesReply> outcome;
    link_->Read({.pages = {PageNo(page)}}, timeout,
                [outcome](PagesReply reply) { outcome.Set(std::move(reply)); });
    return outcome;
  }
  static uint64_t LsnOf(const run::Outcome<PagesReply>& read) {
    const PagesReply reply = read.Take();
    EXPECT_TRUE(reply.ok()) << reply.status();
    return reply.ok() ? reply->pages[0].lsn.value() : 0;
  }
  void AwaitChannel() {
    ASSERT_TRUE(Await([this] { return LsnOf(Read(0)) != kLsnByGrpc; }));
  }
  Asked AwaitAsked(size_t index) {
    Asked asked;
    EXPECT_TRUE(Await([&] {
      std::lock_guard lock(mutex_);
      if (asked_.size() > index) asked = asked_[index];
      return asked_.size() > index;
    }));
    return asked;
  }
  std::shared_ptr<channel::Connection> Newest() {
    std::lock_guard lock(mutex_);
    return newest_;
  }
  void Send(FrameKind kind, const std::string& payload) {
    Newest()->Send(kind, std::make_shared<const std::string>(payload));
  }
  void Reply(const Asked& asked, uint64_t lsn) {
    v1::ReadPagesResponse response;
    rpc::ToProto(*PageAt(lsn), asked.request, &response);
    Send(FrameKind::kPageReply, *rpc::Payload(asked.id, response));
  }

  std::string hello_ = channel::PageHelloAnswer("az1-a");  // set before the first read
  std::atomic<int> ended_{0};

 private:
  void Accept(int fd) {
    const auto take = [this](channel::Connection*, const channel::Frame& frame) {
      Take(frame);
      return absl::OkStatus();
    };
    std::lock_guard lock(mutex_);
    newest_ = loop_.Add(fd, {}, {take, [this](const absl::Status&) { ++ended_; }});
  }
  void Take(const channel::Frame& frame) {
    if (channel::IsPageHello(frame)) return Send(FrameKind::kHello, hello_);
    const channel::CallFrame call = channel::ParseCall(frame).value_or(channel::CallFrame());
    v1::ReadPagesRequest wire;
    ASSERT_TRUE(rpc::Parse(call.body, &wire));
    const Asked asked{call.id, *rpc::FromProto(wire)};
    if (wire.pages(0) == 0) return Reply(asked, 1);
    std::lock_guard lock(mutex_);
    asked_.push_back(asked);
  }

  std::mutex mutex_;
  std::vector<Asked> asked_;
  std::shared_ptr<channel::Connection> newest_;
  channel::Loop loop_;
  std::unique_ptr<channel::SharedPort> port_ = *channel::SharedPort::Listen("127.0.0.1:0");
  run::TimerQueue timers_;
  PeerCalls calls_{"az1-a"};
  std::unique_ptr<PageLink> link_;
};

TEST_F(PageLinkTest, MatchesAnswersInAnyOrder) {
  Make();
  EXPECT_EQ(LsnOf(Read(0)), kLsnByGrpc) << "the first read does not wait for the channel";
  AwaitChannel();
  const auto first = Read(1), second = Read(2), third = Read(3);
  Reply(AwaitAsked(2), 30);
  Send(FrameKind::kCallError,
       channel::CallErrorPayload(AwaitAsked(1).id, absl::FailedPreconditionError("fenced")));
  Reply(AwaitAsked(0), 10);
  EXPECT_EQ(LsnOf(third), 30u);
  EXPECT_EQ(second.Take().status(), absl::FailedPreconditionError("az1-a: fenced"));
  EXPECT_EQ(LsnOf(first), 10u);
}

TEST_F(PageLinkTest, RefusesThePageOfAnotherRead) {
  Make();
  AwaitChannel();
  const auto read = Read(1);
  Reply({AwaitAsked(0).id, {.pages = {PageNo(2)}}}, 10);
  EXPECT_EQ(read.Take().status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(PageLinkTest, EachReadHasItsDeadlineAndALateAnswerIsDropped) {
  Make({.max_silence = absl::Hours(1)});
  AwaitChannel();
  const auto patient = Read(1), later = Read(2, absl::Milliseconds(20));
  EXPECT_EQ(Read(3, absl::Milliseconds(1)).Take().status().code(),
            absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(later.Take().status().code(), absl::StatusCode::kDeadlineExceeded);
  Reply(AwaitAsked(2), 30);
  Reply(AwaitAsked(0), 10);
  EXPECT_EQ(LsnOf(patient), 10u);
  EXPECT_EQ(ended_, 0);
}

TEST_F(PageLinkTest, LeavesASilentNode) {
  Make({.max_silence = absl::ZeroDuration()});
  AwaitChannel();
  const auto patient = Read(1);
  EXPECT_FALSE(Read(2, absl::Milliseconds(1)).Take().ok());
  EXPECT_EQ(LsnOf(patient), kLsnByGrpc);
}

TEST_F(PageLinkTest, BoundsTheUnansweredReads) {
  Make({.max_reads = 2});
  AwaitChannel();
  const auto first = Read(1), second = Read(2);
  EXPECT_EQ(Read(3).Take().status().code(), absl::StatusCode::kResourceExhausted);
  Reply(AwaitAsked(0), 10);
  EXPECT_EQ(LsnOf(first), 10u);
  EXPECT_EQ(LsnOf(Read(0)), 1u);
  Shutdown();
  EXPECT_EQ(LsnOf(second), kLsnByGrpc) << "no read is left without an answer";
}

TEST_F(PageLinkTest, ABrokenConnectionLosesNoReadAndIsOpenedAgain) {
  Make();
  const std::vector<std::function<void()>> faults = {
      [this] { Newest()->End(absl::CancelledError()); },
      [this] { Send(FrameKind::kPageReply, ""); },
      [this] { Send(FrameKind::kPageReply, "\x01\xff"); },
      [this] { Send(FrameKind::kCallError, "\x01"); }, [this] { Send(FrameKind::kAcks, "\x01"); }};
  for (size_t i = 0; i < faults.size(); ++i) {
    AwaitChannel();
    const auto read = Read(1);
    AwaitAsked(i);
    faults[i]();
    EXPECT_EQ(LsnOf(read), kLsnByGrpc) << i;
  }
}

class PageLinkRefusalTest : public PageLinkTest,
                            public ::testing::WithParamInterface<std::string> {};

TEST_P(PageLinkRefusalTest, ReadsStayWithGrpc) {
  hello_ = GetParam();
  Make();
  EXPECT_TRUE(Await([this] {
    EXPECT_EQ(LsnOf(Read(0)), kLsnByGrpc);
    return ended_ >= 2;
  }));
}

INSTANTIATE_TEST_SUITE_P(EarlierReleaseAndOtherNode, PageLinkRefusalTest,
                         ::testing::Values(std::string("\x0a\x05") + "az1-a\x10\x01",
                                           channel::PageHelloAnswer("az3-b")));

}  // namespace
}  // namespace sextant::compute
