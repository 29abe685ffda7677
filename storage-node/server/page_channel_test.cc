// The page channel of a storage node: answers and errors by id, also while the disk holds a commit.
#include <future>
#include <map>

#include "common/channel/calls.h"
#include "common/channel/loop.h"
#include "common/channel/page_hello.h"
#include "common/channel/shared_port.h"
#include "common/channel/sockets.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/storage_wire.h"
#include "common/run/outcome.h"
#include "gtest/gtest.h"
#include "storage-node/server/node_testing.h"
#include "storage-node/server/storage_service.h"
#include "tests/support/await.h"
#include "tests/support/memory_store.h"
#include "tests/support/record_chain.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

using channel::CallId;
using channel::FrameKind;
using ::sextant::testing::Await;
using namespace sextant::storage::testing;

class PageChannelTest : public ::testing::Test {
 protected:
  using Reply = absl::StatusOr<protocol::ReadPagesReply>;

  void SetUp() override {
    node_ =
        *StorageNode::Open({.node = "az1-a", .zone = "az1"}, std::make_unique<MemoryStore>(disk_),
                           [](const absl::Status& error) { ADD_FAILURE() << error; });
    ASSERT_OK(node_->CreateSegment(CreateRequest(kVolume, kGeometry, kPg)));
    ASSERT_OK(Raise(node_.get(), kSegment, 1));
    for (int i = 0; i < 20; ++i) chain_.RandomMtr(&prng_);
    stored_ = chain_.last_lsn();
    Acks acks;
    const auto stream = node_->OpenStream(acks.Sink());
    stream->Append(chain_.Batch(kPg, Lsn(0)).bytes);
    ASSERT_TRUE(acks.AwaitScl(kPg, stored_));
    service_ = StorageService::Make(node_.get(), {.takes_redo_channel = true});
    port_ = *channel::SharedPort::Listen("127.0.0.1:0");
    port_->Serve([this](int fd) { service_->TakeRedo(fd); }, nullptr);
    pages_ =
        Connect(channel::kPageHello,
                {[this](channel::Connection*, const channel::Frame& frame) { return Take(frame); },
                 [end = end_](const absl::Status& why) { end.Set(why); }});
    EXPECT_EQ(hello_.Take(), channel::PageHelloAnswer("az1-a"));
  }

  std::shared_ptr<channel::Connection> Connect(std::string_view hello,
                                               channel::Connection::Events events) {
    const int socket = *channel::ConnectTo(Text("ipv4:127.0.0.1:", port_->port()));
    auto connection = loop_.Add(socket, {.peer = "the node"}, std::move(events));
    connection->Send(FrameKind::kHello, std::make_shared<const std::string>(hello));
    return connection;
  }
  protocol::ReadPagesRequest Request(size_t pages) const {
    protocol::ReadPagesRequest request{kSegment, VolumeEpoch(1), stored_, stored_, {}};
    for (size_t i = 0; i < pages; ++i) request.pages.emplace_back(i % 8);
    return request;
  }
  run::Outcome<Reply> Read(const protocol::ReadPagesRequest& request) {
    std::lock_guard lock(mutex_);
    const CallId id(reads_.size() * 1000);
    v1::ReadPagesRequest wire;
    rpc::ToProto(request, &wire);
    reads_[id].first = request;
    pages_->Send(FrameKind::kPageRequest, rpc::Payload(id, wire));
    return reads_[id].second;
  }
  void ExpectPages(const run::Outcome<Reply>& read, size_t count) {
    const Reply reply = read.Take();
    ASSERT_OK(reply);
    ASSERT_EQ(reply->pages.size(), count);
    for (size_t i = 0; i < count; ++i) {
      EXPECT_EQ(reply->pages[i].bytes, chain_.PageAt(PageNo(i % 8), stored_));
    }
  }
  absl::Status Take(const channel::Frame& frame) {
    if (frame.kind == FrameKind::kHello) {
      hello_.Set(std::string(frame.payload));
      return absl::OkStatus();
    }
    const channel::CallFrame call = channel::ParseCall(frame).value_or(channel::CallFrame());
    std::lock_guard lock(mutex_);
    const auto& [request, outcome] = reads_.at(call.id);
    v1::ReadPagesResponse response;
    if (frame.kind == FrameKind::kPageReply && rpc::Parse(call.body, &response)) {
      outcome.Set(rpc::FromProto(response, request));
    } else {
      outcome.Set(channel::ParseCallError(call.body.payload).value_or(absl::InternalError("")));
    }
    return absl::OkStatus();
  }

  ::sextant::testing::RecordChain chain_{kVolume, kGeometry};
  Prng prng_{2};
  Lsn stored_;
  std::shared_ptr<MemoryDisk> disk_ = std::make_shared<MemoryDisk>();
  std::unique_ptr<StorageNode> node_;
  std::unique_ptr<StorageService> service_;
  std::unique_ptr<channel::SharedPort> port_;
  run::Outcome<std::string> hello_;
  run::Outcome<absl::Status> end_;
  std::mutex mutex_;
  std::map<CallId, std::pair<protocol::ReadPagesRequest, run::Outcome<Reply>>> reads_;
  std::shared_ptr<channel::Connection> pages_;
  channel::Loop loop_;
};

TEST_F(PageChannelTest, AnswersManySmallAndLargeReadsByTheirIds) {
  const auto size = [](size_t i) { return i % 3 == 0 ? 1 + i % 128 : 1; };
  std::vector<run::Outcome<Reply>> reads;
  for (size_t i = 0; i < 300; ++i) reads.push_back(Read(Request(size(i))));
  for (size_t i = 0; i < reads.size(); ++i) ExpectPages(reads[i], size(i));
  EXPECT_EQ(service_->open_page_channels(), 1u);
  EXPECT_EQ(service_->open_redo_channels(), 0u);
}

TEST_F(PageChannelTest, ARefusedReadLeavesTheConnectionOpen) {
  EXPECT_EQ(Read(Request(129)).Take().status().code(), absl::StatusCode::kInvalidArgument);
  ExpectPages(Read(Request(1)), 1);
  ASSERT_OK(Raise(node_.get(), kSegment, 2));
  EXPECT_EQ(Read(Request(1)).Take().status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(PageChannelTest, ReadsDoNotWaitForASync) {
  const run::Outcome<bool> is_syncing, goes_on;
  disk_->SetCommitHook([=](const StoreWrite&) {
    is_syncing.Set(true);
    goes_on.TakeUntil(Instant::Max());
  });
  const auto redo =
      Connect("", {[](channel::Connection*, const channel::Frame&) { return absl::OkStatus(); },
                   [](const absl::Status&) {}});
  chain_.RandomMtr(&prng_);
  redo->Send(FrameKind::kBatch, chain_.Batch(kPg, stored_).bytes);
  is_syncing.Take();
  ExpectPages(Read(Request(1)), 1);
  goes_on.Set(true);
}

TEST_F(PageChannelTest, AnotherFrameEndsTheConnection) {
  pages_->Send(FrameKind::kBatch, chain_.Batch(kPg, Lsn(0)).bytes);
  EXPECT_EQ(end_.Take().code(), absl::StatusCode::kUnavailable);
  EXPECT_TRUE(Await([this] { return service_->open_page_channels() == 0; }));
}

TEST_F(PageChannelTest, EndsWithTheStreams) {
  service_->EndStreams();
  EXPECT_EQ(end_.Take().code(), absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace sextant::storage
