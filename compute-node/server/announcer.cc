// See announcer.h.
#include "compute-node/server/announcer.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <utility>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/protocol/node_state.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status_poller.h"
#include "common/run/clock.h"
#include "compute-node/server/announcement.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kAnnounceInterval = absl::Seconds(2);
constexpr absl::Duration kAnnouncementLifetime = absl::Minutes(1);

bool IsSameCluster(const v1::ComputeStatus& one, const v1::ComputeStatus& other) {
  return one.database() == other.database() && one.region() == other.region() &&
         (one.volume() == 0 || other.volume() == 0 || one.volume() == other.volume());
}

}  // namespace

Announcer::Announcer(const ComputeFlags* flags, NodeDirectory* nodes, const NodeControl* self)
    : flags_(*flags),
      is_on_(!flags->has_fleet() && !IsBinlogRole(ParseRole(flags->role))),
      nodes_(*nodes),
      self_(*self) {}

void Announcer::Start() {
  if (is_on_) task_.Start("announcer", [this] { return Round(); });
}

v1::ComputeStatus Announcer::Identity() const {
  v1::ComputeStatus status, identity;
  self_.FillStatus(&status, /*max_pgs=*/0);
  identity.set_database(status.database());
  identity.set_region(status.region());
  identity.set_volume(status.volume());
  return identity;
}

bool Announcer::Take(const v1::ComputeStatus& announcement) {
  if (!is_on_ || announcement.compute_nodes_size() != 1) return false;
  const v1::ComputeNodeAddress& sender = announcement.compute_nodes(0);
  if (sender.node().empty() || !IsGrpcTarget(sender.address())) return false;
  return IsSameCluster(Identity(), announcement) &&
         nodes_.NoteAnnounced({sender.node(), sender.address()},
                              run::Now() + kAnnouncementLifetime);
}

absl::Duration Announcer::Round() {
  nodes_.ExpireAnnounced(run::Now());
  const NodeDirectory::Snapshot nodes = nodes_.Get();
  // Only its own list says at which address the others reach this node.
  const ComputeNodeAddress* const own = nodes->FindComputeNode(flags_.node);
  if (own == nullptr) return kAnnounceInterval;
  v1::ComputeStatus announcement = Identity();
  v1::ComputeNodeAddress* const sender = announcement.add_compute_nodes();
  sender->set_node(own->node);
  sender->set_address(own->address);

  std::map<std::string, std::string> targets = std::exchange(heard_of_, {});
  for (const ComputeNodeAddress& node : nodes->ComputeNodesExcept(flags_.node)) {
    targets[node.node] = node.address;
  }
  for (const auto& [name, address] : targets) {
    if (name == flags_.node || informed_.contains(name) || task_.is_stopping()) continue;
    const absl::StatusOr<Reply> reply = Call(address, announcement);
    if (!reply.ok() || reply->status.node() != name) continue;
    const auto& listed = reply->status.compute_nodes();
    const bool knows_this =
        std::ranges::count(listed, own->node, &v1::ComputeNodeAddress::node) > 0;
    if (knows_this && !reply->must_repeat) informed_.insert(name);
    if (!reply->must_repeat) continue;
    for (const v1::ComputeNodeAddress& node : listed) heard_of_[node.node()] = node.address();
  }
  return kAnnounceInterval;
}

absl::StatusOr<Announcer::Reply> Announcer::Call(const std::string& address,
                                                 const v1::ComputeStatus& announcement) {
  Reply reply;
  const auto call = [&](const std::shared_ptr<grpc::Channel>& channel,
                        grpc::ClientContext* context) {
    context->AddMetadata(kAnnouncementKey, announcement.SerializeAsString());
    v1::ComputeStatusRequest request;
    request.set_max_pgs(0);
    grpc::Status status =
        v1::ComputeService::Stub(channel).GetStatus(context, request, &reply.status);
    reply.must_repeat = context->GetServerTrailingMetadata().contains(kRepeatAnnouncementKey);
    return status;
  };
  RETURN_IF_ERROR(rpc::CallNode(address, rpc::kStatusTimeout, call));
  return reply;
}

}  // namespace sextant::server
