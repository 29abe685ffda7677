// See node_connection.h.
#include "common/rpc/node_connection.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <utility>

#include "absl/time/clock.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/expectation.h"
#include "common/rpc/status.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/unlimited_channel.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::rpc {
namespace {

constexpr absl::Duration kSearchTimeout = absl::Seconds(3);

std::shared_ptr<grpc::Channel> DialWith(const Dial& dial, const std::string& address) {
  return dial != nullptr ? dial(address) : MakeChannel(address);
}

absl::StatusOr<v1::ComputeStatus> AskWhoIsThere(const std::shared_ptr<grpc::Channel>& channel,
                                                const std::string& address,
                                                run::Deadline deadline) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(deadline));
  v1::ComputeStatusRequest request;
  request.set_max_pgs(0);
  v1::ComputeStatus status;
  RETURN_IF_ERROR(
      FromGrpc(v1::ComputeService::Stub(channel).GetStatus(&context, request, &status), address));
  return status;
}

}  // namespace

absl::StatusOr<NodeConnection> ConnectToNode(const std::string& address, run::Deadline deadline,
                                             const Dial& dial) {
  if (!NamesNode(address)) return NodeConnection{DialWith(dial, address)};
  for (Redials redials;;) {
    std::shared_ptr<grpc::Channel> channel = DialWith(dial, address);
    const absl::StatusOr<v1::ComputeStatus> status = AskWhoIsThere(channel, address, deadline);
    if (status.ok() && NodeLabel(status->node()) == NodeIn(address)) {
      const std::optional<RoleKind> role = RoleOf(*status);
      return NodeConnection{std::move(channel),
                            role != RoleKind::kWriter && role != RoleKind::kBinlogSource};
    }
    // To a command, DEADLINE_EXCEEDED would mean that its outcome is unknown.
    if (absl::IsDeadlineExceeded(status.status())) {
      return absl::UnavailableError(Text(address, ": does not answer"));
    }
    // A balancer may still lead to a node that has failed.
    if (!status.ok() && !absl::IsUnavailable(status.status())) return status.status();
    if (redials.Missed(status.ok() ? status->node() : "")) continue;
    return status.ok() ? OtherNodeError(address, status->node()) : status.status();
  }
}

std::shared_ptr<grpc::Channel> ChannelToNode(const std::string& address, const Dial& dial) {
  auto connection = ConnectToNode(address, absl::Now() + kSearchTimeout, dial);
  return connection.ok() ? std::move(connection->channel) : DialWith(dial, address);
}

absl::Status CallNode(const std::string& address, absl::Duration timeout, const UnaryCall& call) {
  const run::Deadline deadline = absl::Now() + timeout;
  for (Redials redials;;) {
    ASSIGN_OR_RETURN(const NodeConnection connection,
                     ConnectToNode(address, deadline, DialUnlimited));
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(deadline));
    absl::Status status = FromGrpc(call(connection.channel, &context), address);
    const auto& trailer = context.GetServerTrailingMetadata();
    const auto other = trailer.find(kOtherNodeKey);
    if (other == trailer.end()) return status;
    if (!redials.Missed({other->second.data(), other->second.size()})) return status;
  }
}

}  // namespace sextant::rpc
