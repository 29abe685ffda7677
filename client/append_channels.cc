// See append_channels.h.
#include "client/append_channels.h"

#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "client/volume_calls.h"
#include "common/base/status.h"
#include "common/channel/append_frames.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

constexpr absl::Duration kOpenTimeout = absl::Seconds(5);
// A proxy that passes only HTTP/2 may let every try take kOpenTimeout.
constexpr absl::Duration kNextTryAfter = absl::Minutes(1);
constexpr size_t kMostIdle = 256;

// Where the node takes append channels, as channel::ConnectTo has it; empty: nowhere.
absl::StatusOr<std::string> AskForChannel(const VolumeNode& node) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kOpenTimeout));
  const auto stream = node.stub->AppendStream(&context);
  stream->WaitForInitialMetadata();
  const auto& metadata = context.GetServerInitialMetadata();
  const auto said = metadata.find(channel::kAppendChannelKey);
  if (said != metadata.end() && said->second == channel::AppendChannelValue(rpc::IsTlsOn())) {
    std::string peer = context.peer();
    context.TryCancel();
    (void)stream->Finish();
    return peer;
  }
  stream->WritesDone();
  const VolumeCalls::Tried end = TriedAppend(stream->Finish(), node, context);
  const bool is_refused = end.is_nothing_done && !absl::IsUnimplemented(end.status);
  if (is_refused || absl::IsUnavailable(end.status)) RETURN_IF_ERROR(end.status);
  return "";
}

}  // namespace

absl::StatusOr<std::unique_ptr<ChannelSocket>> AppendChannels::Take(const VolumeNode& node) {
  if (node.is_physical) return nullptr;
  while (std::unique_ptr<ChannelSocket> idle = TakeIdle()) {
    if (idle->IsStillOpen() && !idle->has_input()) return idle;
  }
  if (std::lock_guard lock(mutex_); run::Now() < next_try_) return nullptr;
  ASSIGN_OR_RETURN(const std::string peer, AskForChannel(node));
  if (!peer.empty()) {
    auto socket =
        ChannelSocket::Open({node.address, peer, node.needs_writer, channel::kAppendChannelPrefix},
                            absl::Now() + kOpenTimeout);
    // A refusal may be that of another node behind a balancer. gRPC has reached the right one.
    if (socket.ok() && *socket != nullptr) return socket;
  }
  std::lock_guard lock(mutex_);
  next_try_ = run::Now() + kNextTryAfter;
  return nullptr;
}

std::unique_ptr<ChannelSocket> AppendChannels::TakeIdle() {
  std::lock_guard lock(mutex_);
  if (idle_.empty()) return nullptr;
  std::unique_ptr<ChannelSocket> socket = std::move(idle_.back());
  idle_.pop_back();
  return socket;
}

void AppendChannels::Return(std::unique_ptr<ChannelSocket> socket) {
  socket->Rest();
  std::lock_guard lock(mutex_);
  if (idle_.size() < kMostIdle) idle_.push_back(std::move(socket));
}

}  // namespace sextant::client
