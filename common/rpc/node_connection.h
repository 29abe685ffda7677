// Connections and calls to the compute node that an address names (common/base/node_address.h).
//
// A connection stays with the node that it has reached, and the node's status tells which that is.
// gRPC may connect anew at any time, so each call names the node too.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/deadline.h"

namespace grpc {
class Channel;
class ClientContext;
class Status;
}  // namespace grpc

namespace sextant::rpc {

struct NodeConnection {
  std::shared_ptr<grpc::Channel> channel;
  bool only_reads = false;  // the node has said so
};

// Makes a channel with a connection of its own. Null: MakeChannel.
using Dial = std::function<std::shared_ptr<grpc::Channel>(const std::string& address)>;

// Returns at once, with a channel that is not connected yet, if `address` names no node.
// UNAVAILABLE: the node was not reached.
absl::StatusOr<NodeConnection> ConnectToNode(const std::string& address, run::Deadline deadline,
                                             const Dial& dial = nullptr);

// The same for callers that learn of a failure from their calls.
std::shared_ptr<grpc::Channel> ChannelToNode(const std::string& address,
                                             const Dial& dial = nullptr);

// Makes a unary call, and repeats it while another node refuses it.
using UnaryCall =
    std::function<grpc::Status(const std::shared_ptr<grpc::Channel>&, grpc::ClientContext*)>;
absl::Status CallNode(const std::string& address, absl::Duration timeout, const UnaryCall& call);

}  // namespace sextant::rpc
