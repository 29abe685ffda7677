// See gossip_peers.h.
#include "storage-node/server/gossip_peers.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <memory>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/status.h"
#include "common/rpc/storage_wire.h"
#include "sextant/v1/storage.grpc.pb.h"

namespace sextant::storage {
namespace {

using PeerStub = v1::StorageService::Stub;

constexpr auto kCallTimeout = std::chrono::seconds(2);
// The peer reads many pages from its disk for one reply.
constexpr auto kCopyTimeout = std::chrono::seconds(20);

class GrpcPeer final : public PeerNode {
 public:
  GrpcPeer(const std::string& name, const std::string& address)
      : stub_(v1::StorageService::NewStub(rpc::MakeChannel(address))),
        who_(Text("storage node ", name, " (", address, ")")) {}

  absl::StatusOr<protocol::ReadLogReply> ReadLog(const protocol::ReadLogRequest& request) override {
    ASSIGN_OR_RETURN(const auto response, Call(&PeerStub::ReadLog, request, kCallTimeout));
    return rpc::FromProto(response, request.segment);
  }
  absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const protocol::CopyPagesRequest& request) override {
    ASSIGN_OR_RETURN(const auto response, Call(&PeerStub::CopyPages, request, kCopyTimeout));
    return rpc::FromProto(response);
  }
  absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const protocol::ReadPagesRequest& request) override {
    ASSIGN_OR_RETURN(const auto response, Call(&PeerStub::ReadPages, request, kCallTimeout));
    return rpc::FromProto(response, request);
  }

 private:
  template <typename Message, typename Response, typename Request>
  absl::StatusOr<Response> Call(grpc::Status (PeerStub::*method)(grpc::ClientContext*,
                                                                 const Message&, Response*),
                                const Request& request, std::chrono::seconds timeout) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + timeout);
    Message message;
    rpc::ToProto(request, &message);
    Response response;
    RETURN_IF_ERROR(rpc::FromGrpc(((*stub_).*method)(&context, message, &response), who_));
    return response;
  }

  const std::unique_ptr<PeerStub> stub_;
  const std::string who_;
};

}  // namespace

PeerNodes GrpcPeers(const PeerAddresses& addresses) {
  PeerNodes peers;
  for (const auto& [name, address] : addresses) {
    peers[name] = std::make_shared<GrpcPeer>(name, address);
  }
  return peers;
}

absl::StatusOr<PeerAddresses> ParsePeers(const std::vector<std::string>& specs,
                                         const std::string& flag) {
  PeerAddresses peers;
  for (const std::string& spec : specs) {
    const size_t equals = spec.find('=');
    if (equals == std::string::npos || equals == 0 || !IsGrpcTarget(spec.substr(equals + 1))) {
      return absl::InvalidArgumentError(
          Text(flag, " ", spec, ": write NAME=HOST:PORT, for example az1-b=10.0.0.2:7100"));
    }
    const std::string name = spec.substr(0, equals);
    if (!peers.emplace(name, spec.substr(equals + 1)).second) {
      return absl::InvalidArgumentError(Text(flag, " names ", name, " twice"));
    }
  }
  return peers;
}

}  // namespace sextant::storage
