// The peers of a storage node over gRPC, as --peer names them. Internal to server/.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage-node/server/peer_node.h"

namespace sextant::storage {

using PeerAddresses = std::map<std::string, std::string>;  // by name

// From "NAME=HOST:PORT" each, the values of `flag`. INVALID_ARGUMENT: malformed, or a name twice.
absl::StatusOr<PeerAddresses> ParsePeers(const std::vector<std::string>& specs,
                                         const std::string& flag = "--peer");
// Connects lazily; a call gives up after two seconds, a copy of pages after twenty.
PeerNodes GrpcPeers(const PeerAddresses& addresses);

}  // namespace sextant::storage
