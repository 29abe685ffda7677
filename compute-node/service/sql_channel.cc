// See sql_channel.h.
#include "compute-node/service/sql_channel.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <list>
#include <thread>
#include <utility>

#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/sockets.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "compute-node/service/channel_end.h"
#include "compute-node/service/session_call.h"
#include "sql/session/memory_budget.h"

namespace sextant::server {
namespace {

constexpr unsigned kMostLoops = 8;
// A larger request is decoded by a worker, because the loop's thread serves other clients too.
constexpr size_t kMaxInlineFrameBytes = 16 << 10;
// Of frames that wait for that worker: the largest request, and one frame behind it.
constexpr size_t kMaxBacklogBytes = rpc::kMaxPiecedBytes + channel::kMaxPayloadBytes;

// A client's connection once it has said hello. It holds itself from the hello until Finish, and so
// does the connection until it has ended.
class FrameSession final : public std::enable_shared_from_this<FrameSession>, private SessionCall {
 public:
  FrameSession(channel::Connection* connection, SessionOrigin origin)
      : SessionCall(std::move(origin)), connection_(connection->shared_from_this()) {}
  ~FrameSession() override { Leave(); }

  void Start() {
    self_ = shared_from_this();
    Open();
  }
  // --- on the thread of the connection
  absl::Status Take(const channel::Frame& frame) {
    if (frame.kind == channel::FrameKind::kLifeSign) {
      connection_->Send(frame.kind, std::make_shared<const std::string>());
      return absl::OkStatus();
    }
    if (frame.kind != channel::FrameKind::kSqlRequest) return Unexpected();
    std::unique_lock lock(backlog_mutex_);
    if (backlog_.empty() && !expects_piece_ && frame.payload.size() <= kMaxInlineFrameBytes) {
      lock.unlock();
      return Decode(frame.payload);
    }
    const size_t bytes = backlog_memory_.bytes() + frame.payload.size() + sizeof(std::string);
    if (bytes > kMaxBacklogBytes) return Unexpected();
    backlog_memory_.Set(bytes);
    backlog_.emplace_back(frame.payload);
    if (backlog_.size() == 1) pool().Post([self = shared_from_this()] { self->DecodeBacklog(); });
    return absl::OkStatus();
  }
  void Ended() {
    OnGone();
    {
      std::lock_guard lock(backlog_mutex_);
      has_ended_ = true;
      if (!backlog_.empty()) return;  // DecodeBacklog reports the end
    }
    OnMessage(false);
  }

 private:
  static absl::Status Unexpected() {
    return absl::InvalidArgumentError("an SQL client sent an unexpected message");
  }

  absl::Status Decode(std::string_view payload) {
    if (!is_reading_.exchange(false)) return Unexpected();
    if (!rpc::Parse({channel::FrameKind::kSqlRequest, payload}, &incoming())) {
      return absl::InvalidArgumentError("an SQL client sent an invalid request");
    }
    expects_piece_ = incoming().has_more_pieces();
    OnMessage(true);
    return absl::OkStatus();
  }

  // A frame stays in the backlog while it is decoded, so that later ones queue up behind it.
  void DecodeBacklog() {
    std::unique_lock lock(backlog_mutex_);
    for (absl::Status status; !backlog_.empty(); backlog_.pop_front()) {
      const std::string& payload = backlog_.front();
      if (status.ok() && !has_ended_) {
        lock.unlock();
        status = Decode(payload);
        if (!status.ok()) connection_->End(status);
        lock.lock();
      }
      backlog_memory_.Set(backlog_memory_.bytes() - payload.size() - sizeof(std::string));
    }
    if (!has_ended_) return;
    lock.unlock();
    OnMessage(false);
  }

  // --- SessionCall
  void Opened() override {
    is_reading_ = true;
    v1::SqlHello hello;
    hello.set_is_checked(true);
    hello.set_takes_control_fields(true);
    connection_->Send(channel::FrameKind::kHello, rpc::Payload(hello));
  }
  void ReadNext() override { is_reading_ = true; }
  void Write(const v1::SqlResponse& message) override {
    connection_->Send(channel::FrameKind::kSqlResponse, rpc::Payload(message),
                      [this](bool is_well) { OnWritten(is_well); });
  }
  void Finish(const absl::Status& why) override {
    EndWith(why, connection_.get());
    // Not destroyed here: the session's event may be running, and Leave waits for that.
    pool().Post([self = std::move(self_)] {});
  }
  void Cancel() override { connection_->End(absl::CancelledError("the session was cut")); }

  const std::shared_ptr<channel::Connection> connection_;
  std::shared_ptr<FrameSession> self_;
  std::atomic<bool> is_reading_{false};
  bool expects_piece_ = false;  // the last piece of a large request may be small

  std::mutex backlog_mutex_;  // of what follows
  std::list<std::string> backlog_;
  sql::MemoryReservation backlog_memory_;
  bool has_ended_ = false;
};

// Whoever has connected, and their session once they have said hello. On one thread.
class Visitor {
 public:
  Visitor(SqlService* service, std::string address)
      : service_(*service), address_(std::move(address)) {}

  absl::Status Take(channel::Connection* connection, const channel::Frame& frame) {
    if (session_ != nullptr) return session_->Take(frame);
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
    session_ = std::make_shared<FrameSession>(connection, *std::move(origin));
    session_->Start();
    return absl::OkStatus();
  }
  void Ended() {
    if (session_ != nullptr) session_->Ended();
  }

 private:
  SqlService& service_;
  const std::string address_;
  std::shared_ptr<FrameSession> session_;
};

}  // namespace

SqlChannel::SqlChannel(SqlService* service) : service_(*service), tls_(rpc::TlsContextInUse()) {
  const unsigned count = std::clamp(std::thread::hardware_concurrency(), 1u, kMostLoops);
  for (unsigned i = 0; i < count; ++i) loops_.push_back(std::make_unique<channel::Loop>());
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
  loop->Add(fd, {.peer = Text("the client at ", address)},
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
