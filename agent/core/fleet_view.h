// FleetView: the catalog, the agents' reports and the answers of servers, in the terms of placement
// (agent/placement). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/core/catalog.h"
#include "agent/core/reports.h"
#include "agent/placement/fleet.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::fleet {

// What the servers themselves have answered lately.
struct Observations {
  struct Leader {
    std::string address;
    v1::ComputeStatus status;
  };
  std::map<uint64_t, Leader> leaders;      // by volume: the writer or mirror that has it open
  std::map<std::string, v1::Usage> usage;  // by storage node
};

struct FleetView {
  placement::Fleet fleet;
  std::vector<std::string> zones;      // by index
  std::vector<std::string> databases;  // in the order of fleet.volumes

  const std::string& NameOf(placement::NodeId node) const { return fleet.node(node).name; }
  const std::string& NameOf(VolumeId volume) const;
};

// A node is up if it has answered. One that only a membership or a copyset names has been removed.
FleetView ViewOf(const Catalog& catalog, const Reports& reports, const Observations& observations);
// Without observations: a node is up if its agent says so, and groups have no members or sizes.
FleetView ViewOf(const Catalog& catalog, const Reports& reports);

placement::Policy PolicyOf(const Catalog& catalog);

}  // namespace sextant::fleet
