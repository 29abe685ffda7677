// SqlChannel, as it looks from a socket: who is refused and why, and clients that misbehave. What
// the client library does with it is in client/session_test.cc.
#include "compute-node/service/sql_channel.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <optional>

#include "tests/support/sql/memory_volume.h"
#include "tests/support/status_matchers.h"

namespace sextant::server {
namespace {

using channel::FrameKind;

// A client's end of a connection.
class Caller {
 public:
  explicit Caller(SqlChannel* channel) {
    int pair[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    fd_ = pair[0];
    channel->Take(pair[1]);
  }
  ~Caller() { ::close(fd_); }

  void Say(FrameKind kind, const std::string& payload) {
    const auto header = channel::FrameHeader(kind, payload.size());
    const std::string bytes = std::string(header.begin(), header.end()) + payload;
    ASSERT_EQ(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL), bytes.size());
  }
  void Ask(const std::string& sql) {
    v1::SqlRequest request;
    request.add_statements()->set_sql(sql);
    Say(FrameKind::kSqlRequest, request.SerializeAsString());
  }
  // The next frame; nullopt: the node has ended the connection.
  std::optional<std::pair<FrameKind, std::string>> Hear() {
    while (true) {
      const auto frame = reader_.Next();
      EXPECT_OK(frame.status());
      if (frame->has_value()) return std::pair((*frame)->kind, std::string((*frame)->payload));
      const channel::FrameReader::Room room = reader_.MakeRoom();
      const ssize_t got = ::recv(fd_, room.begin, room.size, 0);
      if (got <= 0) return std::nullopt;
      reader_.Took(static_cast<size_t>(got));
    }
  }
  std::string Value() {
    const auto frame = Hear();
    v1::SqlResponse response;
    if (!frame || frame->first != FrameKind::kSqlResponse) return "no answer";
    EXPECT_TRUE(response.ParseFromString(frame->second));
    if (response.has_error()) return response.error().message();
    return response.results(0).rows_size() > 0 ? response.results(0).rows(0).values(0).text() : "";
  }
  absl::Status End() {
    const auto frame = Hear();
    v1::SqlEnd end;
    if (!frame || frame->first != FrameKind::kSqlEnd) return absl::OkStatus();
    EXPECT_TRUE(end.ParseFromString(frame->second));
    return absl::Status(static_cast<absl::StatusCode>(end.code()), end.message());
  }

 private:
  int fd_ = -1;
  channel::FrameReader reader_;
};

class SqlChannelTest : public ::testing::Test {
 protected:
  ~SqlChannelTest() override { Close(); }
  void Open() {
    executor_.emplace(&volume_, &write_lock_, sql::SqlOptions{.threads = 2});
    service_.Attach(&*executor_);
  }
  void Close() {
    service_.Detach(absl::UnavailableError("this node is shutting down"));
    service_.AwaitUnused(absl::Seconds(1));
    executor_.reset();
  }

  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  SqlService service_;
  SqlChannel channel_{&service_};
  std::optional<sql::SqlExecutor> executor_;
};

TEST_F(SqlChannelTest, SaysWhyItRefusesAndWhyItEnds) {
  Caller early(&channel_);
  early.Say(FrameKind::kHello, "");
  EXPECT_TRUE(absl::IsUnavailable(early.End()));
  EXPECT_EQ(early.Hear(), std::nullopt);
  Open();
  Caller caller(&channel_);
  caller.Say(FrameKind::kHello, "");
  EXPECT_EQ(caller.Hear()->first, FrameKind::kHello);
  Close();
  EXPECT_EQ(caller.End(), absl::UnavailableError("this node is shutting down"));
  EXPECT_EQ(caller.Hear(), std::nullopt);
}

TEST_F(SqlChannelTest, AnswersInOrderWhatIsSentAhead) {
  Open();
  Caller caller(&channel_);
  caller.Say(FrameKind::kHello, "");
  EXPECT_EQ(caller.Hear()->first, FrameKind::kHello);
  caller.Say(FrameKind::kLifeSign, "");
  EXPECT_EQ(caller.Hear()->first, FrameKind::kLifeSign);
  for (int i = 0; i < 10; ++i) caller.Ask("SELECT 'row " + std::to_string(i) + "'");
  for (int i = 0; i < 10; ++i) EXPECT_EQ(caller.Value(), "row " + std::to_string(i));
}

TEST_F(SqlChannelTest, KeepsTheOrderOfSmallRequestsBehindLargeOnes) {
  Open();
  Caller caller(&channel_);
  caller.Say(FrameKind::kHello, "");
  caller.Hear();
  const auto ask = [&](int i, size_t blanks) {
    caller.Ask("SELECT" + std::string(blanks, ' ') + "'row " + std::to_string(i) + "'");
  };
  for (int i = 0; i < 10; ++i) ask(i, i % 3 == 0 ? 20'000 : 1);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(caller.Value(), "row " + std::to_string(i));
  caller.Say(FrameKind::kSqlRequest, std::string(20'000, '\x01'));
  EXPECT_EQ(caller.Hear(), std::nullopt) << "it is no request";
}

TEST_F(SqlChannelTest, EndsConnectionsThatMisbehaveAndRollsBack) {
  Open();
  Caller other(&channel_);
  other.Say(FrameKind::kHello, "");
  other.Hear();
  other.Ask("CREATE TABLE t(a)");
  EXPECT_EQ(other.Value(), "");
  for (const auto& [kind, payload] :
       {std::pair(FrameKind::kBatch, ""), {FrameKind::kSqlRequest, "\x01\x02"}}) {
    Caller caller(&channel_);
    caller.Say(FrameKind::kHello, "");
    caller.Hear();
    caller.Ask("BEGIN IMMEDIATE");
    EXPECT_EQ(caller.Value(), "");
    caller.Ask("INSERT INTO t VALUES('half')");
    EXPECT_EQ(caller.Value(), "");
    caller.Say(kind, payload);
    EXPECT_EQ(caller.Hear(), std::nullopt);
    // Its turn to write is over, too.
    other.Ask("INSERT INTO t VALUES('whole')");
    EXPECT_EQ(other.Value(), "");
  }
  other.Ask("SELECT group_concat(a) FROM t");
  EXPECT_EQ(other.Value(), "whole,whole");
}

}  // namespace
}  // namespace sextant::server
