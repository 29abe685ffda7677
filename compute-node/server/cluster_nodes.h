// ClusterNodes: the nodes that a compute node knows of, from static lists or from a fleet file.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/fleet/fleet_file.h"
#include "common/volume/membership.h"
#include "common/volume/region_claim.h"

namespace sextant::server {

struct StorageNodeAddress {
  volume::Member member;
  std::string address;
  bool operator==(const StorageNodeAddress&) const = default;
};

struct ComputeNodeAddress {
  std::string node;
  std::string address;  // HOST:PORT
  bool operator==(const ComputeNodeAddress&) const = default;
};
std::vector<std::string> AddressesOf(const std::vector<ComputeNodeAddress>& nodes);

struct ClusterNodes {
  std::vector<StorageNodeAddress> storage_nodes;
  std::set<std::string> holders;                  // see fleet::DatabaseLocation
  bool has_founders = false;                      // a volume may be created on the first six
  std::vector<ComputeNodeAddress> compute_nodes;  // this one too, if it is listed
  std::string region;                             // of this node; may be empty where there is one
  std::set<std::string> other_region_names;
  std::vector<ComputeNodeAddress> other_regions;  // compute nodes there, `node` being the region
  bool operator==(const ClusterNodes&) const = default;

  // Null if there is none.
  const StorageNodeAddress* FindStorageNode(const std::string& name) const;
  const ComputeNodeAddress* FindComputeNode(const std::string& name) const;
  // Whether `node` is reached through a balancer, like another compute node.
  bool SharesAddress(const ComputeNodeAddress& node) const;
  std::vector<ComputeNodeAddress> ComputeNodesExcept(const std::string& name) const;
  bool has_other_regions() const { return !other_region_names.empty(); }
  // Empty: there are no other regions.
  std::optional<volume::RegionNumber> NumberOfRegion() const;
};

// The values of the flags that name nodes.
struct StaticLists {
  std::vector<std::string> storage_nodes;  // NAME@ZONE=HOST:PORT
  std::vector<std::string> spare_nodes;    // likewise
  std::vector<std::string> compute_nodes;  // NAME=HOST:PORT
  std::vector<std::string> other_regions;  // REGION=HOST:PORT
};

// INVALID_ARGUMENT: what is wrong, and what would be right.
absl::StatusOr<std::vector<ComputeNodeAddress>> ParseComputeNodes(
    const std::vector<std::string>& texts);
absl::StatusOr<ClusterNodes> NodesOfLists(const StaticLists& lists, const std::string& region);
// Only main has regions.
absl::StatusOr<ClusterNodes> NodesOfFleet(const fleet::FleetFile& file,
                                          const fleet::DatabaseLocation& database);

}  // namespace sextant::server
