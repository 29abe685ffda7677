// AppendChannel, as it looks from a socket: who is refused, how it ends, and clients that break its
// rules. What the client library does with it is in client/volume_test.cc.
#include "compute-node/service/append_channel.h"

#include <memory>
#include <string>
#include <vector>

#include "client/channel_socket.h"
#include "common/base/node_address.h"
#include "common/channel/append_frames.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/await.h"
#include "tests/support/volume_nodes_testing.h"

namespace sextant::client {
namespace {

using channel::FrameKind;
using testing::StatusIs;

class AppendChannelTest : public VolumeTest {
 protected:
  static absl::StatusOr<std::unique_ptr<ChannelSocket>> Open(const std::string& address) {
    return ChannelSocket::Open({address, Text("ipv4:", WithoutNode(address)),
                                /*needs_writer=*/false, channel::kAppendChannelPrefix},
                               absl::Now() + embedded::kLong);
  }
  static std::string Mtr(const std::string& text, size_t count = 1) {
    std::string bytes;
    for (size_t i = 0; i < count; ++i) {
      channel::PutMtr(&bytes, /*timeout_ms=*/600'000, /*part_count=*/1);
      channel::PutRangesEdit(&bytes, PageNo(1), std::nullopt, /*range_count=*/1);
      channel::PutRange(&bytes, 0, text);
    }
    return bytes;
  }
  // Returns when the node has read all that was sent before.
  static void Ping(ChannelSocket* socket) {
    ASSERT_TRUE(socket->Write(FrameKind::kLifeSign, std::string_view()));
    ASSERT_TRUE(socket->Next(FrameKind::kLifeSign).has_value()) << socket->end();
  }
  static std::vector<page::AppendAnswer> AnswersUntilEnd(ChannelSocket* socket) {
    std::vector<page::AppendAnswer> all, more;
    while (const auto frame = socket->Next(FrameKind::kAppendAnswers)) {
      EXPECT_OK(channel::DecodeAppendAnswers(frame->payload, &more));
      all.insert(all.end(), more.begin(), more.end());
    }
    return all;
  }
  compute::WriteLock::Guard HoldLock() {
    Put(1, "cached");
    return *cluster_->write_lock().AcquireBlocking(embedded::kLong);
  }
};

TEST_F(AppendChannelTest, SaysWhyItRefuses) {
  EXPECT_THAT(Open(b_.address()), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_THAT(Open(AtNode("b", a_.address())).status().message(),
              ::testing::HasSubstr("but a does"));
  ASSERT_OK(cluster_->StartReader("b", embedded::kLong));
  b_.Serve(std::make_unique<server::VolumeBackend>(&cluster_->reader("b"),
                                                   server::VolumeServiceOptions{}),
           "reader");
  EXPECT_THAT(Open(b_.address()), StatusIs(absl::StatusCode::kFailedPrecondition));
  b_.Detach();
  b_.Forget();
}

TEST_F(AppendChannelTest, ANodeThatEndsAnswersWhatItBeganAndBeginsNothingElse) {
  compute::WriteLock::Guard guard = HoldLock();
  const auto socket = *Open(a_.address());
  socket->Write(FrameKind::kAppendRequests, Mtr("begun"));
  socket->Write(FrameKind::kAppendRequests, Mtr("never"));
  Ping(socket.get());
  a_.Detach();
  guard.Release();
  const auto answers = AnswersUntilEnd(socket.get());
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_OK(answers[0].status);
  EXPECT_TRUE(socket->is_ended_by_node());
  EXPECT_THAT(socket->end(), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(cluster_->writer().head(), answers[0].commit_lsn);
}

TEST_F(AppendChannelTest, AClientThatHasFinishedGetsAllItsAnswers) {
  compute::WriteLock::Guard guard = HoldLock();
  const auto socket = *Open(a_.address());
  for (size_t i = 0; i < channel::kMaxUnansweredAppends; ++i) {
    socket->Write(FrameKind::kAppendRequests, Mtr(i == 9 ? std::string(5000, 'x') : Text(i)));
  }
  socket->Write(FrameKind::kSqlEnd, std::string_view());
  Ping(socket.get());
  guard.Release();
  const auto answers = AnswersUntilEnd(socket.get());
  ASSERT_EQ(answers.size(), channel::kMaxUnansweredAppends);
  for (size_t i = 0; i < answers.size(); ++i) EXPECT_EQ(answers[i].status.ok(), i != 9) << i;
  EXPECT_FALSE(answers[9].is_unknown);
  EXPECT_EQ(Start(volume_.ReadPage(1), 4), "4095");
}

TEST_F(AppendChannelTest, DropsAClientThatBreaksTheRules) {
  compute::WriteLock::Guard guard = HoldLock();
  const std::string large = Mtr(std::string(9 << 20, 'x'));
  const std::vector<std::vector<std::pair<FrameKind, std::string>>> offences = {
      {{FrameKind::kAppendRequests, Mtr("cut").substr(0, 7)}},
      {{FrameKind::kSqlRequest, ""}},
      {{FrameKind::kAppendRequests, Mtr("many", channel::kMaxUnansweredAppends)},
       {FrameKind::kAppendRequests, Mtr("one more")}},
      {{FrameKind::kAppendRequests, Mtr("waits")},
       {FrameKind::kAppendRequests, large},
       {FrameKind::kAppendRequests, large},
       {FrameKind::kAppendRequests, Mtr("one more")}}};
  for (const auto& frames : offences) {
    const auto socket = *Open(a_.address());
    for (const auto& [kind, payload] : frames) socket->Write(kind, payload);
    EXPECT_THAT(AnswersUntilEnd(socket.get()), ::testing::IsEmpty());
    EXPECT_FALSE(socket->is_ended_by_node()) << "what it has sent may have been begun";
  }
  guard.Release();
  Put(1, "after");
  EXPECT_EQ(Start(volume_.ReadPage(1), 5), "after");
}

TEST_F(AppendChannelTest, CallsShareOneChannelWhichEndsWithItsVolume) {
  {
    Volume volume({a_.address()});
    for (int i = 0; i < 10; ++i) ASSERT_OK(volume.Append({{.page = 1}}).status());
    EXPECT_EQ(a_.channel().open_connections(), 1u);
  }
  EXPECT_TRUE(testing::Await([this] { return a_.channel().open_connections() == 0; }));
}

// As behind a proxy that passes only HTTP/2.
TEST_F(AppendChannelTest, TheLibraryUsesGrpcWhereAnAnnouncedChannelDoesNotOpen) {
  Put(1, "channel");
  EXPECT_EQ(volume_.append_transport(), AppendTransport::kChannel);
  a_.channel().EndAll();
  Volume later({a_.address()});
  ASSERT_OK(later.Append({{.page = 1, .ranges = {{.offset = 0, .bytes = "grpc"}}}}).status());
  EXPECT_EQ(later.append_transport(), AppendTransport::kGrpc);
}

}  // namespace
}  // namespace sextant::client
