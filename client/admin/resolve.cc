// See resolve.h.
#include "client/admin/resolve.h"

#include <algorithm>
#include <map>

#include "common/base/status.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_poller.h"

namespace sextant::admin {
namespace {

absl::Status AddNodesOfDatabase(const std::vector<std::string>& addresses,
                                std::vector<std::string>* nodes) {
  absl::Status outcome = absl::UnavailableError(addresses.front() + " names no compute node");
  const auto take = [&](const rpc::Answer<v1::ComputeStatus>& answer) {
    if (const absl::Status& error = answer.status.status(); !error.ok()) {
      if (outcome.ok() || absl::IsNotFound(outcome)) return false;
      outcome = absl::IsNotFound(error) ? error : absl::UnavailableError(error.message());
      return false;
    }
    for (const v1::ComputeNodeAddress& node : answer.status->compute_nodes()) {
      if (std::ranges::count(*nodes, node.address()) == 0) nodes->push_back(node.address());
      outcome = absl::OkStatus();
    }
    // An agent knows only the nodes of its own region.
    return outcome.ok() && answer.status->region().empty();
  };
  rpc::StatusPoller().PollEach(addresses, rpc::BriefComputeQuery(absl::Seconds(5)), take);
  return outcome;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ResolveEndpoints(
    const std::vector<std::string>& endpoints) {
  std::map<std::string, std::vector<std::string>> by_database;
  for (const std::string& address : rpc::DatabaseAddressesIn(endpoints)) {
    by_database[rpc::DatabaseIn(address)].push_back(address);
  }
  std::vector<std::string> nodes = rpc::NodeAddressesIn(endpoints);
  for (const auto& [name, addresses] : by_database) {
    RETURN_IF_ERROR(AddNodesOfDatabase(addresses, &nodes));
  }
  return nodes;
}

}  // namespace sextant::admin
