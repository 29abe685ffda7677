// Connections on a Loop, over socket pairs: order, limits, peers that misbehave, and the end.
#include "common/channel/connection.h"

#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <thread>

#include "common/channel/loop.h"
#include "common/run/outcome.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::channel {
namespace {

using ::sextant::testing::Await;
using ::testing::HasSubstr;

std::shared_ptr<const std::string> Bytes(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

class ConnectionTest : public ::testing::Test {
 protected:
  void SetUp() override {
    int pair[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    near_ = pair[0];
    far_ = pair[1];
  }
  void TearDown() override {
    if (far_ >= 0) ::close(far_);
  }

  // Counts frames, and answers each with `answer_bytes`.
  std::shared_ptr<Connection> Add(int fd, ConnectionOptions options = {}, size_t answer_bytes = 0) {
    options.peer = "the peer";
    return loop_.Add(fd, options,
                     {[this, answer_bytes](Connection* connection, const Frame& frame) {
                        if (frame.kind != FrameKind::kHello) received_ += frame.payload;
                        ++frames_;
                        if (answer_bytes > 0) {
                          connection->Send(FrameKind::kHello,
                                           Bytes(std::string(answer_bytes, 'a')));
                        }
                        return absl::OkStatus();
                      },
                      [this](const absl::Status& why) { end_.Set(why); }});
  }
  void Say(std::string_view bytes) {
    ASSERT_EQ(::send(far_, bytes.data(), bytes.size(), MSG_NOSIGNAL), bytes.size());
  }

  int near_ = -1, far_ = -1;
  std::string received_;  // of the loop's thread, until the end
  std::atomic<int> frames_{0};
  run::Outcome<absl::Status> end_;
  Loop loop_;
};

TEST_F(ConnectionTest, CarriesFramesInOrder) {
  run::Outcome<absl::Status> sender_end;
  const auto sender = loop_.Add(std::exchange(far_, -1), {.peer = "the receiver"},
                                {[](Connection*, const Frame&) { return absl::OkStatus(); },
                                 [sender_end](const absl::Status& why) { sender_end.Set(why); }});
  Add(near_);
  sender->Send(FrameKind::kHello, Bytes(""));
  std::string sent;
  for (int i = 0; i < 300; ++i) {  // more than the socket takes at once
    const std::string payload(static_cast<size_t>(i * i), static_cast<char>(i));
    sent += payload;
    sender->Send(FrameKind::kBatch, Bytes(payload));
  }
  ASSERT_TRUE(Await([&] { return frames_ == 301; }));
  sender->End(absl::CancelledError("enough"));
  EXPECT_EQ(sender_end.Take(), absl::CancelledError("enough"));
  EXPECT_THAT(end_.Take().message(), HasSubstr("the peer ended the connection"));
  EXPECT_EQ(received_, sent);
}

TEST_F(ConnectionTest, EndsWhenTooMuchWaits) {
  const auto connection = Add(near_, {.max_queued_bytes = 1 << 20});
  for (int i = 0; i < 64; ++i)
    connection->Send(FrameKind::kBatch, Bytes(std::string(1 << 16, 'x')));
  EXPECT_TRUE(absl::IsResourceExhausted(end_.Take()));
}

TEST_F(ConnectionTest, DoesNotReadFromAPeerThatReadsNoAnswers) {
  // If it went on reading, its answers would soon be more than may wait.
  Add(near_, {.max_queued_bytes = 300'000, .reads_below_bytes = 1000}, /*answer_bytes=*/1000);
  Say(std::string("\xd7\0\0\0\0", 5));
  const std::string frame = std::string("\x01\xe8\x03\0\0", 5) + std::string(1000, 'x');
  int said = 1;
  for (int refused = 0; refused < 10'000; ++refused) {
    while (::send(far_, frame.data(), frame.size(), MSG_NOSIGNAL) > 0) {
      ++said;
      refused = 0;
    }
    std::this_thread::yield();
  }
  char buffer[1 << 16];
  EXPECT_TRUE(Await([&] {
    while (::recv(far_, buffer, sizeof buffer, MSG_DONTWAIT) > 0) continue;
    return frames_ == said;
  }));
  EXPECT_EQ(end_.TakeUntil(run::Now()), std::nullopt);
}

TEST_F(ConnectionTest, SaysWhyItEndsOnBadPeers) {
  Add(near_);
  Say("SSH-2.0-OpenSSH");
  const absl::Status why = end_.Take();
  EXPECT_TRUE(absl::IsInvalidArgument(why));
  EXPECT_THAT(why.message(), HasSubstr("the peer began with byte 0x53"));
}

TEST_F(ConnectionTest, TellsOfAFrameThatIsCutOff) {
  Add(near_);
  Say(std::string("\xd7\0\0\0\0\x01\x05\0\0\0half", 14));
  ASSERT_TRUE(Await([&] { return frames_ == 1; }));
  ::close(std::exchange(far_, -1));
  EXPECT_THAT(end_.Take().message(), HasSubstr("in the middle of a frame"));
}

TEST_F(ConnectionTest, EndsWhereNoHelloComes) {
  Add(near_, {.hello_within = absl::ZeroDuration()});
  EXPECT_TRUE(absl::IsDeadlineExceeded(end_.Take()));
}

TEST(LoopTest, TakesOnlySoManyThatSayNoHello) {
  Loop loop(/*most_silent=*/1);
  std::atomic<int> frames{0};
  int far[3];
  run::Outcome<absl::Status> ends[3];
  const auto add = [&](int i) {
    int pair[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    far[i] = pair[1];
    loop.Add(pair[0], {},
             {[&frames](Connection*, const Frame&) {
                ++frames;
                return absl::OkStatus();
              },
              [end = ends[i]](const absl::Status& why) { end.Set(why); }});
  };
  add(0);
  // Once a second frame is read, the first one's turn is over, and its sender no longer counts.
  for (const std::string_view frame : {"\xd7", "\x05"}) {
    const std::string bytes = std::string(frame) + std::string(4, '\0');
    const int before = frames;
    ASSERT_EQ(::send(far[0], bytes.data(), bytes.size(), MSG_NOSIGNAL), bytes.size());
    ASSERT_TRUE(Await([&] { return frames > before; }));
  }
  add(1);
  add(2);
  EXPECT_TRUE(absl::IsResourceExhausted(ends[2].Take()));
  for (const int i : {0, 1}) EXPECT_EQ(ends[i].TakeUntil(run::Now()), std::nullopt);
  for (const int fd : far) ::close(fd);
}

}  // namespace
}  // namespace sextant::channel
