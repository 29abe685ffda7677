// See channel_stream.h.
#include "client/channel_stream.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/time/clock.h"
#include "common/base/node_address.h"
#include "common/base/text.h"
#include "common/channel/frames.h"
#include "common/channel/sockets.h"
#include "common/channel/wire.h"
#include "common/rpc/channel.h"
#include "common/rpc/expectation.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/pieces.h"
#include "common/rpc/tls_context.h"

namespace sextant::client {
namespace {

using channel::Frame;
using channel::FrameKind;

// A node that says nothing for kAskAfter is asked for a life sign, and is taken for lost after
// kLostAfter. Both count the time that this process runs: one that was stopped blames nobody.
constexpr timeval kTick = {.tv_sec = 1, .tv_usec = 0};
constexpr int kAskAfter = 2, kLostAfter = 5;  // in ticks

// A node that has answered this recently is not checked before the next request.
constexpr absl::Duration kJustAnswered = absl::Microseconds(50);

// A connected socket, which waits a tick at a time; -1: there is none by `deadline`.
int ConnectSocket(const std::string& channel, absl::Time deadline) {
  const absl::StatusOr<int> fd = channel::ConnectTo(channel);
  if (!fd.ok()) return -1;
  pollfd connecting = {.fd = *fd, .events = POLLOUT, .revents = 0};
  const int64_t left_ms = absl::ToInt64Milliseconds(deadline - absl::Now());
  int error = 0;
  socklen_t size = sizeof error;
  if (::poll(&connecting, 1, static_cast<int>(std::clamp<int64_t>(left_ms, 0, 60'000))) == 1 &&
      ::getsockopt(*fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0) {
    ::fcntl(*fd, F_SETFL, ::fcntl(*fd, F_GETFL) & ~O_NONBLOCK);
    ::setsockopt(*fd, SOL_SOCKET, SO_RCVTIMEO, &kTick, sizeof kTick);
    ::setsockopt(*fd, SOL_SOCKET, SO_SNDTIMEO, &kTick, sizeof kTick);
    return *fd;
  }
  ::close(*fd);
  return -1;
}

class ChannelStream final : public SqlStream {
 public:
  // By TLS, if that is on.
  ChannelStream(const std::string& address, int fd, rpc::TlsContext* tls)
      : SqlStream(address),
        wire_(fd, tls != nullptr ? tls->Connect(WithoutNode(address)) : nullptr) {}
  ~ChannelStream() override { wire_.Close(); }

  // False: the node refuses, or there is no such channel.
  bool Begin(absl::Time deadline, bool needs_writer) {
    const channel::FrameReader::Room room = incoming_.MakeRoom();
    deadline = std::min(deadline, absl::Now() + absl::Seconds(kLostAfter));
    while (!wire_.is_open()) {
      const ssize_t got = wire_.Receive(room.begin, room.size, 0);
      if (got != -EAGAIN && got != -EINTR) return Break("the TLS handshake with the node failed");
      if (absl::Now() > deadline) return Break("the node does not answer");
    }
    v1::SqlHello hello;
    hello.set_authorization(rpc::LoginFor(address()));
    hello.set_node(NodeIn(address()));
    hello.set_needs_writer(needs_writer);
    if (!Write(FrameKind::kHello, hello)) return false;
    const std::optional<Frame> answer = Next(FrameKind::kHello);
    is_checked_ = answer.has_value() && rpc::Parse(*answer, &hello) && hello.is_checked();
    return answer.has_value();
  }
  // The node that has refused because it is not the expected one; empty: none has.
  const std::string& other_node() const { return other_node_; }
  bool is_checked() const override { return is_checked_; }

  absl::Status CheckSize(const v1::SqlRequest& request) const override {
    if (!rpc::NeedsPieces(request) || request.ByteSizeLong() <= rpc::kMaxPiecedBytes) {
      return absl::OkStatus();
    }
    return absl::OutOfRangeError(Text("the request has ", request.ByteSizeLong(), " bytes and ",
                                      address(), " accepts at most ", rpc::kMaxPiecedBytes,
                                      ": load large values in parts"));
  }

  bool Send(const v1::SqlRequest& request) override {
    if (absl::Now() - answered_at_ > kJustAnswered && !IsStillOpen()) {
      return Break("the node is gone");
    }
    if (!rpc::NeedsPieces(request)) return Write(FrameKind::kSqlRequest, request);
    rpc::PieceCutter<v1::SqlRequest> pieces(request);
    for (v1::SqlRequest piece; !pieces.is_done();) {
      pieces.Next(&piece);
      if (!Write(FrameKind::kSqlRequest, piece)) return false;
    }
    return true;
  }

  bool AwaitAnswer(absl::Duration patience) override {
    if (incoming_.is_within_frame()) return true;  // Send has read it
    pollfd answer = {.fd = wire_.fd(), .events = POLLIN, .revents = 0};
    const timespec wait = absl::ToTimespec(patience);
    return ::ppoll(&answer, 1, &wait, nullptr) == 1;
  }

  bool Receive(v1::SqlResponse* response) override {
    rpc::PieceJoiner<v1::SqlResponse> pieces;
    for (bool is_whole = false; !is_whole;) {
      const std::optional<Frame> frame = Next(FrameKind::kSqlResponse);
      if (!frame.has_value()) return false;
      if (!rpc::Parse(*frame, response) || !pieces.Add(response, &is_whole).ok()) {
        return Break("the node's answer is damaged");
      }
    }
    incoming_.Rest();
    answered_at_ = absl::Now();
    return true;
  }

  const absl::Status& end() override {
    // Why a node ended the session is read after what it had answered before.
    while (end_.ok()) Next(FrameKind::kSqlResponse);
    return end_;
  }
  bool is_unanswered_unbegun() override {
    end().IgnoreError();
    return is_ended_by_node_;
  }
  void Cancel() override { wire_.Cut(); }

 private:
  // What is sent on a connection that the node has closed is lost without a word.
  bool IsStillOpen() {
    const channel::FrameReader::Room room = incoming_.MakeRoom();
    const ssize_t got = wire_.Receive(room.begin, room.size, MSG_DONTWAIT);
    if (got > 0) incoming_.Took(static_cast<size_t>(got));
    return got != 0 && got != -EPROTO;
  }

  bool Break(std::string_view why) {
    if (end_.ok()) end_ = absl::UnavailableError(Text(address(), ": ", why));
    wire_.Cut();
    return false;
  }

  bool Write(FrameKind kind, const google::protobuf::MessageLite& message) {
    if (!end_.ok()) return false;
    const auto header = channel::FrameHeader(kind, message.ByteSizeLong());
    outgoing_.assign(header.begin(), header.end());
    message.AppendToString(&outgoing_);
    int silence = 0;
    for (std::string_view rest = outgoing_; !rest.empty() || wire_.has_unsent();) {
      const ssize_t sent = WriteBytes(rest, 0);
      if (sent >= 0) {
        rest.remove_prefix(static_cast<size_t>(sent));
        silence = 0;
      } else if (sent == -EAGAIN && ++silence == kLostAfter) {
        return Break("the node does not answer");
      } else if (sent != -EAGAIN && sent != -EINTR) {
        ::shutdown(wire_.fd(), SHUT_WR);
        return false;  // end() hears why
      }
    }
    return true;
  }

  ssize_t WriteBytes(std::string_view bytes, int flags) {
    const iovec part = {.iov_base = const_cast<char*>(bytes.data()), .iov_len = bytes.size()};
    return wire_.Send(&part, 1, flags);
  }

  // Waits for a frame, which is to be a `wanted` one; nullopt: the session is over.
  std::optional<Frame> Next(FrameKind wanted) {
    int silence = 0;
    while (end_.ok()) {
      const absl::StatusOr<std::optional<Frame>> next = incoming_.Next();
      if (!next.ok()) {
        Break(Text("the node ", View(next.status().message())));
      } else if (!next->has_value()) {
        Read(&silence);
      } else if ((*next)->kind == wanted) {
        return **next;
      } else if ((*next)->kind == FrameKind::kSqlEnd) {
        TakeEnd(**next);
      } else if ((*next)->kind != FrameKind::kLifeSign) {
        Break("the node sent an unexpected response");
      }
    }
    return std::nullopt;
  }

  void Read(int* silence) {
    const channel::FrameReader::Room room = incoming_.MakeRoom();
    const ssize_t got = wire_.Receive(room.begin, room.size, 0);
    if (got > 0) {
      incoming_.Took(static_cast<size_t>(got));
      *silence = 0;
    } else if (got != -EAGAIN && got != -EINTR) {
      Break("the server ended the session");
    } else if (got == -EAGAIN && ++*silence == kAskAfter) {
      const auto header = channel::FrameHeader(FrameKind::kLifeSign, 0);
      WriteBytes({header.data(), header.size()}, MSG_DONTWAIT);
    } else if (*silence >= kLostAfter) {
      Break("the node does not answer");
    }
  }

  void TakeEnd(const Frame& frame) {
    v1::SqlEnd end;
    const bool is_known = rpc::Parse(frame, &end) && end.code() != 0;
    if (!is_known) return (void)Break("the server ended the session");
    is_ended_by_node_ = true;
    other_node_ = end.other_node();
    end_ = absl::Status(static_cast<absl::StatusCode>(end.code()),
                        Text(address(), ": ", end.message()));
  }

  channel::Wire wire_;
  channel::FrameReader incoming_;
  std::string outgoing_;
  absl::Time answered_at_;
  absl::Status end_;  // not OK: it is over
  bool is_ended_by_node_ = false;
  bool is_checked_ = false;
  std::string other_node_;
};

}  // namespace

absl::StatusOr<std::optional<std::unique_ptr<SqlStream>>> OpenChannel(const std::string& address,
                                                                      const std::string& channel,
                                                                      absl::Time deadline,
                                                                      bool needs_writer) {
  for (Redials redials;;) {
    const int fd = ConnectSocket(channel, deadline);
    if (fd < 0) return std::nullopt;
    auto stream = std::make_unique<ChannelStream>(address, fd, rpc::TlsContextInUse().get());
    if (stream->Begin(deadline, needs_writer)) {
      if (NamesNode(address) && !stream->is_checked()) return std::nullopt;
      return stream;
    }
    if (!stream->is_unanswered_unbegun()) return std::nullopt;
    const std::string& other = stream->other_node();
    if (other.empty()) return stream->end();
    if (!redials.Missed(other) || absl::Now() >= deadline) {
      return rpc::OtherNodeError(address, other);
    }
  }
}

}  // namespace sextant::client
