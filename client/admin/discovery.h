// Finds the compute nodes that some endpoints lead to. An endpoint may be a node's own address, a
// forwarded port or a balancer. Where it is not the node's own, the address of an answer names the
// node (common/base/node_address.h), so that the next request reaches the same one.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/status_client.h"

namespace sextant::admin {

// Whether this status makes the answers of the other nodes needless.
using Suffices = std::function<bool(const v1::ComputeStatus&)>;
inline bool AnySuffices(const v1::ComputeStatus& /*status*/) { return true; }
inline bool NoneSuffices(const v1::ComputeStatus& /*status*/) { return false; }

// A late node may only be busy, so a decision must not rest on one poll. This repeats `ask` for a
// few seconds, until no node is late or a status suffices.
std::vector<ComputeNodeAnswer> AskWhileLate(
    const std::function<std::vector<ComputeNodeAnswer>()>& ask, const Suffices& suffices);
// As AskWhileLate, with AskEach.
std::vector<ComputeNodeAnswer> AskEachWhileLate(const std::vector<std::string>& addresses,
                                                const Suffices& suffices = NoneSuffices);

// The answers of `endpoints`, and then one for each other node that they name. Such a node is asked
// at its own address and through the endpoints.
std::vector<ComputeNodeAnswer> AskWholeCluster(const std::vector<std::string>& endpoints);

// As AskEach. If no answer of a region is from its open writer or mirror, an address that leads to
// several nodes gets the answer of the one that FindWriter chooses.
std::vector<ComputeNodeAnswer> AskLeaders(
    const std::vector<std::string>& addresses,
    const rpc::ComputeQuery& query = {rpc::kComputeStatusMethod},
    rpc::StatusPoller* poller = nullptr);
// As AskLeaders, but an answer lists only protection group 0.
std::vector<absl::StatusOr<v1::ComputeStatus>> AskLeaderRoles(
    const std::vector<std::string>& addresses, rpc::StatusPoller* poller = nullptr);

}  // namespace sextant::admin
