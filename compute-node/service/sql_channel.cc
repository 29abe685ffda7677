// See sql_channel.h.
#include "compute-node/service/sql_channel.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "common/base/node_address.h"
#include "common/base/text.h"
#include "common/channel/sockets.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "common/run/process_limits.h"
#include "compute-node/service/channel_end.h"
#include "compute-node/service/frame_session.h"
#include "compute-node/service/shared_sessions.h"

namespace sextant::server {
namespace {

constexpr unsigned kMostLoops = 8;
// A shared connection has many sessions, each of which may have its credit under way.
constexpr uint64_t kMaxQueuedBytes = 256 << 20;

// A connection that carries one session.
class OwnWire final : public SessionWire {
 public:
  explicit OwnWire(channel::Connection* connection) : connection_(connection->shared_from_this()) {}

  void SendHello(const v1::SqlHello& hello) override {
    connection_->Send(channel::FrameKind::kHello, rpc::Payload(hello));
  }
  void Send(const v1::SqlResponse& response, std::function<void(bool)> sent) override {
    connection_->Send(channel::FrameKind::kSqlResponse, rpc::Payload(response), std::move(sent));
  }
  void Finish(const absl::Status& why) override { EndWith(why, connection_.get()); }
  void Cut(const absl::Status& why) override { connection_->End(why); }

 private:
  const std::shared_ptr<channel::Connection> connection_;
};

// Whoever has connected, and their sessions once they have said hello. On one thread.
class Visitor {
 public:
  Visitor(SqlService* service, std::string address)
      : service_(*service), address_(std::move(address)) {}

  absl::Status Take(channel::Connection* connection, const channel::Frame& frame) {
    if (session_ == nullptr && shared_ == nullptr) return Greet(connection, frame);
    if (frame.kind == channel::FrameKind::kLifeSign) {
      connection->Send(frame.kind, std::make_shared<const std::string>());
      return absl::OkStatus();
    }
    if (shared_ != nullptr) return shared_->Take(frame);
    if (frame.kind != channel::FrameKind::kSqlRequest) return UnexpectedSqlMessage();
    return session_->Take(frame.payload);
  }
  void Ended() {
    if (session_ != nullptr) session_->Ended();
    if (shared_ != nullptr) shared_->Ended();
  }

 private:
  absl::Status Greet(channel::Connection* connection, const channel::Frame& frame) {
    v1::SqlHello hello;
    if (!rpc::Parse(frame, &hello)) {
      return absl::InvalidArgumentError("an SQL client sent no hello");
    }
    const Expectation expected{hello.node(), hello.needs_writer()};
    absl::StatusOr<SessionOrigin> origin = service_.AdmitSession(
        address_, {hello.authorization(), connection->has_certificate()}, expected);
    if (!origin.ok()) {
      const bool is_meant = expected.CheckNode(service_.node()).ok();
      EndWith(origin.status(), connection, is_meant ? "" : NodeLabel(service_.node()));
      return absl::OkStatus();
    }
    if (hello.is_shared() && origin->session->client().login.role == auth::Role::kAdmin) {
      shared_ = std::make_shared<SharedSessions>(&service_, connection, address_);
      hello = HelloOfNode();
      hello.set_is_shared(true);
      connection->Send(channel::FrameKind::kHello, rpc::Payload(hello));
      return absl::OkStatus();
    }
    session_ =
        std::make_shared<FrameSession>(std::make_shared<OwnWire>(connection), *std::move(origin));
    session_->Start();
    return absl::OkStatus();
  }

  SqlService& service_;
  const std::string address_;
  std::shared_ptr<FrameSession> session_;
  std::shared_ptr<SharedSessions> shared_;
};

}  // namespace

SqlChannel::SqlChannel(SqlService* service) : service_(*service), tls_(rpc::TlsContextInUse()) {
  const unsigned count = std::min(run::ProcessorLimit(), kMostLoops);
  for (unsigned i = 0; i < count; ++i) {
    loops_.push_back(std::make_unique<channel::Loop>("sql-channel", channel::Loop::kMostSilent));
  }
}

void SqlChannel::Take(int fd) {
  std::lock_guard lock(mutex_);
  if (loops_.empty()) {
    ::close(fd);
    return;
  }
  channel::Loop* const loop = loops_[next_++ % loops_.size()].get();
  const std::string address = channel::RemoteAddress(fd);
  const auto visitor = std::make_shared<Visitor>(&service_, address);
  loop->Add(fd, {.peer = Text("the client at ", address), .max_queued_bytes = kMaxQueuedBytes},
            {[visitor](channel::Connection* connection, const channel::Frame& frame) {
               return visitor->Take(connection, frame);
             },
             [visitor, address](const absl::Status& why) {
               visitor->Ended();
               if (absl::IsInvalidArgument(why) || absl::IsUnauthenticated(why)) {
                 spdlog::warn("an SQL connection ended{}",
                              rpc::Fields("client", address, "error", why));
               }
             }},
            tls_ != nullptr ? tls_->Accept(/*needs_certificate=*/false) : nullptr);
}

size_t SqlChannel::open_connections() {
  std::lock_guard lock(mutex_);
  size_t open = 0;
  for (const auto& loop : loops_) open += loop->open_connections();
  return open;
}

void SqlChannel::EndAll() {
  std::vector<std::unique_ptr<channel::Loop>> loops;
  {
    std::lock_guard lock(mutex_);
    loops = std::exchange(loops_, {});
  }
}

}  // namespace sextant::server
