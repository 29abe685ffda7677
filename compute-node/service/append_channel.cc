// See append_channel.h.
#include "compute-node/service/append_channel.h"

#include <spdlog/spdlog.h>
#include <unistd.h>

#include <utility>

#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/append_frames.h"
#include "common/channel/sockets.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "compute-node/service/append_pipeline.h"
#include "compute-node/service/channel_end.h"

namespace sextant::server {
namespace {

using channel::FrameKind;

// Far below the loop's own limit, which the connections to storage nodes share.
constexpr size_t kMostSilent = 256;
// Above the answers to a whole window, so a client that keeps to it is always read.
constexpr uint64_t kMostUnsentBytes = channel::kMaxPayloadBytes;

// The pipeline of a client that was let in.
class FramePipeline final : public AppendPipeline {
 public:
  FramePipeline(channel::Connection* connection, VolumeUse use)
      : AppendPipeline(std::move(use)), connection_(connection->shared_from_this()) {}

  // --- on the thread of the connection
  void Open(auth::Login login) {
    v1::SqlHello hello;
    hello.set_is_checked(true);
    connection_->Send(FrameKind::kHello, rpc::Payload(hello));
    backend().calls.Add(this, std::move(login));
  }
  absl::Status TakeFrame(const channel::Frame& frame) {
    if (frame.kind == FrameKind::kAppendRequests) return TakeRequests(frame.payload);
    if (frame.kind == FrameKind::kLifeSign) {
      connection_->Send(frame.kind, std::make_shared<const std::string>());
      return absl::OkStatus();
    }
    if (frame.kind != FrameKind::kSqlEnd) {
      return absl::InvalidArgumentError("a client sent an unexpected frame on an append channel");
    }
    std::lock_guard lock(mutex());
    is_read_out_ = true;
    Changed();
    return absl::OkStatus();
  }
  void Close(const absl::Status& why) {
    backend().calls.Remove(this);
    End(why);
  }

 private:
  absl::Status TakeRequests(std::string_view payload) {
    ASSIGN_OR_RETURN(page::EditBatch batch, channel::DecodeAppendRequests(payload));
    {
      std::lock_guard lock(mutex());
      if (is_read_out_) return absl::InvalidArgumentError("a client sent appends after its end");
      if (unanswered() + batch.mtrs().size() > channel::kMaxUnansweredAppends ||
          waiting_bytes() >= channel::kMaxUnansweredAppendBytes) {
        return absl::InvalidArgumentError("a client has too many unanswered appends");
      }
    }
    Take(std::move(batch), payload.size());
    return absl::OkStatus();
  }

  void Changed() override {
    if (is_finished_) return;
    TakeReady(channel::kMaxUnansweredAppends, &ready_);
    if (!ready_.empty()) {
      auto payload = std::make_shared<std::string>();
      for (const page::AppendAnswer& answer : ready_) channel::PutAnswer(payload.get(), answer);
      connection_->Send(FrameKind::kAppendAnswers, std::move(payload));
    }
    if (unanswered() > 0 || !(is_read_out_ || is_ending())) return;
    is_finished_ = true;
    EndWith(is_ending() ? why_ending() : absl::UnavailableError("the node ended the stream"),
            connection_.get());
  }
  void Cancel() override { connection_->End(absl::CancelledError("the channel was cut")); }

  const std::shared_ptr<channel::Connection> connection_;
  // Guarded by the mutex.
  std::vector<page::AppendAnswer> ready_;  // kept for its memory
  bool is_read_out_ = false;               // the client sends no more
  bool is_finished_ = false;
};

}  // namespace

// Whoever has connected, and their pipeline once they are let in. On the loop's thread.
class AppendChannel::Client {
 public:
  Client(AppendChannel* owner, std::string address)
      : owner_(*owner), address_(std::move(address)) {}

  absl::Status TakeFrame(channel::Connection* connection, const channel::Frame& frame) {
    if (pipeline_ != nullptr) return pipeline_->TakeFrame(frame);
    if (std::exchange(has_spoken_, true)) return absl::OkStatus();  // it was refused
    {
      std::lock_guard lock(owner_.mutex_);
      --owner_.silent_;
    }
    v1::SqlHello hello;
    if (frame.kind != FrameKind::kHello || !rpc::Parse(frame, &hello)) {
      return absl::InvalidArgumentError("a client sent no hello on an append channel");
    }
    Greet(connection, hello);
    return absl::OkStatus();
  }

  void Ended(const absl::Status& why) {
    if (pipeline_ != nullptr) std::exchange(pipeline_, nullptr)->Close(why);
    if (absl::IsInvalidArgument(why) || absl::IsUnauthenticated(why)) {
      spdlog::warn("an append channel ended{}", rpc::Fields("client", address_, "error", why));
    }
    std::lock_guard lock(owner_.mutex_);
    if (!has_spoken_) --owner_.silent_;
    owner_.connections_.erase(this);
    owner_.ended_.notify_all();
  }

 private:
  void Greet(channel::Connection* connection, const v1::SqlHello& hello) {
    VolumeService& service = owner_.service_;
    const Expectation expected{hello.node(), hello.needs_writer()};
    if (const absl::Status is_meant = expected.CheckNode(service.node()); !is_meant.ok()) {
      return EndWith(is_meant, connection, NodeLabel(service.node()));
    }
    auth::Login login;
    absl::StatusOr<VolumeUse> use = service.AdmitAppends(
        {hello.authorization(), connection->has_certificate()}, expected, &login);
    if (!use.ok()) return EndWith(use.status(), connection);
    pipeline_ = std::make_shared<FramePipeline>(connection, *std::move(use));
    pipeline_->Open(std::move(login));
  }

  AppendChannel& owner_;
  const std::string address_;
  bool has_spoken_ = false;
  std::shared_ptr<FramePipeline> pipeline_;
};

AppendChannel::AppendChannel(VolumeService* service, std::shared_ptr<channel::Loop> loop)
    : service_(*service), loop_(std::move(loop)), tls_(rpc::TlsContextInUse()) {
  service->AnnounceAppendChannel();
}

void AppendChannel::Take(int fd) {
  std::lock_guard lock(mutex_);
  if (is_over_ || silent_ >= kMostSilent) {
    ::close(fd);
    return;
  }
  ++silent_;
  const std::string address = channel::RemoteAddress(fd);
  const auto client = std::make_shared<Client>(this, address);
  connections_[client.get()] = loop_->Add(
      fd, {.peer = Text("the client at ", address), .reads_below_bytes = kMostUnsentBytes},
      {[client](channel::Connection* connection, const channel::Frame& frame) {
         return client->TakeFrame(connection, frame);
       },
       [client](const absl::Status& why) { client->Ended(why); }},
      tls_ != nullptr ? tls_->Accept(/*needs_certificate=*/false) : nullptr);
}

void AppendChannel::EndAll() {
  std::unique_lock lock(mutex_);
  is_over_ = true;
  for (const auto& [client, connection] : connections_) {
    connection->End(absl::CancelledError("this side closed the connection"));
  }
  ended_.wait(lock, [this] { return connections_.empty(); });
}

size_t AppendChannel::open_connections() {
  std::lock_guard lock(mutex_);
  return connections_.size() - silent_;
}

}  // namespace sextant::server
