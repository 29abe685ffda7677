// See shared_link.h.
#include "client/links/shared_link.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "client/channel_stream.h"
#include "client/silence.h"
#include "common/base/coding.h"
#include "common/base/message_parts.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/dial.h"
#include "common/rpc/expectation.h"
#include "common/rpc/frame_message.h"
#include "common/run/clock.h"
#include "common/run/outcome.h"

namespace sextant::client {
namespace {

using channel::FrameKind;
using Awaited = SessionInboxes::Awaited;

// An idle link never counts as lost, so that an open transaction outlasts a pause of its node. The
// pings of an idle link only keep firewalls and NAT devices from forgetting the connection.
constexpr int kTicksBetweenIdlePings = 15;
// A waiting session reads the connection itself for this long, because a hand-off from the loop's
// thread would be a large part of a point read.
constexpr absl::Duration kOwnRead = absl::Milliseconds(1);
// For this long after a refusal, Open waits for consent, so that an edge can choose another region.
constexpr absl::Duration kRefusalRemembered = absl::Seconds(10);
// A session gets at most its window in each round trip. A handshake this slow shows a distant node,
// whose sessions need a larger window for the same rate.
constexpr absl::Duration kFarHandshake = absl::Milliseconds(20);
constexpr int64_t kFarWindow = 8 << 20;
static_assert(kFarWindow >= channel::kFirstCredit);
// A session returns credit in steps of this size. Small answers then cost no further frame, and the
// node has the rest of the window to send meanwhile.
constexpr int64_t kCreditStep = channel::kFirstCredit / 4;

// A greeting is what the node says in its first frame.
struct Greeting {
  absl::Status refusal;
  bool is_shared = false;
  std::string other_node = {};
};

Greeting GreetingOf(const channel::Frame& frame) {
  if (v1::SqlHello hello; frame.kind == FrameKind::kHello) {
    return {.is_shared = rpc::Parse(frame, &hello) && hello.is_shared()};
  }
  v1::SqlEnd end;
  if (!rpc::Parse(frame, &end) || end.code() == 0) return {};
  return {.refusal = {static_cast<absl::StatusCode>(end.code()), end.message()},
          .other_node = end.other_node()};
}

channel::Connection::Events EventsOfLink(const run::Outcome<Greeting>& greeting,
                                         const std::shared_ptr<SessionInboxes>& inboxes) {
  const auto is_greeted = std::make_shared<bool>(false);
  return {[=](channel::Connection* /*connection*/, const channel::Frame& frame) {
            if (std::exchange(*is_greeted, true)) return inboxes->Take(frame);
            greeting.Set(GreetingOf(frame));
            return absl::OkStatus();
          },
          [=](const absl::Status& why) {
            if (!*is_greeted) greeting.Set({absl::UnavailableError(why.message())});
            inboxes->EndAll(absl::UnavailableError(why.message()));
          }};
}

}  // namespace

class SharedLink::Session final : public FrameStream {
 public:
  explicit Session(std::shared_ptr<SharedLink> link)
      : FrameStream(link->address_),
        link_(std::move(link)),
        inboxes_(*link_->inboxes_),
        id_(inboxes_.Add()),
        owed_(link_->window_ - channel::kFirstCredit) {}
  ~Session() override {
    Cancel();
    inboxes_.Remove(id_);
  }

  void SendHello(bool needs_writer) {
    v1::SqlHello hello;
    hello.set_authorization(rpc::LoginFor(address()));
    hello.set_needs_writer(needs_writer);
    link_->sender_->Send(id_, FrameKind::kSessionHello, hello.SerializeAsString());
  }
  absl::Status AwaitHello(Instant deadline) {
    if (!inboxes_.Await(id_, Awaited::kHello, deadline)) Break("the node does not answer");
    return end();
  }

  bool AwaitAnswer(absl::Duration patience) override { return AwaitUntil(run::Now() + patience); }
  bool WhenAnswered(const std::function<void()>& ready) override {
    return inboxes_.WhenAnswered(id_, ready);
  }
  const absl::Status& end() override {
    const absl::Status why = inboxes_.end(id_).why;
    if (!why.ok()) end_ = ErrorAbout(address(), why);
    return end_;
  }
  bool is_unanswered_unbegun() override { return inboxes_.end(id_).is_orderly; }
  void Cancel() override { Break("the session was closed"); }

 private:
  bool Break(std::string_view why) override {
    if (inboxes_.EndOne(id_, absl::UnavailableError(Text(why)))) {
      link_->sender_->Send(id_, FrameKind::kSessionEnd, "");
    }
    return false;
  }
  bool IsOpen() override { return inboxes_.end(id_).why.ok(); }
  bool Write(const v1::SqlRequest& message) override {
    link_->sender_->Send(id_, FrameKind::kSessionRequest, message.SerializeAsString());
    return true;
  }
  bool Read(v1::SqlResponse* message) override {
    AwaitUntil(Instant::Max());
    const std::optional<std::string> answer = inboxes_.TakeAnswer(id_);
    if (!answer.has_value()) return false;
    owed_ += std::ssize(*answer);
    if (owed_ >= kCreditStep) {
      std::string credit;
      PutVarint(&credit, static_cast<uint64_t>(std::exchange(owed_, 0)));
      link_->sender_->Send(id_, FrameKind::kSessionCredit, std::move(credit));
    }
    return message->ParseFromString(*answer) || Break("the node's answer is damaged");
  }

  bool AwaitUntil(Instant deadline) {
    const auto has_answer = [this] {
      return inboxes_.Await(id_, Awaited::kAnswer, Instant::Min());
    };
    if (has_answer()) return true;
    link_->connection_->ReadHere(std::min(kOwnRead, deadline - run::Now()), has_answer);
    return inboxes_.Await(id_, Awaited::kAnswer, deadline);
  }

  const std::shared_ptr<SharedLink> link_;
  SessionInboxes& inboxes_;
  const channel::CallId id_;
  int64_t owed_;  // The node has not been given this credit yet.
  absl::Status end_;
};

SharedLink::SharedLink(std::string address, std::shared_ptr<channel::Connection> connection,
                       std::shared_ptr<SessionInboxes> inboxes, absl::Duration handshake)
    : address_(std::move(address)),
      connection_(std::move(connection)),
      inboxes_(std::move(inboxes)),
      sender_(std::make_shared<channel::CallSender>(connection_)),
      window_(handshake < kFarHandshake ? channel::kFirstCredit : kFarWindow) {}

SharedLink::~SharedLink() { connection_->End(absl::CancelledError("the link was closed")); }

absl::StatusOr<std::shared_ptr<SharedLink>> SharedLink::Connect(const SessionTarget& target,
                                                                channel::Loop* loop,
                                                                Instant deadline) {
  v1::SqlHello hello;
  hello.set_authorization(rpc::LoginFor(target.address));
  hello.set_node(NodeIn(target.address));
  hello.set_is_shared(true);
  for (Redials redials;;) {
    const Instant begin = run::Now();
    const run::Outcome<Greeting> greeted;
    const auto inboxes = std::make_shared<SessionInboxes>();
    const auto connection = rpc::DialFrames(loop, target.channel, WithoutNode(target.address),
                                            {.peer = "the node", .max_queued_bytes = UINT64_MAX},
                                            EventsOfLink(greeted, inboxes));
    if (!connection.ok()) return nullptr;
    (*connection)->Send(FrameKind::kHello, rpc::Payload(hello));
    const Greeting greeting = greeted.TakeUntil(deadline).value_or(
        Greeting{absl::UnavailableError("the node does not answer")});
    std::shared_ptr<SharedLink> link(
        new SharedLink(target.address, *connection, inboxes, run::Now() - begin));
    if (greeting.is_shared) return link;
    if (greeting.refusal.ok()) return nullptr;
    if (greeting.other_node.empty()) return ErrorAbout(target.address, greeting.refusal);
    if (!redials.Missed(greeting.other_node) || run::Now() >= deadline) {
      return rpc::OtherNodeError(target.address, greeting.other_node);
    }
  }
}

absl::StatusOr<std::unique_ptr<SqlStream>> SharedLink::Open(bool needs_writer, Instant deadline) {
  auto session = std::make_unique<Session>(shared_from_this());
  session->SendHello(needs_writer);
  if (facts().refused_at + kRefusalRemembered > run::Now()) {
    RETURN_IF_ERROR(session->AwaitHello(deadline));
  }
  return session;
}

bool SharedLink::Tick() {
  const SessionInboxes::Facts now = facts();
  const bool is_silent = std::exchange(frames_seen_, now.frames) == now.frames;
  idle_ticks_ = is_silent ? idle_ticks_ + 1 : 0;
  awaited_ticks_ = is_silent && now.is_awaited ? awaited_ticks_ + 1 : 0;
  const bool is_lost = awaited_ticks_ >= kSilentTicksUntilLost;
  const bool is_idle_ping_due = is_silent && idle_ticks_ % kTicksBetweenIdlePings == 0;
  if (is_lost) {
    connection_->End(absl::UnavailableError("the node does not answer"));
  } else if (awaited_ticks_ == kSilentTicksUntilPing || is_idle_ping_due) {
    connection_->Send(FrameKind::kLifeSign, std::make_shared<const std::string>());
  }
  return is_lost;
}

}  // namespace sextant::client
