// Models of storage nodes, compute nodes and the catalog's database. They keep only what the rules
// of a cluster depend on: directories, segments, epochs and quorums.
#pragma once

#include <functional>
#include <vector>

#include "common/protocol/storage_messages.h"
#include "tests/simulation/fleet/world.h"

namespace sextant::fleet::model {

// --- storage nodes
protocol::NodeStatus StatusOf(const World& world, const StorageNode& node, VolumeId volume);
// Returns false if the node refuses.
bool CreateSegment(World* world, StorageNode* node, const protocol::CreateSegmentRequest& request);
void DeleteVolume(World* world, StorageNode* node, VolumeId volume);
// Whether the machines that have power lack a write quorum of it.
bool IsLost(const World& world, VolumeId volume);

// --- compute nodes
// One second of each on this machine: they fail over, and the writer rebuilds lost segments.
void RunComputeNodes(World* world, Host* host);
bool HasWriter(const World& world, int side, VolumeId volume);

// --- the catalog, as CatalogStore uses it
void InitializeCatalog(World* world, int side, const Catalog& plan);
// A compare-and-swap. `done` gets the committed catalog, and is not called after a failure or an
// unknown outcome.
void UpdateCatalog(World* world, int side, const CatalogStamp& stamp,
                   const std::function<absl::Status(Catalog*)>& change,
                   const std::function<void(const Catalog&)>& done = nullptr);

}  // namespace sextant::fleet::model
