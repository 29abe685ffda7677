// A simulated compute node's fleet file, and the NodeSource that follows it.
#pragma once

#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "compute-node/pages/node_source.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

inline constexpr VolumeId kVolumeOfFleet{0x5e7a'0000'0000'0001};

struct FleetListing {
  std::set<NodeNo> nodes;
  std::set<NodeNo> holders;  // empty: any node may have a segment
  bool is_founded = false;   // until then a writer creates the volume, on the first six nodes

  bool ListsFounders() const {
    return std::distance(nodes.begin(), nodes.lower_bound(quorum::kMembers)) == quorum::kMembers;
  }
  bool operator==(const FleetListing&) const = default;
};

// `nodes`: all that there are, by NodeNo.
compute::NodeSource::Change NamesIn(const FleetListing& file,
                                    const std::vector<StorageHost*>& nodes);

class FleetFileSource final : public compute::NodeSource {
 public:
  using MakePeer = std::function<std::unique_ptr<compute::StoragePeer>(NodeNo)>;

  FleetFileSource(const FleetListing* file, std::vector<StorageHost*> nodes, MakePeer make_peer)
      : file_(*file), nodes_(std::move(nodes)), make_peer_(std::move(make_peer)) {}

  std::optional<Change> TakeChange() override;

 private:
  const FleetListing& file_;
  const std::vector<StorageHost*> nodes_;
  const MakePeer make_peer_;
  FleetListing taken_;
  std::set<NodeNo> made_;
};

}  // namespace sextant::simulation
