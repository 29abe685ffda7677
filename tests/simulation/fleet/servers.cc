// See servers.h.
#include "tests/simulation/fleet/servers.h"

#include <algorithm>
#include <utility>

#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "common/base/database.h"

namespace sextant::fleet::model {
namespace {

constexpr absl::Duration kFailoverAfter = absl::Seconds(3);

bool HasWholeCopy(const StorageNode& node, const Volume& volume) {
  const auto copy = node.copies.find(volume.descriptor.volume);
  return copy != node.copies.end() &&
         copy->second.groups.size() == volume.descriptor.geometry.pg_count;
}

// A node of an agent knows only the addresses in its fleet file.
std::vector<StorageNode*> ReachMembers(World* world, const Host& host, const ComputeNode& node,
                                       const Volume& volume) {
  std::vector<StorageNode*> members;
  const auto add = [&](const std::string& name, const std::string& address) {
    if (!volume.membership.SlotOf(name).has_value()) return;
    if (StorageNode* const found = world->ReachStorage(host.side, address, name)) {
      members.push_back(found);
    }
  };
  if (!node.is_static) {
    for (const NodeLocation& each : host.fleet_file.storage_nodes) add(each.name, each.address);
    return members;
  }
  for (const Host& other : world->hosts) {
    for (const StorageNode& each : other.storage) add(each.name, other.ip);
  }
  return members;
}

void RunComputeNode(World* world, const Host& host, VolumeId id, ComputeNode* node) {
  Volume& volume = world->volumes.at(id);
  const std::vector<StorageNode*> members = ReachMembers(world, host, *node, volume);
  int copies = 0;
  VolumeEpoch highest;
  for (const StorageNode* member : members) {
    if (!HasWholeCopy(*member, volume)) continue;
    ++copies;
    highest = std::max(highest, member->copies.at(id).epoch);
  }
  if (highest > node->epoch) node->epoch = VolumeEpoch();
  const Instant now = world->loop.now();
  const bool claims = std::exchange(node->is_promoted, false) ||
                      now - std::max(volume.writer_seen_at, node->started_at) > kFailoverAfter;
  if (claims && node->epoch == VolumeEpoch() && copies >= quorum::kWriteQuorum) {
    node->epoch = volume.last_epoch = VolumeEpoch(volume.last_epoch.value() + 1);
    world->checker.Opened(id);
  }
  const bool is_writer = node->epoch != VolumeEpoch();
  node->is_open = is_writer && copies >= quorum::kWriteQuorum;
  node->is_serving =
      is_writer ? node->is_open : copies >= quorum::kReadQuorum && highest != VolumeEpoch();
  if (!node->is_open) return;
  volume.writer_seen_at = now;
  for (StorageNode* member : members) {
    if (member->dropped.contains(id)) continue;
    Copy& copy = member->copies[id];
    copy.epoch = node->epoch;
    for (uint32_t pg = 0; pg < volume.descriptor.geometry.pg_count; ++pg) copy.groups.emplace(pg);
  }
}

bool IsCatalogUp(const World& world, int side, VolumeId volume) {
  return world.loop.now() >= world.catalog_down_until && HasWriter(world, side, volume);
}

void StoreCatalog(World* world, const Catalog& catalog) {
  const CatalogStamp& stamp = catalog.stamp();
  world->catalogs[VolumeId(stamp.volume())] = catalog;
  world->checker.Committed(catalog);
  world->Meet("commit", Text(stamp.generation(), ".", stamp.version()));
}

}  // namespace

protocol::NodeStatus StatusOf(const World& world, const StorageNode& node, VolumeId volume) {
  protocol::NodeStatus status{.node = node.name, .zone = node.zone, .directory = node.directory};
  for (const auto& [id, copy] : node.copies) {
    if (!SelectsVolume(volume, id)) continue;
    const Volume& held = world.volumes.at(id);
    for (const PgId pg : copy.groups) {
      status.segments.push_back({.segment = {id, pg},
                                 .descriptor = held.descriptor,
                                 .membership = held.membership,
                                 .epoch = copy.epoch});
    }
  }
  return status;
}

bool CreateSegment(World* world, StorageNode* node, const protocol::CreateSegmentRequest& request) {
  const VolumeId id = request.descriptor.volume;
  if (request.directory != node->directory || node->dropped.contains(id)) return false;
  world->volumes.try_emplace(id, Volume{request.descriptor, request.membership});
  if (node->copies[id].groups.insert(request.pg).second) {
    world->checker.SegmentFounded(node->name, request);
  }
  return true;
}

void DeleteVolume(World* world, StorageNode* node, VolumeId volume) {
  world->checker.Deleted(volume);
  if (node->copies.erase(volume) == 0) return;
  node->dropped.insert(volume);
  world->Meet("copy deleted", node->name);
}

bool IsLost(const World& world, VolumeId volume) {
  const Volume& held = world.volumes.at(volume);
  int copies = 0;
  for (const Host& host : world.hosts) {
    for (const StorageNode& node : host.storage) {
      copies += host.has_power && held.membership.SlotOf(node.name) && HasWholeCopy(node, held);
    }
  }
  return copies < quorum::kWriteQuorum;
}

void RunComputeNodes(World* world, Host* host) {
  for (auto& [key, node] : host->compute) RunComputeNode(world, *host, key.first, &node);
}

bool HasWriter(const World& world, int side, VolumeId volume) {
  for (const Host& host : world.hosts) {
    if (host.side != side) continue;
    for (const auto& [key, node] : host.compute) {
      if (key.first != volume || !node.is_open) continue;
      if (node.epoch == world.volumes.at(volume).last_epoch) return true;
    }
  }
  return false;
}

void InitializeCatalog(World* world, int side, const Catalog& plan) {
  const VolumeId volume(plan.stamp().volume());
  if (!IsCatalogUp(*world, side, volume) || world->catalogs.contains(volume)) return;
  world->Meet(plan.stamp().generation() == 1 ? "catalog stored" : "catalog recovered");
  StoreCatalog(world, FirstVersionOf(plan));
}

void UpdateCatalog(World* world, int side, const CatalogStamp& stamp,
                   const std::function<absl::Status(Catalog*)>& change,
                   const std::function<void(const Catalog&)>& done) {
  const VolumeId volume(stamp.volume());
  if (!IsCatalogUp(*world, side, volume) || !world->catalogs.contains(volume)) return;
  Catalog next = world->catalogs.at(volume);
  if (!change(&next).ok()) return;
  if (AreEqual(next, world->catalogs.at(volume))) {
    if (done != nullptr) done(next);
    return;
  }
  const uint64_t expected = next.stamp().version();
  next.mutable_stamp()->set_version(expected + 1);
  world->Later([=, next = std::move(next)] {
    if (!IsCatalogUp(*world, side, volume)) return;
    if (world->catalogs.at(volume).stamp().version() != expected) return world->Meet("conflict");
    StoreCatalog(world, next);
    if (world->Loses()) return world->Meet("unknown outcome");
    if (done != nullptr) done(next);
  });
}

}  // namespace sextant::fleet::model
