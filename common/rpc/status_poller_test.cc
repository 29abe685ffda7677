// StatusPoller against real gRPC servers on loopback.
#include "common/rpc/status_poller.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::rpc {
namespace {

// Answers with the caller's authorization as its detail. A silent node waits for the cancellation.
class PolledNode final : public v1::ComputeService::Service {
 public:
  explicit PolledNode(bool is_silent, size_t name_bytes = 0)
      : is_silent_(is_silent), name_bytes_(name_bytes) {
    int port = 0;
    server_ = grpc::ServerBuilder()
                  .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port)
                  .RegisterService(this)
                  .BuildAndStart();
    address_ = Text("127.0.0.1:", port);
  }
  ~PolledNode() override { server_->Shutdown(); }
  const std::string& address() const { return address_; }

  grpc::Status GetStatus(grpc::ServerContext* context, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    run::PollUntil(absl::InfiniteDuration(), absl::Milliseconds(1),
                   [&] { return !is_silent_ || context->IsCancelled(); });
    status->set_node(std::string(name_bytes_, 'n'));
    const auto header = context->client_metadata().find("authorization");
    if (header != context->client_metadata().end()) {
      status->set_detail(header->second.data(), header->second.size());
    }
    return grpc::Status::OK;
  }

 private:
  const bool is_silent_;
  const size_t name_bytes_;
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
};

class StatusPollerTest : public ::testing::Test {
 protected:
  PolledNode silent_{true}, answering_{false};
  const ComputeQuery query_{kComputeStatusMethod, {}, absl::Hours(1), "Bearer x"};
  StatusPoller poller_;
};

TEST_F(StatusPollerTest, ReturnsAnswersWithTheirTimesInTheOrderOfTheAddresses) {
  const PolledNode other(false);
  const auto answers = poller_.PollAll({other.address(), answering_.address()}, query_);
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_EQ(answers[0].address, other.address());
  ASSERT_TRUE(answers[1].status.ok()) << answers[1].status.status();
  EXPECT_EQ(answers[1].status->detail(), "Bearer x");
  EXPECT_EQ(answers[1].peer, "ipv4:" + answering_.address());
  EXPECT_GT(answers[1].round_trip, absl::ZeroDuration());
  EXPECT_TRUE(poller_.PollAll({}, query_).empty());
}

TEST_F(StatusPollerTest, AnAnswerMayBeLargerThanARequest) {
  constexpr size_t kBytes = kMaxMessageBytes + 1;
  const PolledNode large(false, kBytes);
  const auto answers = poller_.PollAll({large.address()}, query_);
  ASSERT_TRUE(answers[0].status.ok()) << answers[0].status.status();
  EXPECT_EQ(answers[0].status->node().size(), kBytes);

  v1::ComputeStatus status;
  const auto call = [&](const auto& channel, grpc::ClientContext* context) {
    return v1::ComputeService::Stub(channel).GetStatus(context, {}, &status);
  };
  EXPECT_EQ(CallNode(large.address(), absl::Hours(1), call), absl::OkStatus());
  EXPECT_EQ(status.node().size(), kBytes);
}

TEST_F(StatusPollerTest, ASilentNodeTimesOut) {
  const auto answers = poller_.PollAll(
      {silent_.address()}, ComputeQuery{kComputeStatusMethod, {}, absl::Milliseconds(20)});
  EXPECT_TRUE(absl::IsDeadlineExceeded(answers[0].status.status())) << answers[0].status.status();
}

TEST_F(StatusPollerTest, ASilentNodeDelaysNoOther) {
  std::vector<std::string> heard;
  poller_.PollEach({silent_.address(), answering_.address()}, query_, [&](const auto& answer) {
    heard.push_back(answer.address);
    return true;
  });
  EXPECT_EQ(heard, std::vector{answering_.address()});
}

TEST_F(StatusPollerTest, ShutdownEndsEveryRequestOnce) {
  std::atomic<int> cancelled = 0;
  const auto count = [&](const auto& answer) {
    cancelled += absl::IsCancelled(answer.status.status());
  };
  poller_.Start(silent_.address(), query_, [&](const auto& answer) {
    count(answer);
    poller_.Start(silent_.address(), query_, count);
  });
  poller_.Shutdown();
  EXPECT_EQ(cancelled, 2);
}

TEST(StatusWire, NamesAreThoseOfTheReleases) {
  EXPECT_STREQ(NameOf(RoleKind::kBinlogReplica), "binlog-replica");
  EXPECT_STREQ(NameOf(NodePhase::kReplaced), "replaced");
  EXPECT_STREQ(NameOf(MemberState::kLost), "lost");
  EXPECT_EQ(ParseRole("mirror"), RoleKind::kMirror);
  EXPECT_EQ(ParsePhase("cut-off"), NodePhase::kCutOff);
  EXPECT_EQ(ParseMemberState("no-space"), MemberState::kNoSpace);
  EXPECT_EQ(ParsePhase("of a later release"), std::nullopt);
}

}  // namespace
}  // namespace sextant::rpc
