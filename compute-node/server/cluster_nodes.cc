// See cluster_nodes.h.
#include "compute-node/server/cluster_nodes.h"

#include <algorithm>
#include <utility>

#include "common/base/database.h"
#include "common/base/host_port.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/founding.h"

namespace sextant::server {
namespace {

absl::StatusOr<StorageNodeAddress> ParseStorageNode(const std::string& text) {
  const size_t at = text.find('@');
  const size_t equals = text.find('=', at == std::string::npos ? 0 : at);
  const bool is_whole = at != std::string::npos && at > 0 && equals != std::string::npos &&
                        equals > at + 1 && IsGrpcTarget(text.substr(equals + 1));
  if (!is_whole) {
    return absl::InvalidArgumentError(Text("--storage-node ", text,
                                           " is not NAME@ZONE=HOST:PORT, for example "
                                           "az1-a@az1=127.0.0.1:7001"));
  }
  return StorageNodeAddress{{text.substr(0, at), text.substr(at + 1, equals - at - 1)},
                            text.substr(equals + 1)};
}

absl::StatusOr<ComputeNodeAddress> ParseNamed(const char* flag, const char* example,
                                              const std::string& text) {
  const size_t equals = text.find('=');
  const bool is_whole =
      equals != std::string::npos && equals > 0 && IsGrpcTarget(text.substr(equals + 1));
  if (is_whole) return ComputeNodeAddress{text.substr(0, equals), text.substr(equals + 1)};
  return absl::InvalidArgumentError(Text(flag, " ", text, " is not ", example,
                                         "=HOST:PORT, for example reader-1=127.0.0.1:7011"));
}

absl::Status CheckFounders(const std::vector<StorageNodeAddress>& nodes) {
  std::vector<volume::Member> members;
  for (const StorageNodeAddress& node : nodes) members.push_back(node.member);
  return compute::MembershipOf(std::move(members)).status();
}

absl::Status AddStorageNodes(const StaticLists& lists, ClusterNodes* nodes) {
  for (const std::string& text : lists.storage_nodes) {
    ASSIGN_OR_RETURN(nodes->storage_nodes.emplace_back(), ParseStorageNode(text));
  }
  RETURN_IF_ERROR(CheckFounders(nodes->storage_nodes));
  nodes->has_founders = true;
  for (const std::string& text : lists.spare_nodes) {
    ASSIGN_OR_RETURN(StorageNodeAddress spare, ParseStorageNode(text));
    if (nodes->FindStorageNode(spare.member.node) != nullptr) {
      return absl::InvalidArgumentError(Text("storage nodes and spares need distinct names, and ",
                                             spare.member.node, " is listed twice"));
    }
    nodes->storage_nodes.push_back(std::move(spare));
  }
  return absl::OkStatus();
}

// `source` names the regions.
absl::Status CheckRegionCount(const ClusterNodes& nodes, const char* source) {
  if (nodes.other_region_names.size() < volume::kMaxRegions) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text(source, " names too many regions: a database has at most ", volume::kMaxRegions));
}

}  // namespace

std::vector<std::string> AddressesOf(const std::vector<ComputeNodeAddress>& nodes) {
  std::vector<std::string> addresses;
  for (const ComputeNodeAddress& node : nodes) addresses.push_back(node.address);
  return addresses;
}

const StorageNodeAddress* ClusterNodes::FindStorageNode(const std::string& name) const {
  const auto found = std::ranges::find_if(
      storage_nodes, [&name](const StorageNodeAddress& node) { return node.member.node == name; });
  return found == storage_nodes.end() ? nullptr : &*found;
}

const ComputeNodeAddress* ClusterNodes::FindComputeNode(const std::string& name) const {
  const auto found = std::ranges::find(compute_nodes, name, &ComputeNodeAddress::node);
  return found == compute_nodes.end() ? nullptr : &*found;
}

bool ClusterNodes::SharesAddress(const ComputeNodeAddress& node) const {
  return std::ranges::any_of(compute_nodes, [&node](const ComputeNodeAddress& other) {
    return other.address == node.address && other.node != node.node;
  });
}

std::vector<ComputeNodeAddress> ClusterNodes::ComputeNodesExcept(const std::string& name) const {
  std::vector<ComputeNodeAddress> others = compute_nodes;
  std::erase_if(others, [&name](const ComputeNodeAddress& other) { return other.node == name; });
  for (ComputeNodeAddress& other : others) {
    if (SharesAddress(other)) other.address = AtNode(other.node, other.address);
  }
  return others;
}

std::optional<volume::RegionNumber> ClusterNodes::NumberOfRegion() const {
  if (!has_other_regions()) return std::nullopt;
  return volume::NumberOfRegion(region, other_region_names);
}

absl::StatusOr<std::vector<ComputeNodeAddress>> ParseComputeNodes(
    const std::vector<std::string>& texts) {
  std::vector<ComputeNodeAddress> nodes;
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(nodes.emplace_back(), ParseNamed("--compute-node", "NAME", text));
  }
  return nodes;
}

absl::StatusOr<ClusterNodes> NodesOfLists(const StaticLists& lists, const std::string& region) {
  ClusterNodes nodes{.region = region};
  ASSIGN_OR_RETURN(nodes.compute_nodes, ParseComputeNodes(lists.compute_nodes));
  for (const std::string& text : lists.other_regions) {
    ASSIGN_OR_RETURN(ComputeNodeAddress node, ParseNamed("--other-region", "REGION", text));
    if (node.node == region) {
      return absl::InvalidArgumentError(
          Text("--other-region ", text, " names this node's own region: leave it out"));
    }
    nodes.other_region_names.insert(node.node);
    nodes.other_regions.push_back(std::move(node));
  }
  RETURN_IF_ERROR(CheckRegionCount(nodes, "--other-region"));
  RETURN_IF_ERROR(AddStorageNodes(lists, &nodes));
  return nodes;
}

absl::StatusOr<ClusterNodes> NodesOfFleet(const fleet::FleetFile& file,
                                          const fleet::DatabaseLocation& database) {
  ClusterNodes nodes{.holders = {database.holders.begin(), database.holders.end()}};
  std::vector<StorageNodeAddress> spares;
  for (const fleet::NodeLocation& node : file.storage_nodes) {
    const bool is_founder = std::ranges::count(database.founders, node.name) > 0;
    (is_founder ? nodes.storage_nodes : spares).push_back({{node.name, node.zone}, node.address});
  }
  nodes.has_founders = CheckFounders(nodes.storage_nodes).ok();
  nodes.storage_nodes.insert(nodes.storage_nodes.end(), spares.begin(), spares.end());
  for (const fleet::NodeLocation& node : database.compute_nodes) {
    nodes.compute_nodes.push_back({node.name, node.address});
  }
  if (database.name != kMainDatabase) return nodes;
  nodes.region = file.region;
  for (const fleet::RegionLocation& region : file.other_regions) {
    nodes.other_region_names.insert(region.name);
    for (const fleet::NodeLocation& node : region.compute_nodes) {
      nodes.other_regions.push_back({region.name, node.address});
    }
  }
  RETURN_IF_ERROR(CheckRegionCount(nodes, "the fleet file"));
  return nodes;
}

}  // namespace sextant::server
