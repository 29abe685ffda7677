// How a call says which compute node, or which role, it expects to reach. In the contract:
// sql.proto.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"

namespace sextant::rpc {

// In the metadata of a call. MakeChannel adds the first if its address names a node.
inline constexpr char kNodeKey[] = "sextant-node";
inline constexpr char kRoleKey[] = "sextant-role";
inline constexpr char kWriterRole[] = "writer";
// In the metadata of the answer.
inline constexpr char kCheckedKey[] = "sextant-checked";
inline constexpr char kOtherNodeKey[] = "sextant-other-node";

// As MakeChannel, for calls that only the writer may answer.
std::shared_ptr<grpc::Channel> MakeWriterChannel(const std::string& address,
                                                 const ChannelOptions& options);

// The search for the node that `address` names has ended at the node `other`.
inline absl::Status OtherNodeError(const std::string& address, const std::string& other) {
  return absl::UnavailableError(
      Text(address, ": that node does not answer at this address, but ", other, " does"));
}

// What a client reports without asking a node that it knows only to read.
inline absl::Status NotTheWriterError(const std::string& address) {
  return absl::UnavailableError(Text(address, ": this node is not the writer"));
}

}  // namespace sextant::rpc
